/** Counts how often each code path of the storage engine runs. A path is recognized by its calls to the disk. */
import { blockKind } from '../../disk/values/block-format.js';
import type { DiskCall } from './disk.js';

type CallMatcher = (call: DiskCall, isBlocking: boolean) => boolean;

const matches =
  (expected: string, pattern: RegExp, blocks?: boolean): CallMatcher =>
  ({ kind, path }, isBlocking) =>
    kind === expected && (blocks ?? isBlocking) === isBlocking && pattern.test(path);

const valueFile = /\/values\/\w+\.values$/;
/** Matches a write to a value file that begins with a block of this kind. */
const writesKind =
  (kind: number): CallMatcher =>
  ({ head, path }) =>
    (head?.[7] ?? 0) >>> 6 === kind && valueFile.test(path);

const matchers = {
  catalogSyncs: matches('sync', /\/catalog(\.tmp)?$/, false),
  filesBegunCompressed: writesKind(blockKind.zstd),
  dictionariesWritten: writesKind(blockKind.dictionary),
  filesDeleted: matches('remove', valueFile),
  writesAheadOfCommit: matches('write', valueFile, true),
  tailsTruncated: matches('truncate', valueFile),
  catalogsTruncated: matches('truncate', /\/catalog$/, true),
  checkpoints: matches('rename', /\/catalog\.tmp$/, false),
  indexesSaved: matches('rename', /\/index\.tmp$/),
  segmentsBegun: matches('rename', /\/wal\/.*\.tmp$/),
  segmentsPurged: matches('remove', /\.wal$/),
  fileTransfers: matches('rename', /\/incoming$/),
  chunksResumed: matches('read', /\/incoming\/\w+\.values$/, false),
  storesReplaced: matches('rename', /\/values\.next$/),
  reserveResized: matches('truncate', /\/reserve\/space$/),
  blocksRewritten: matches('sync', valueFile, true),
  piecesReadAhead: ({ isPrefetch }) => isPrefetch === true,
} satisfies Record<string, CallMatcher>;

export type PathCounts = Record<keyof typeof matchers, number>;
const names = Object.keys(matchers) as (keyof PathCounts)[];

export const noPathCounts = () => Object.fromEntries(names.map((name) => [name, 0])) as PathCounts;

export function countPath(counts: PathCounts, call: DiskCall, isBlocking: boolean): void {
  // Fast path: opens and blocking reads are the most common calls, and no matcher uses them.
  if (call.kind === 'open' || (call.kind === 'read' && isBlocking)) return;
  for (const name of names) if (matchers[name](call, isBlocking)) counts[name]++;
}

export function addPathCounts(totals: PathCounts, counts: PathCounts): void {
  for (const name of names) totals[name] += counts[name];
}
