/**
 * The names of the files in a location. They say what a file covers, so listing, retention and takeover need no key and
 * read no data. docs/internals/backup-format.md describes the format.
 *
 *     20261226T130012.345Z-cdf818194e3a8c32-9f3a/             a chain: when it began, cluster id, random digits
 *       chain.json
 *       verified.json
 *       save-request[-N]                                    only while a restore waits for the uploader
 *       snapshots/0000000000001200-r560-20261226T130012.400Z.db               index, revision, time
 *       changes/0000000000001234-0000000000001201-r594-20261226T130014.345Z-1234.694d9b5a3c01e207-t7.changes
 *               last index, first index, revision, time, anchor, sequence
 *
 * A compressed snapshot ends with `-BYTES.db.gz`, where BYTES is the size of the database.
 * The name of an encrypted file ends with `.enc`.
 */

/** A point in a cluster's history: an applied index, with its revision and time. */
export interface HistoryPoint {
  readonly index: number;
  readonly revision: number;
  readonly timeMs: number;
}

/**
 * The last request at or before a log entry, used to tell histories apart. A request ID includes the proposing member's
 * start time, so it distinguishes histories with the same cluster ID.
 */
export interface Anchor {
  readonly index: number;
  /** The request ID in hex. */
  readonly id: string;
}

export const noAnchor: Anchor = { index: 0, id: '0' };

export interface StoredFile extends HistoryPoint {
  /** Relative to the backup location. */
  readonly path: string;
  readonly sizeBytes: number;
}

/**
 * The log entries in a change file: `first` to `index`. Empty in a chain's first file, and in idle-time files. If
 * pending entries are split across files, only the last file is exact. In the others, `revision` may be lower and
 * `timeMs` later than those of entry `index`.
 */
export interface ChangeSpan extends HistoryPoint {
  readonly first: number;
  readonly anchor: Anchor;
  /** Tie-breaker for files with the same `index`. 0 means no timed marks. Otherwise no mark extends past `timeMs`. */
  readonly sequence: number;
}

export type StoredChanges = StoredFile & ChangeSpan;

export const encryptedSuffix = '.enc';
export const snapshotsFolder = (chain: string): string => `${chain}/snapshots/`;
export const changesFolder = (chain: string): string => `${chain}/changes/`;
export const infoPath = (chain: string): string => `${chain}/chain.json`;
export const verifiedPath = (chain: string): string => `${chain}/verified.json`;
export const saveRequestPath = (chain: string): string => `${chain}/save-request`;
export const checksumPath = (snapshotPath: string): string => `${snapshotPath}.sha256`;

const time = String.raw`(\d{8}T\d{6}\.\d{3}Z)`;
const chainPattern = new RegExp(`^${time}-([0-9a-f]{1,16})-[0-9a-f]{4}$`);
const snapshotPattern = new RegExp(String.raw`^([0-8]\d{15})-r(\d{1,16})-${time}(?:\.db|-\d{1,15}\.db\.gz)(?:\.enc)?$`);
const changesPattern = new RegExp(
  String.raw`^([0-8]\d{15})-(\d{1,16})-r(\d{1,16})-${time}-(\d{1,16})\.([0-9a-f]+)(?:-t(\d{1,15}))?\.changes(?:\.enc)?$`,
);

export const chainName = (timeMs: number, clusterId: string, random: string): string =>
  `${formatTimestamp(timeMs)}-${clusterId}-${random}`;

/** The cluster ID in hex, or undefined if this is not the name of a chain. */
export const clusterOf = (chain: string): string | undefined => chainPattern.exec(chain)?.[2];

export const startMsOf = (chain: string): number => parseTimestamp(chainPattern.exec(chain)?.[1] ?? '');

/** A snapshot's file name. Pass `unpackedBytes` if it is compressed. */
export const snapshotName = ({ index, revision, timeMs }: HistoryPoint, unpackedBytes?: number): string =>
  `${paddedIndex(index)}-r${revision}-${formatTimestamp(timeMs)}${unpackedBytes === undefined ? '.db' : `-${unpackedBytes}.db.gz`}`;

const compressedPattern = /-(\d+)\.db\.gz(?:\.enc)?$/;

export const isCompressed = ({ path }: StoredFile): boolean => compressedPattern.test(path);

/** The size of a snapshot without compression. */
export const databaseBytesOf = ({ path, sizeBytes }: StoredFile): number =>
  Number(compressedPattern.exec(path)?.[1] ?? sizeBytes);

export function parseSnapshotName(name: string): HistoryPoint | undefined {
  const [, index, revision, at = ''] = snapshotPattern.exec(name) ?? [];
  const timeMs = parseTimestamp(at);
  return Number.isNaN(timeMs) ? undefined : { index: Number(index), revision: Number(revision), timeMs };
}

export const changesName = ({ index, first, revision, timeMs, anchor, sequence }: ChangeSpan): string =>
  `${paddedIndex(index)}-${paddedIndex(first)}-r${revision}-${formatTimestamp(timeMs)}-${anchor.index}.${anchor.id}${sequence > 0 ? `-t${sequence}` : ''}.changes`;

/**
 * The subfolder of `changes/` for files that end at `index`, so that no folder grows with the retention. Each level is
 * named after its lowest index, so paths sort like indexes. Format 1 has no subfolders.
 */
export function subfolderOf(index: number): string {
  const starts = new Set([1e8, 1e5].map((entries) => index - (index % entries)));
  return [...starts].map((start) => (start === 0 ? '' : `${paddedIndex(start)}/`)).join('');
}

export function parseChangesName(name: string): ChangeSpan | undefined {
  const [, index, first, revision, at = '', anchorIndex, id = '', sequence = 0] = changesPattern.exec(name) ?? [];
  const timeMs = parseTimestamp(at);
  if (Number.isNaN(timeMs)) return undefined;
  const anchor = { index: Number(anchorIndex), id };
  return {
    index: Number(index),
    first: Number(first),
    revision: Number(revision),
    timeMs,
    anchor,
    sequence: Number(sequence),
  };
}

/** Zero-pads an index. The names of files that end at or after it sort after the result. */
export const paddedIndex = (index: number): string => String(index).padStart(16, '0');

export const timeText = (timeMs: number): string => new Date(timeMs).toISOString();

/** Whether a timestamp is small enough to be formatted as a date. */
export const isTime = (timeMs: number): boolean => Math.abs(timeMs) <= 8e15;

export const markText = ({ revision, timeMs }: HistoryPoint): string => `revision ${revision} (${timeText(timeMs)})`;

/** Formats a time without colons, which Windows forbids in file names. */
const formatTimestamp = (timeMs: number): string => timeText(timeMs).replace(/[-:]/g, '');

const parseTimestamp = (text: string): number => Date.parse(text.replace(/^(....)(..)(..T..)(..)/, '$1-$2-$3:$4:'));

/** The folder, next to the chains, that holds the records of `quorateutl backup restore-once`. */
export const restoresFolder = 'restores';
/** The temporary file that tests read access. It remains if the store forbids deletions. */
export const readCheckPath = 'read-check';
