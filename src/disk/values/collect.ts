/**
 * Reclaims the space of dropped rows: copies a run of neighbouring value files into a new one and leaves those rows
 * out.
 *
 * The store continues to work during the copy. Only rows whose drop was committed before the copy began are left out.
 * Rows dropped later are marked in the new file when it replaces the old ones.
 */
import type { Io } from '../io.js';
import { hasBit } from './block-index.js';
import type { Piece } from './recode.js';
import type { ValueFile } from './value-file.js';
import { type RetryWrite, writeWithReserve } from './write-blocks.js';

/** Sync after this many bytes, because a larger sync would delay log syncs. */
const syncIntervalBytes = 1 << 20;

/** A value file that is being copied, and the rows to leave out. */
export interface Source {
  readonly valueFile: ValueFile;
  readonly omitted: Uint32Array;
}

/** Rules for choosing files. `isEligible` says which files may be copied now. */
export interface RunRules {
  readonly fileBytes: number;
  /** Whether to also copy files that have only a few dropped rows. */
  readonly isEager: boolean;
  isEligible(valueFile: ValueFile): boolean;
  liveBytesOf(valueFile: ValueFile): number;
}

/** Picks the first run of adjacent files that is worth copying and whose live rows fit into one file, if any. */
export function pickRun(valueFiles: readonly ValueFile[], rules: RunRules): ValueFile[] {
  let run: ValueFile[] = [];
  let liveBytes = 0;
  for (const valueFile of valueFiles) {
    const live = rules.liveBytesOf(valueFile);
    const isSparse =
      live < Math.max(rules.fileBytes, valueFile.plainBytes) / 2 || (rules.isEager && valueFile.droppedRows > 0);
    if (!isSparse || !rules.isEligible(valueFile) || liveBytes + live > rules.fileBytes) {
      if (isWorthwhile(run, rules)) return run;
      run = [];
      liveBytes = 0;
    }
    if (!isSparse || !rules.isEligible(valueFile)) continue;
    run.push(valueFile);
    liveBytes += live;
  }
  return isWorthwhile(run, rules) ? run : [];
}

/** Picks the file with the largest share of dropped bytes, if that is at least a tenth. */
export function pickSparsest(valueFiles: readonly ValueFile[], { isEligible, liveBytesOf }: RunRules): ValueFile[] {
  const liveShare = (file: ValueFile) => liveBytesOf(file) / file.plainBytes;
  const sparse = valueFiles.filter((file) => isEligible(file) && liveShare(file) <= 0.9);
  return sparse.sort((a, b) => liveShare(a) - liveShare(b)).slice(0, 1);
}

function isWorthwhile(run: readonly ValueFile[], { isEager, liveBytesOf }: RunRules): boolean {
  if (run.length > 1) return true;
  return run.some((file) => (isEager ? file.droppedRows > 0 : liveBytesOf(file) < file.plainBytes / 2));
}

/**
 * Copies the live rows into a new file. `checkAbort` is called after each piece, and throws to abort the copy. Resolves
 * to false if nothing was written.
 */
export async function copyLiveRows(
  io: Io,
  folder: string,
  pieces: AsyncIterable<Piece>,
  into: ValueFile,
  { checkAbort, retry }: { readonly checkAbort: () => void; readonly retry: RetryWrite | undefined },
): Promise<boolean> {
  for await (const { bytes, index, rows, plainBytes } of pieces) {
    await writeWithReserve(into.file, bytes, into.length, retry);
    into.index.unpack(index);
    Object.assign(into, { length: into.length + bytes.length, rows, plainBytes, isRecoded: true });
    if (into.length - into.writtenBytes >= io.scaled(syncIntervalBytes)) {
      await into.file.sync();
      into.writtenBytes = into.length;
    }
    checkAbort();
  }
  if (!into.isRecoded) return false;
  into.index.trim();
  await into.file.sync();
  await io.syncFolder(folder);
  into.writtenBytes = into.length;
  return true;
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
