/** Shrinks the core's slice limits for a run, so that a few keys exercise the same code paths as a million. */
import type { Random } from '../../base/random.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import { defaultHubLimits, type HubLimits } from '../../mvcc/watch/hub-limits.js';

type WorkSizes = typeof workSizes;

export interface Sizes {
  readonly work: Partial<WorkSizes>;
  readonly watch: Partial<HubLimits>;
}

/** The smallest value of each limit: one step of work. */
const smallestWork: WorkSizes = {
  readCost: 2,
  scannedKeys: 1,
  inlineRangeKeys: 1,
  inlineRangeBytes: 16,
  windowKeys: 1,
  spareEntries: 1,
  firstChunkKeys: 1,
  smallTxnCost: 1,
  smallTxnRangeBytes: 16,
  bufferedTxnBytes: 16,
  checkedOps: 1,
  leaseChainKeys: 1,
  recheckedLeaseKeys: 1,
  listedNodes: 1,
  hashedBytes: 1000,
  plannedDumpBytes: 200,
  loadedRevisions: 1,
  revisionCompactionMs: 500,
  retainAfterSnapshotMs: 500,
  logChunkBytes: 512,
  repairPageBytes: 64,
};

const smallestWatch = {
  watchersMax: 1,
  spreadMax: 1,
  slicesMax: 1,
  collectingSlicesMax: 1,
  revisionsMax: 1,
  valuesMax: 1,
  encodedMax: 1,
  liveEventsMax: 1,
  bytesMax: 64,
  sentBytesMax: 64,
  sendsPerClockRead: 1,
} satisfies Partial<HubLimits>;

const defaults = { work: { ...workSizes }, watch: { ...defaultHubLimits } };

function mapSizes<Name extends string>(
  smallest: Record<Name, number>,
  full: Record<NoInfer<Name>, number>,
  size: (smallest: number, full: number) => number,
): Record<Name, number> {
  const sizes = { ...smallest };
  for (const name in sizes) sizes[name] = Math.min(full[name], size(smallest[name], full[name]));
  return sizes;
}

/** Picks each limit independently at random, between `stepsMin` times its smallest value and its default. */
export function drawSizes(random: Random, stepsMin = 1): Sizes {
  const draw = (smallest: number) => smallest * stepsMin * random.pick([1, 1, 1, 2, 4, 16, Number.POSITIVE_INFINITY]);
  return { work: mapSizes(smallestWork, defaults.work, draw), watch: mapSizes(smallestWatch, defaults.watch, draw) };
}

export function drawSizesWith(random: Random, fixed: Sizes['work']): Sizes {
  const { work, watch } = drawSizes(random);
  return { work: { ...work, ...fixed }, watch };
}

/** Divides the read and watch limits by the same factor, which preserves the ratios between them. */
export function dividedSizes(divisor: number): Sizes {
  const watch = mapSizes(smallestWatch, defaults.watch, (_, full) => Math.ceil(full / divisor));
  return { work: { readCost: defaults.work.readCost / divisor }, watch };
}

/** Calls `run` with `sizes` in effect. The limits are process-wide, so runs must not overlap. */
export async function withSizes(sizes: Sizes, run: () => Promise<void>): Promise<void> {
  const use = ({ work, watch }: Sizes) => {
    Object.assign(workSizes, work);
    Object.assign(defaultHubLimits, watch);
  };
  use(sizes);
  try {
    await run();
  } finally {
    use(defaults);
  }
}
