/** Writes finished blocks to their value files and waits until they are durable. */
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { type OpenFile, writeFully } from '../io.js';
import type { DiskReserve } from '../space/disk-reserve.js';
import type { ValueFile } from './value-file.js';

/** A block in its stored form, or the dictionary of a new file. */
export interface UnwrittenBlock {
  readonly valueFile: ValueFile;
  /** Offset in the file. */
  readonly offset: number;
  readonly slab: Bytes;
  readonly start: number;
  readonly end: number;
}

/** Retries a failed write. See `DiskReserve`. */
export type RetryWrite = (...args: Parameters<DiskReserve['retryWrite']>) => Promise<void> | void;

/** Blocks that are adjacent in both the slab and the file are written together. */
function* writesOf(blocks: readonly UnwrittenBlock[]): Generator<{ file: OpenFile; bytes: Bytes; offset: number }> {
  for (let from = 0; from < blocks.length;) {
    const first = blocks[from] as UnwrittenBlock;
    let last = first;
    for (from++; from < blocks.length; from++) {
      const next = blocks[from] as UnwrittenBlock;
      const isAdjacent = next.slab === first.slab && next.valueFile === first.valueFile && next.start === last.end;
      if (!isAdjacent) break;
      last = next;
    }
    yield { file: first.valueFile.file, bytes: first.slab.subarray(first.start, last.end), offset: first.offset };
  }
}

/** Writes the blocks synchronously, without an fsync. */
export function writeBlocksNow(blocks: readonly UnwrittenBlock[]): void {
  for (const { file, bytes, offset } of writesOf(blocks)) file.writeNow(bytes, offset);
}

export async function writeBlocks(blocks: readonly UnwrittenBlock[], retry?: RetryWrite): Promise<void> {
  const files = new Set<OpenFile>();
  for (const { file, bytes, offset } of writesOf(blocks)) {
    await writeWithReserve(file, bytes, offset, retry);
    files.add(file);
  }
  for (const file of files) await file.sync();
}

export async function writeWithReserve(
  file: OpenFile,
  bytes: Bytes,
  offset: number,
  retry: RetryWrite | undefined,
): Promise<void> {
  try {
    await writeFully(file, bytes, offset);
  } catch (cause) {
    if (retry === undefined) throw cause;
    await retry(cause, bytes.length, () => file.writeNow(bytes, offset));
  }
}

/** Finds the file's block at `offset`. `blocks` must be in file order. */
export function unwrittenAt(blocks: readonly UnwrittenBlock[], valueFile: ValueFile, offset: number): UnwrittenBlock {
  let low = 0;
  let high = blocks.length - 1;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const candidate = blocks[middle] as UnwrittenBlock;
    const { firstMain, firstSub } = candidate.valueFile;
    if (candidate.valueFile === valueFile ? candidate.offset < offset : valueFile.beginsAfter(firstMain, firstSub))
      low = middle + 1;
    else high = middle;
  }
  const found = blocks[low];
  check(
    found?.valueFile === valueFile && found.offset === offset,
    'a block stays in memory until its file contains it',
  );
  return found;
}
