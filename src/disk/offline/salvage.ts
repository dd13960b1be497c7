/**
 * Copies what can still be read of damaged values into a new store.
 *
 * A deletion is recorded as a tombstone or, after compaction, in a drop list. Losing either can resurrect the key.
 *
 * If the newest applied index is lost, the revisions that replaying the log will recreate are not copied.
 *
 * Rule: every loss is reported together with what it may have done to the data.
 */
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { readAppliedRevision } from '../../member/applying/applied-revision.js';
import { isHistoryRecord } from '../../member/history/write-history.js';
import { appliedKey, buckets, finishedCompactionKey, readRecordedNumber } from '../../mvcc/buckets.js';
import { readCompactions, scheduleCompaction } from '../../mvcc/compaction.js';
import { compareRevisions, type RowPosition } from '../../repair/rebuild/revisions.js';
import { valuesFolderOf } from '../data-dir/layout.js';
import { catalogIn } from '../values/catalog-entries.js';
import { listedBlocks } from '../values/listed-blocks.js';
import { folderInUse } from '../values/replace-values.js';
import { type ListedFile, readCatalog } from '../values/stopped-catalog.js';
import { committed, openStoredValues, type StoredValues } from '../values/stored-values.js';
import { valueFileName } from '../values/value-file.js';
import { salvagedFiles, valueFileNumbersIn } from './salvaged-files.js';
import type { ValuesPaths } from './scratch-values.js';
import { onFatal, requireSpace } from './tool-failure.js';

export interface SalvageResult {
  readonly values: StoredValues;
  /** One line for each part that could not be read. */
  readonly lost: readonly string[];
  /** One line for each way in which the values may be wrong as a result. */
  readonly risks: readonly string[];
  /** False if the values include an unknown part of the log, which must then not be applied to them. */
  readonly canApplyLog: boolean;
}

/** Whether the log has the entries that follow an index. */
export type LogAfter = (index: number) => boolean;

const riskText = 'may be missing, have an older value, or be back after a deletion';

/** Copies the readable values into a new store in `scratch`. Rejects if the catalog cannot be read at all. */
export async function salvageValues({ dataDir, scratch }: ValuesPaths, hasLogAfter: LogAfter): Promise<SalvageResult> {
  const salvage = new Salvage(folderInUse(valuesFolderOf(dataDir)), openStoredValues(scratch, { onFatal }));
  try {
    await salvage.run(scratch, hasLogAfter);
    return salvage;
  } catch (cause) {
    await salvage.values.close();
    throw cause;
  }
}

class Salvage implements SalvageResult {
  readonly lost: string[] = [];
  readonly risks: string[] = [];
  canApplyLog = true;
  #isCatalogComplete = true;
  /** The last revision to copy. Replaying the log recreates the later ones. */
  #revisionMax = Number.POSITIVE_INFINITY;
  /** The last row that was read, and whether anything after it was lost. */
  #lastRow: RowPosition = { main: 0, sub: 0 };
  #isInGap = false;

  constructor(
    readonly folder: string,
    readonly values: StoredValues,
  ) {}

  async run(scratch: string, hasLogAfter: LogAfter): Promise<void> {
    const { folder, values } = this;
    let files = readCatalog(
      folder,
      // Lost revisions may be used again, and would then get the times and users of other writes.
      (bucket, key, value) => isHistoryRecord(bucket, key) || values.setRecord(bucket, key, value),
      (from, to) => this.#reportLoss(catalogIn(folder), from, to),
    );
    // The values are written twice, and may not shrink: to the working copy, and to the snapshot file.
    requireSpace(scratch, 2 * files.reduce((bytes, file) => bytes + file.plainBytes - file.droppedBytes, 0));
    this.#isCatalogComplete = this.lost.length === 0 && files.every((file) => file.dropLists === file.dropListsFound);
    if (!this.#isCatalogComplete) {
      files = salvagedFiles(folder, files);
      this.risks.push(
        `leases, users, roles, alarms and v2 keys ${riskText}`,
        'keys that were deleted and then compacted may be back, and compacted revisions may be readable in part',
      );
      this.#alignWithLog(files, hasLogAfter);
      this.#reportUnlisted(files);
      this.#rescheduleCompaction();
    }
    for (const file of files) {
      this.#copy(file);
      await committed(values);
    }
    if (this.#isInGap)
      this.risks.push(
        `keys changed from revision ${Math.max(1, this.#lastRow.main)} on ${riskText}, and these revisions may be used again`,
      );
    await committed(values);
  }

  /** Decides where the values end and the log takes over. */
  #alignWithLog(files: readonly ListedFile[], hasLogAfter: LogAfter): void {
    const applied = readRecordedNumber(this.values, appliedKey);
    const revision = readAppliedRevision(this.values);
    const { scheduled, finished } = readCompactions(this);
    if (applied === 0) this.canApplyLog = files.every(({ rows }) => rows === 0);
    else if (!hasLogAfter(applied)) return;
    else if (revision === undefined)
      this.risks.push('if the catalog lost its last commits, their requests may have been applied twice');
    // A later compaction has dropped revisions that the entries would have to be applied to.
    else if (Math.max(scheduled, finished) > revision) this.canApplyLog = false;
    else this.#revisionMax = revision;
  }

  #copy(file: ListedFile): void {
    const path = join(this.folder, valueFileName(file.number));
    if (!existsSync(path)) return this.#reportLostRows(path, 0, file.length);
    const dropped = new Set(file.dropped);
    for (const { offset, end, rowsBefore, block } of listedBlocks(path, file)) {
      if (block === undefined) this.#reportLostRows(path, offset, end);
      for (; block?.hasRow; block.next()) {
        const { main, sub, isTombstone } = block;
        if (main > this.#revisionMax || !this.#tryAdvance({ main, sub })) continue;
        // If drop lists were lost, keep even compacted tombstones, so that they still delete the resurrected puts.
        const isKept = !dropped.has(rowsBefore + block.position) || (isTombstone && !this.#isCatalogComplete);
        if (isKept) this.values.append(main, sub, isTombstone, block.value().slice());
      }
    }
  }

  /** Advances to `row`, reporting any gap before it. Returns false if an overlapping file already had this row. */
  #tryAdvance(row: RowPosition): boolean {
    if (compareRevisions(row, this.#lastRow) <= 0) return false;
    const [from, to] = [Math.max(1, this.#lastRow.main), row.main];
    if (this.#isInGap) this.risks.push(`keys changed in revisions ${from} to ${to} ${riskText}`);
    this.#isInGap = false;
    this.#lastRow = row;
    return true;
  }

  /** Marks the last compaction as unfinished, so that the restored member drops its rows again. */
  #rescheduleCompaction(): void {
    const { scheduled, finished } = readCompactions(this);
    if (finished <= 0) return;
    scheduleCompaction(this.values, Math.max(scheduled, finished));
    this.values.deleteRecord(buckets.meta, finishedCompactionKey);
  }

  /** Reports the byte ranges of value files that the surviving catalog does not cover. */
  #reportUnlisted(files: readonly ListedFile[]): void {
    for (const number of valueFileNumbersIn(this.folder)) {
      const path = join(this.folder, valueFileName(number));
      const { index, length = 0 } = files.find((file) => file.number === number) ?? {};
      const start = index?.count ? index.offsetOf(0) - index.dictionaryBytes : 0;
      const { size } = statSync(path);
      if (start > 0) this.#reportLoss(path, 0, start);
      if (size > length) this.#reportLoss(path, length, size);
      if (start > 0 || size > length) this.risks.push(`keys in the unread parts of ${path} ${riskText}`);
    }
  }

  #reportLostRows(path: string, from: number, to: number): void {
    this.#reportLoss(path, from, to);
    this.#isInGap = true;
  }

  #reportLoss(path: string, from: number, to: number): void {
    this.lost.push(`bytes ${from} to ${to} of ${path}`);
  }
}
