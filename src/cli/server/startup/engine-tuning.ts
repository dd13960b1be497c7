/** Tunes V8 for a server. V8 reads these flags each time that it collects or compiles, so they can be set at run time. */

import { availableParallelism } from 'node:os';
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { limitGarbage } from '../../../host/process/garbage-limit.js';

/** The minimum number of cores at which parallel scavenging saves more time than it costs. */
const coresForHelpers = 4;
/** The target size of the young generation, counting both semi-spaces. */
const youngBytesMax = 8 << 20;

/**
 * A member's heap holds about 20 MB of code, pages and sessions. By default V8 marks it again after every 2 MB that
 * survive, which is about 2,000 puts, and its helper threads take the cores for 4 ms at a time while clients wait.
 */
export function tuneCollector(limitBytes: () => number, cores = availableParallelism()): void {
  // Start marking when the heap has doubled.
  setFlagsFromString('--heap-growing-percent=100');
  // This thread has its heap limit already. In threads that start later, the flag would override `resourceLimits`.
  setFlagsFromString('--max-old-space-size=0');
  if (cores < coresForHelpers) setFlagsFromString('--no-parallel-scavenge');
  if (!process.execArgv.concat(process.env.NODE_OPTIONS ?? []).some((flag) => /semi.space/.test(flag)))
    limitYoungGeneration();
  limitGarbage(limitBytes);
}

/**
 * Once most objects from one place in the code have survived, V8 allocates all later ones in the old generation. A few
 * thousand long polls are enough for that, and then the garbage of every short request lasts until a full collection.
 */
export function keepNewObjectsYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}

/**
 * Caps the young generation. V8 grows it to 32 MB or more, and dead request buffers of several times that size are
 * freed only when it fills. Its maximum can be set only on the command line, so we stop its growth instead.
 */
function limitYoungGeneration(): void {
  let factor = 2;
  new PerformanceObserver(() => {
    const young = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'new_space');
    // V8 shrinks the young generation when the process is idle, so growth must be re-enabled then.
    const wanted = (young?.space_size ?? 0) > youngBytesMax * 0.75 ? 1 : 2;
    if (wanted !== factor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    factor = wanted;
  }).observe({ entryTypes: ['gc'] });
}
