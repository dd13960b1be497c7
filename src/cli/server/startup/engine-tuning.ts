/** Tunes V8 for a server. V8 reads these flags each time that it collects or compiles, so they can be set at run time. */

import { availableParallelism } from 'node:os';
import { PerformanceObserver } from 'node:perf_hooks';
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from 'node:v8';
import { kindOf } from '../../../host/process/garbage-collections.js';
import { limitGarbage } from '../../../host/process/garbage-limit.js';

/** The minimum number of cores at which parallel scavenging saves more time than it costs. */
const coresForHelpers = 4;
/** The target size of the young generation, counting both semi-spaces. */
const youngBytesMax = 8 << 20;
/** Marking starts when the heap has grown by this much. */
const usualGrowthPercent = 100;
/** Full collections are frequent if there were this many in this time. V8 runs up to three when a process falls idle. */
const frequent = { collections: 5, withinMs: 3000 };
/** More would not help, because V8 also collects after every 64 MiB of new buffers. */
const busyGrowthBytesMax = 56 << 20;

/**
 * A member's heap holds about 20 MB of code, pages and sessions. By default V8 marks it again after every 2 MB that
 * survive, which is about 2,000 puts, and its helper threads take the cores for 4 ms at a time while clients wait.
 */
export function tuneCollector(limitBytes: () => number, cores = availableParallelism()): void {
  spaceOutFullCollections(limitBytes);
  // This thread has its heap limit already. In threads that start later, the flag would override `resourceLimits`.
  setFlagsFromString('--max-old-space-size=0');
  if (cores < coresForHelpers) setFlagsFromString('--no-parallel-scavenge');
  if (!process.execArgv.concat(process.env.NODE_OPTIONS ?? []).some((flag) => /semi.space/.test(flag)))
    limitYoungGeneration();
  limitGarbage(limitBytes);
}

function spaceOutFullCollections(limitBytes: () => number): void {
  const growth = new HeapGrowth();
  let percent = usualGrowthPercent;
  const setFlag = () => setFlagsFromString(`--heap-growing-percent=${percent}`);
  setFlag();
  new PerformanceObserver((list) => {
    const full = list.getEntries().findLast((entry) => kindOf(entry) === 'major');
    if (full === undefined) return;
    const before = percent;
    percent = growth.percentAfter(full.startTime, {
      heapBytes: getHeapStatistics().used_heap_size,
      limitBytes: limitBytes(),
    });
    if (percent !== before) setFlag();
  }).observe({ entryTypes: ['gc'] });
}

/**
 * Decides how far the heap may grow between two full collections. V8 counts new buffers as growth, so a stream of large
 * writes would have it mark a small heap ten times a second.
 */
export class HeapGrowth {
  #collectedAtMs: number[] = [];

  /** Called after each full collection. */
  percentAfter(nowMs: number, { heapBytes, limitBytes }: { heapBytes: number; limitBytes: number }): number {
    this.#collectedAtMs = [...this.#collectedAtMs.filter((atMs) => nowMs - atMs < frequent.withinMs), nowMs];
    if (this.#collectedAtMs.length < frequent.collections) return usualGrowthPercent;
    const growthBytes = Math.min(busyGrowthBytesMax, limitBytes / 32);
    return Math.max(usualGrowthPercent, Math.floor((100 * growthBytes) / heapBytes));
  }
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
    const target = (young?.space_size ?? 0) > youngBytesMax * 0.75 ? 1 : 2;
    if (target !== factor) setFlagsFromString(`--semi-space-growth-factor=${target}`);
    factor = target;
  }).observe({ entryTypes: ['gc'] });
}
