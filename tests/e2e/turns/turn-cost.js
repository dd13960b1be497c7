/**
 * Loaded into a server by `--import`. On SIGUSR2 it prints the CPU time of the longest turn and starts again.
 *
 * It measures only the main thread, from one check of its immediates to the next, so other load on the machine does not
 * count.
 */
import { openSync, readSync } from 'node:fs';

const file = openSync(`/proc/self/task/${process.pid}/schedstat`, 'r');
const bytes = Buffer.alloc(64);
const immediate = globalThis.setImmediate;
const clear = globalThis.clearImmediate;
let longest = 0;
let asked = 0;
let before = now();

function now() {
  const length = readSync(file, bytes, 0, bytes.length, 0);
  return Number.parseInt(bytes.toString('latin1', 0, length), 10) / 1e6;
}

function look() {
  const at = now();
  longest = Math.max(longest, at - before);
  before = at;
}

globalThis.setImmediate = (callback, ...values) =>
  immediate(() => {
    look();
    callback(...values);
    look();
  });
globalThis.clearImmediate = clear;
process.on('SIGUSR2', () => {
  look();
  console.log(`turn ${++asked}: ${longest.toFixed(1)} ms`);
  longest = 0;
});
