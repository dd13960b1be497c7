/** Counts how often each path of the storage engine runs. A path is recognized by its calls to the disk. */
import type { SimCall } from './disk.js';

type Sign = (call: SimCall, isBlocking: boolean) => boolean;

const is =
  (wanted: string, pattern: RegExp, blocks?: boolean): Sign =>
  ({ kind, path }, isBlocking) =>
    kind === wanted && (blocks ?? isBlocking) === isBlocking && pattern.test(path);

const valueFile = /\/values\/\w+\.values$/;
/** A compressed file begins with a packed block. */
const isPacked = ({ head, path }: SimCall): boolean => (head?.[7] ?? 0) >= 0x80 && valueFile.test(path);

const signs = {
  catalogSyncs: is('sync', /\/catalog(\.tmp)?$/, false),
  filesCompressed: isPacked,
  filesDeleted: is('remove', valueFile),
  workerPieces: is('work', /^/),
  writesAheadOfCommit: is('write', valueFile, true),
  tailsTruncated: is('truncate', valueFile),
  catalogsTruncated: is('truncate', /\/catalog$/, true),
  checkpoints: is('rename', /\/catalog\.tmp$/, false),
  indexesSaved: is('rename', /\/index\.tmp$/),
  segmentsBegun: is('rename', /\/wal\/.*\.tmp$/),
  segmentsPurged: is('remove', /\.wal$/),
  fileTransfers: is('rename', /\/incoming$/),
  chunksResumed: is('read', /\/incoming\/\w+\.values$/, false),
  storesReplaced: is('rename', /\/values\.next$/),
  reserveResized: is('truncate', /\/reserve\/space$/),
  blocksRewritten: is('sync', valueFile, true),
  piecesReadAhead: ({ isAhead }) => isAhead === true,
} satisfies Record<string, Sign>;

export type PathCounts = Record<keyof typeof signs, number>;
const names = Object.keys(signs) as (keyof PathCounts)[];

export const noPathCounts = () => Object.fromEntries(names.map((name) => [name, 0])) as PathCounts;

export function countPath(counts: PathCounts, call: SimCall, isBlocking: boolean): void {
  // Most calls are these, and no path is recognized by them.
  if (call.kind === 'open' || (call.kind === 'read' && isBlocking)) return;
  for (const name of names) if (signs[name](call, isBlocking)) counts[name]++;
}

export function addPathCounts(totals: PathCounts, counts: PathCounts): void {
  for (const name of names) totals[name] += counts[name];
}
