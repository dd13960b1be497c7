/**
 * Tunes V8's garbage collector for a server. V8 reads both flags at each collection, so they can be set while the
 * process runs.
 *
 * A member's heap holds about 20 MB of log entries, pages and sessions. By default V8 marks it again after every 2 MB
 * that survive, which is about 2,000 puts, and its helper threads take the cores for 4 ms at a time while clients wait.
 * Measured for puts during a range over a million keys, on two cores: p99 is 13 to 20 ms without these flags and 9 to
 * 12 ms with them.
 */
import { availableParallelism } from 'node:os';
import { setFlagsFromString } from 'node:v8';
import { memoryLimitBytes } from '../../host/memory-limit.js';
import { collectBufferGarbage } from './buffer-garbage.js';

/** With fewer cores, waiting for the helper threads costs a collection more time than they save. */
const coresForHelpers = 4;

export function tuneCollector(cores = availableParallelism()): void {
  // Start marking when the heap has doubled.
  setFlagsFromString('--heap-growing-percent=100');
  if (cores < coresForHelpers) setFlagsFromString('--no-parallel-scavenge');
  collectBufferGarbage(memoryLimitBytes());
}
