/**
 * Tunes V8's garbage collector for a server. V8 reads these flags at each collection, so they can be set while the
 * process runs.
 *
 * A member's heap holds about 20 MB of code, pages and sessions. By default V8 marks it again after every 2 MB that
 * survive, which is about 2,000 puts, and its helper threads take the cores for 4 ms at a time while clients wait.
 */
import { availableParallelism } from 'node:os';
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { limitGarbage } from '../../../host/process/garbage-limit.js';

/** With fewer cores, waiting for the helper threads costs a collection more time than they save. */
const coresForHelpers = 4;
/** Both halves of the young generation. */
const youngBytesMax = 8 << 20;

export function tuneCollector(limitBytes: number, cores = availableParallelism()): void {
  // Start marking when the heap has doubled.
  setFlagsFromString('--heap-growing-percent=100');
  if (cores < coresForHelpers) setFlagsFromString('--no-parallel-scavenge');
  if (!process.execArgv.concat(process.env.NODE_OPTIONS ?? []).some((flag) => /semi.space/.test(flag)))
    limitYoungGeneration();
  limitGarbage(limitBytes);
}

/**
 * V8 lets the young generation grow to 32 MB or more. The buffers of finished requests wait until it is full, and take
 * several times that. Its maximum can only be set on the command line, but its growth can be stopped.
 */
function limitYoungGeneration(): void {
  let factor = 2;
  new PerformanceObserver(() => {
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
    // An idle process shrinks it again.
    const wanted = (young?.space_size ?? 0) > youngBytesMax * 0.75 ? 1 : 2;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ entryTypes: ['gc'] });
}
