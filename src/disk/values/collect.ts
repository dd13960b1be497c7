/**
 * Reclaims the space of dropped rows: chooses adjacent value files, and copies them into a new one without those rows.
 *
 * The store continues to work during the copy. Only rows whose drop was committed before the copy began are left out.
 * Rows dropped later are marked in the new file when it replaces the old ones.
 */
import { Budget } from '../../base/tasks/work.js';
import { Writer } from '../../wire/proto/writer.js';
import type { Io } from '../io.js';
import { hasBit } from './block-index.js';
import { type RecodeTask, recode, type Source } from './recode.js';
import type { ValueFile } from './value-file.js';
import { type RetryWrite, writeWithReserve } from './write-blocks.js';

/** Sync after this many bytes, because a larger sync would delay log syncs. */
const syncIntervalBytes = 1 << 20;

/** The bytes that a copy compresses per turn, which takes about a millisecond. Writes raise that, up to the maximum. */
export const sliceBytes = { min: 128 << 10, max: 3 << 20 };

/** Rules for choosing files. `isEligible` says which files may be copied now. */
export interface SelectionRules {
  readonly fileBytes: number;
  /** Whether a defragmentation was requested. It also copies files that have only a few dropped rows. */
  readonly isDefragmenting: boolean;
  isEligible(valueFile: ValueFile): boolean;
  /** Whether the file has data of a dropped row, if only in its dictionary. */
  hasDroppedData(valueFile: ValueFile): boolean;
  liveBytesOf(valueFile: ValueFile): number;
}

/** Picks the first adjacent files that are worth copying and whose live rows fit into one file, if there are any. */
export function pickAdjacentFiles(valueFiles: readonly ValueFile[], rules: SelectionRules): ValueFile[] {
  let files: ValueFile[] = [];
  let liveBytes = 0;
  for (const valueFile of valueFiles) {
    const live = rules.liveBytesOf(valueFile);
    const isUnderHalfFull = live < Math.max(rules.fileBytes, valueFile.plainBytes) / 2;
    const isSparse = isUnderHalfFull || (rules.isDefragmenting && rules.hasDroppedData(valueFile));
    const isCandidate = isSparse && rules.isEligible(valueFile);
    if (!isCandidate || liveBytes + live > rules.fileBytes) {
      if (isWorthwhile(files, rules)) return files;
      files = [];
      liveBytes = 0;
    }
    if (!isCandidate) continue;
    files.push(valueFile);
    liveBytes += live;
  }
  return isWorthwhile(files, rules) ? files : [];
}

/** Picks the file with the largest share of dropped bytes, if that is at least a tenth. */
export function pickSparsest(
  valueFiles: readonly ValueFile[],
  { isEligible, liveBytesOf }: SelectionRules,
): ValueFile[] {
  const liveShare = (file: ValueFile) => liveBytesOf(file) / file.plainBytes;
  const sparse = valueFiles.filter((file) => isEligible(file) && liveShare(file) <= 0.9);
  return sparse.sort((a, b) => liveShare(a) - liveShare(b)).slice(0, 1);
}

/** Merging files always helps. A single file needs enough dropped rows, or a small one would be copied forever. */
function isWorthwhile(files: readonly ValueFile[], rules: SelectionRules): boolean {
  const { isDefragmenting, hasDroppedData, liveBytesOf } = rules;
  if (files.length > 1) return true;
  return files.some((file) => (isDefragmenting ? hasDroppedData(file) : liveBytesOf(file) < file.plainBytes / 2));
}

export interface CopyDeps {
  readonly io: Io;
  readonly folder: string;
  /** The total bytes appended to the store. */
  readonly appendedBytes: () => number;
  /** Is called after each slice, and throws to abort the copy. */
  readonly checkAbort: () => void;
  readonly retry: RetryWrite | undefined;
}

/**
 * Copies the live rows into a new file, one slice per turn. A slice also covers as many bytes as were appended since the
 * last one. Otherwise the copy would fall behind a busy member, whose turns are few and long.
 */
export async function copyLiveRows(task: RecodeTask, deps: CopyDeps): Promise<void> {
  const { io, folder, appendedBytes, checkAbort, retry } = deps;
  const { into } = task;
  const [output, budget] = [new Writer(), new Budget()];
  const slices = recode(io, task, output, budget);
  for (let isDone = false, appended = appendedBytes(); !isDone; checkAbort()) {
    await io.nextTurn();
    budget.left = Math.min(io.scaled(sliceBytes.min) + appendedBytes() - appended, io.scaled(sliceBytes.max));
    appended = appendedBytes();
    isDone = slices.next().done === true;
    if (output.at < io.scaled(syncIntervalBytes) && !isDone) continue;
    await writeWithReserve(into.file, output.bytes.subarray(0, output.at), into.writtenBytes, retry);
    await into.file.sync();
    into.writtenBytes = into.length;
    output.reset();
  }
  into.index.trim();
  await io.syncFolder(folder);
}

/**
 * Calls `visit` with the new and the old number of each row that was dropped while its file was being copied. It
 * compares 32 rows at a time, because a large compaction drops up to a hundred million of them.
 */
export function eachDroppedSince(
  sources: readonly Source[],
  visit: (row: number, valueFile: ValueFile, old: number) => void,
) {
  let row = 0;
  for (const { valueFile, omitted } of sources) {
    for (let first = 0; first < valueFile.rows; first += 32) {
      const omittedWord = omitted[first >>> 5] ?? 0;
      const rows = Math.min(32, valueFile.rows - first);
      if (valueFile.droppedWord(first >>> 5) !== omittedWord) {
        for (let old = first, to = row; old < first + rows; old++) {
          if (hasBit(omitted, old)) continue;
          if (valueFile.isDropped(old)) visit(to, valueFile, old);
          to++;
        }
      }
      row += rows - popCount(omittedWord);
    }
  }
}

/** The number of bits set in a word. */
function popCount(word: number): number {
  let count = word - ((word >>> 1) & 0x5555_5555);
  count = (count & 0x3333_3333) + ((count >>> 2) & 0x3333_3333);
  return Math.imul((count + (count >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}
