/**
 * Reclaims the space of dropped rows: copies a run of neighbouring value files into a new one and leaves those rows
 * out.
 *
 * The store continues to work during the copy. Only rows whose drop was committed before the copy began are left out.
 * Rows dropped later are marked in the new file when it replaces the old ones.
 */
import { read } from 'node:fs';
import { promisify } from 'node:util';
import { syncFile, syncFolder } from '../platform.js';
import { Block, BlockWriter } from './block.js';
import { corrupt } from './block-cache.js';
import { hasBit, type ValueFile } from './value-file.js';
import { type Repeat, type UnwrittenBlock, writeBlocks } from './write-blocks.js';

const readAt = promisify(read);
const slabBytes = 1 << 20;
const readBytes = 256 << 10;

/** A value file that is being copied, and the rows to leave out. */
export interface Source {
  readonly valueFile: ValueFile;
  readonly leftOut: Uint32Array;
}

/** Rules for choosing files. `takes` says which files may be copied now. */
export interface RunRules {
  readonly fileBytes: number;
  /** Whether to copy files with only a few dropped rows, too. */
  readonly eager: boolean;
  takes(valueFile: ValueFile): boolean;
  liveBytesOf(valueFile: ValueFile): number;
}

/**
 * The first run of neighbouring files that is worth copying and whose remaining rows fit into one file. Empty when
 * there is none.
 */
export function pickRun(valueFiles: readonly ValueFile[], rules: RunRules): ValueFile[] {
  let run: ValueFile[] = [];
  let liveBytes = 0;
  for (const valueFile of valueFiles) {
    const live = rules.liveBytesOf(valueFile);
    const isSparse =
      live < Math.max(rules.fileBytes, valueFile.length) / 2 || (rules.eager && valueFile.droppedRows > 0);
    if (!isSparse || !rules.takes(valueFile) || liveBytes + live > rules.fileBytes) {
      if (isWorthwhile(run, rules)) return run;
      run = [];
      liveBytes = 0;
    }
    if (!isSparse || !rules.takes(valueFile)) continue;
    run.push(valueFile);
    liveBytes += live;
  }
  return isWorthwhile(run, rules) ? run : [];
}

/** The file with the largest share of dropped bytes, if that is at least a tenth. */
export function pickSparsest(valueFiles: readonly ValueFile[], { takes, liveBytesOf }: RunRules): ValueFile[] {
  const liveShare = (file: ValueFile) => liveBytesOf(file) / file.length;
  const sparse = valueFiles.filter((file) => takes(file) && liveShare(file) <= 0.9);
  return sparse.sort((a, b) => liveShare(a) - liveShare(b)).slice(0, 1);
}

function isWorthwhile(run: readonly ValueFile[], { eager, liveBytesOf }: RunRules): boolean {
  if (run.length > 1) return true;
  return run.some((file) => (eager ? file.droppedRows > 0 : liveBytesOf(file) < file.length / 2));
}

/** `checkRoom` is called after each megabyte, and throws to end the copy. */
export async function collect(
  folder: string,
  sources: readonly Source[],
  into: ValueFile,
  { checkRoom, repeat }: { readonly checkRoom: () => void; readonly repeat: Repeat | undefined },
): Promise<void> {
  const writer = new BlockWriter(slabBytes);
  const blocks: UnwrittenBlock[] = [];
  for (const source of sources) {
    for (let from = 0; from < source.valueFile.index.count; ) {
      from = await copySome(source, from, writer, into, blocks);
      if (into.length - (blocks[0]?.offset ?? into.length) < slabBytes) continue;
      await writeBlocks(blocks.splice(0), repeat);
      checkRoom();
    }
  }
  if (!writer.isEmpty) blocks.push(into.addBlock(writer));
  await writeBlocks(blocks, repeat);
  await syncFile(into.file);
  await syncFolder(folder);
  into.writtenBytes = into.length;
}

/** Copies as many blocks as fit into one read, starting with `from`. Returns the number of the next block. */
async function copySome(
  { valueFile, leftOut }: Source,
  from: number,
  writer: BlockWriter,
  into: ValueFile,
  blocks: UnwrittenBlock[],
): Promise<number> {
  const start = valueFile.index.offsetOf(from);
  let to = from + 1;
  while (to < valueFile.index.count && valueFile.endOf(to) - start <= readBytes) to++;
  const bytes = new Uint8Array(valueFile.endOf(to - 1) - start);
  const view = new DataView(bytes.buffer);
  const { bytesRead } = await readAt(valueFile.file, bytes, 0, bytes.length, start);
  if (bytesRead !== bytes.length) throw corrupt(valueFile, start, start + bytes.length);
  const block = new Block();
  for (let at = from; at < to; at++) {
    const offset = valueFile.index.offsetOf(at);
    block.open(bytes, view, offset - start, valueFile.endOf(at) - start);
    if (!block.isWhole()) throw corrupt(valueFile, offset, valueFile.endOf(at));
    for (; block.hasRow; block.next()) {
      if (hasBit(leftOut, valueFile.index.rowsBefore(at) + block.position)) continue;
      const value = block.value();
      if (!writer.fits(value.length)) {
        if (!writer.isEmpty) blocks.push(into.addBlock(writer));
        writer.begin(value.length);
      }
      writer.add(block.main, block.sub, block.isTombstone, value);
    }
  }
  return to;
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
  for (const { valueFile, leftOut } of sources) {
    for (let first = 0; first < valueFile.rows; first += 32) {
      const out = leftOut[first >>> 5] ?? 0;
      const rows = Math.min(32, valueFile.rows - first);
      if (valueFile.droppedWord(first >>> 5) !== out) {
        for (let old = first, to = row; old < first + rows; old++) {
          if (hasBit(leftOut, old)) continue;
          if (valueFile.isDropped(old)) visit(to, valueFile, old);
          to++;
        }
      }
      row += rows - ones(out);
    }
  }
}

/** The number of bits set in a word. */
function ones(word: number): number {
  let count = word - ((word >>> 1) & 0x5555_5555);
  count = (count & 0x3333_3333) + ((count >>> 2) & 0x3333_3333);
  return Math.imul((count + (count >>> 4)) & 0x0f0f_0f0f, 0x0101_0101) >>> 24;
}
