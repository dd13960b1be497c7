// @ts-check
/** Runs fuzz targets in a thread of their own, so that `run.js` can end one that hangs or exhausts the heap. */
import { parentPort, workerData } from 'node:worker_threads';
import { fuzz } from './engine.js';

/**
 * @typedef {object} Job
 * @property {string} module The URL of a module that exports `targets`.
 * @property {string[]} prefixes Only targets whose names begin with one of these are run.
 * @property {string[]} done
 * @property {number} seed
 * @property {number} inputs
 * @property {boolean} [isTimed]
 * @property {Int32Array} progress The number of inputs that were begun, and the length of the current one.
 * @property {Uint8Array} current
 */

/** @type {Job} */
const { module, prefixes, done, seed, inputs, isTimed, progress, current } = workerData;
/** @type {{ targets: Record<string, import('./engine.js').Target> }} */
const { targets } = await import(module);

/** @param {Uint8Array} input */
function onInput(input) {
  current.set(input.length > current.length ? input.subarray(0, current.length) : input);
  progress[1] = input.length;
  Atomics.add(progress, 0, 1);
}

// Most inputs are refused, and a stack trace would cost more than parsing them.
Error.stackTraceLimit = 0;
for (const [name, target] of Object.entries(targets)) {
  if (done.includes(name) || !prefixes.some((prefix) => name.startsWith(prefix))) continue;
  parentPort?.postMessage({ name });
  parentPort?.postMessage({ name, outcome: await fuzz(name, target, { seed, inputs, isTimed, onInput }) });
}
