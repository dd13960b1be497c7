/** Rereads the files of a halted member, to confirm the damage and to find out which of its data is still intact. */

import type { Bytes } from '../../base/bytes.js';
import { silentLogger } from '../../base/logger.js';
import { type Disk, DiskFailure } from '../../formats/wal/disk.js';
import { damageAdvice, type OpenedWal, type OpenOptions, openWalAt } from '../../formats/wal/open.js';
import type { PayloadLimits } from '../../formats/wal/replay.js';
import { SnapDirectory } from '../../formats/wal/snap-directory.js';
import type { Damage } from '../../member/ports/damage.js';
import type { RepairDirectory } from '../damage/directory.js';
import { type HistoryMark, lastRequestOf, valueSumOf } from '../damage/history.js';
import { type MemberFiles, snapFolderIn } from '../damage/quarantine.js';
import type { RevisionRange, Revisions, Row } from './revisions.js';

const payloadBytesMax = 8 << 20;

/** A replacement for a damaged block. `isProven`: the block's undamaged parts confirm these bytes. */
export type BlockCandidate = { readonly bytes: Bytes; readonly isProven: boolean };

export interface DamagedBlock {
  readonly range: RevisionRange;
  /** Rebuilds the block from a peer's revisions. Returns undefined if they do not fit. */
  candidateFrom(revisions: Revisions): BlockCandidate | undefined;
  /** Backs up the block, then replaces it durably. Returns false on a disk error. */
  rewrite(bytes: Bytes): boolean;
}

export interface ExaminedValues {
  readonly damage: Damage | undefined;
  /** The blocks to rewrite. Empty if anything else is damaged too. */
  readonly damagedBlocks: readonly DamagedBlock[];
  /** The applied index at the value store's last commit. 0 without a catalog. */
  readonly applied: number;
  /** The revision of the last finished compaction. 0 without a catalog. */
  readonly compacted: number;
  /** The first row of the newest revision that can be read. */
  readonly newest: Row | undefined;
  revisions(range: RevisionRange): Revisions | undefined;
  /** All rows that match their checksums, even without a catalog. Revisions ascend within a page. */
  pages(): Iterator<readonly Row[]>;
}

export interface OfflineFiles {
  /** Bypasses the page cache, and ignores all writes. */
  readonly uncachedDisk: Disk;
  /** `reported` is the damage that halted the member. */
  examineValues(reported: Damage, done: (values: ExaminedValues) => void): void;
  freeBytes(): number;
}

export interface Examination {
  /** The damage found. If both the log and the values are damaged, this is the log's. */
  readonly damage: Damage | undefined;
  readonly values: ExaminedValues;
  /** Undefined if the log is damaged. Most entries may lack their data. */
  readonly wal: OpenedWal | undefined;
  readonly mark: HistoryMark;
  /** Reads the log again, with the data of the entries after `index`. */
  readLogAfter(index: number): OpenedWal | Damage;
}

/** Whether `cause` is a failed read, such as from a bad sector, which counts as damage. */
export const isUnreadable = (cause: unknown): cause is DiskFailure =>
  cause instanceof DiskFailure && cause.code === 'EIO' && cause.message.endsWith('read');

export function examine(
  { directory, files }: { readonly directory: RepairDirectory; readonly files: OfflineFiles },
  reported: Damage,
  done: (examination: Examination) => void,
): void {
  files.examineValues(reported, (values) => {
    const read = (payloads: PayloadLimits) =>
      readLog({ ...directory.options, disk: files.uncachedDisk }, { applied: values.applied, payloads });
    const log = read({ applied: Number.POSITIVE_INFINITY, appliedBytesMax: payloadBytesMax });
    const [wal, damage] = 'cause' in log ? [undefined, log] : [log, values.damage];
    // After a hash mismatch, the values are unreliable, so they are left out of the history mark.
    const newest = reported.cause === 'hash' ? undefined : values.newest;
    const mark = {
      ...markOfFiles(wal, { applied: values.applied, newest }),
      currentTerm: directory.identity?.term ?? 0,
    };
    done({ damage, values, wal, mark, readLogAfter: (applied) => read({ applied, appliedBytesMax: 0 }) });
  });
}

export function markOfFiles(
  wal: Pick<OpenedWal, 'snapshot' | 'entries' | 'hardState'> | undefined,
  { applied, newest }: Pick<ExaminedValues, 'applied' | 'newest'>,
): Omit<HistoryMark, 'currentTerm'> {
  const index = Math.max(applied, wal?.hardState.commit ?? 0, wal?.snapshot.index ?? 0);
  const entryAt = (at: number) => wal?.entries[at - wal.snapshot.index - 1];
  // The log records its commit index late, so without a catalog, entries after `index` may have been applied too. A peer
  // whose history forks among those would still match the request at `index`. Name no request then, so that the peer
  // compares the newest value instead.
  const hasValuesWithoutCatalog = applied === 0 && newest !== undefined;
  const mayEndLater = hasValuesWithoutCatalog && entryAt(index + 1) !== undefined;
  return {
    index,
    term: (index === wal?.snapshot.index ? wal.snapshot : entryAt(index))?.term ?? 0,
    ...lastRequestOf(mayEndLater ? 0 : index, entryAt),
    revision: newest?.main ?? 0,
    valueSum: valueSumOf(newest?.value),
  };
}

function readLog(files: MemberFiles, options: Pick<OpenOptions, 'applied' | 'payloads'>): OpenedWal | Damage {
  const { disk, checksum, logFolder: directory, segmentBytes } = files;
  try {
    const newest = new SnapDirectory(disk, snapFolderIn(files), checksum, silentLogger).newest()?.metadata;
    const opening = openWalAt({ disk, directory, checksum, ...options, ...(segmentBytes && { segmentBytes }) }, newest);
    if (opening.ok && opening.wal.hardState.term > 0) return opening.wal;
    const error = opening.ok ? 'the log is empty' : opening.refusal.text.replace(`; ${damageAdvice}`, '');
    return { cause: 'log', path: directory, error };
  } catch (cause) {
    if (!(cause instanceof DiskFailure && cause.code === 'EIO')) throw cause;
    return { cause: 'log', path: cause.path, error: cause.message, isReadError: true };
  }
}
