/**
 * Tracks each value file's uncommitted changes: finished blocks and dropped rows.
 *
 * Rule: a finished block stays readable here until its file contains it.
 *
 * A change is sealed once `seal` has assigned it to a commit, which may not have finished yet.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import type { Io } from '../io.js';
import type { BlockEntry } from './block-writer.js';
import type { Dictionary } from './dictionary.js';
import { Slabs } from './slabs.js';
import type { ValueFile } from './value-file.js';
import { type UnwrittenBlock, writeBlocksNow } from './write-blocks.js';

const slabBytes = 1 << 20;

/** The state of a value file when a commit was requested, and what that commit adds to the catalog. */
export interface ValueFileUpdate {
  readonly valueFile: ValueFile;
  readonly fromBlock: number;
  readonly blocks: number;
  readonly length: number;
  readonly plainBytes: number;
  readonly rows: number;
  readonly droppedBytes: number;
  readonly dropped: readonly number[];
}

interface Change {
  readonly fromBlock: number;
  readonly dropped: number[];
  droppedBytes: number;
}

export class Changes {
  readonly #blocks: UnwrittenBlock[] = [];
  /** Blocks from this position on are not assigned to a commit yet. */
  #sealedBlocks = 0;
  /** The size of `blocks`. */
  bytes = 0;
  /** An empty block for each file that `spill` has written to, so that the next commit syncs it. */
  #spilled: UnwrittenBlock[] = [];
  #hasSpillFailed = false;
  readonly #slabs: Slabs;
  #byValueFile = new Map<ValueFile, Change>();

  constructor(io: Io) {
    this.#slabs = new Slabs(io.scaled(slabBytes));
  }

  /** Blocks that are not in their files yet, in order. This is always the same array, so a view may keep it. */
  get blocks(): readonly UnwrittenBlock[] {
    return this.#blocks;
  }

  /** Adds a copy of a block to the end of the file. See `ValueFile.addBlock`. */
  addBlock(valueFile: ValueFile, entry: BlockEntry, stored: Bytes, dictionary: Dictionary): void {
    this.#changeOf(valueFile);
    for (const { offset, bytes } of valueFile.addBlock(entry, stored, dictionary)) {
      const { slab, start, end } = this.#slabs.add(bytes);
      this.#blocks.push({ valueFile, offset, slab, start, end });
      this.bytes += bytes.length;
    }
  }

  drop(valueFile: ValueFile, row: number, bytes: number): void {
    if (!valueFile.markDropped(row, bytes)) return;
    const change = this.#changeOf(valueFile);
    change.dropped.push(row);
    change.droppedBytes += bytes;
  }

  #changeOf(valueFile: ValueFile): Change {
    let change = this.#byValueFile.get(valueFile);
    if (change === undefined) {
      change = { fromBlock: valueFile.index.count, dropped: [], droppedBytes: 0 };
      this.#byValueFile.set(valueFile, change);
    }
    return change;
  }

  /** Assigns all changes since the last call to a commit. */
  seal(): { readonly blocks: readonly UnwrittenBlock[]; readonly updates: readonly ValueFileUpdate[] } {
    const blocks = this.#spilled.splice(0).concat(this.#blocks.slice(this.#sealedBlocks));
    this.#sealedBlocks = this.#blocks.length;
    const updates = [...this.#byValueFile].map(([valueFile, { fromBlock, dropped }]) =>
      updateOf(valueFile, fromBlock, dropped),
    );
    this.#byValueFile = new Map();
    return { blocks, updates };
  }

  /** Called once the blocks of the oldest commits have been written to their files. */
  onWritten(blocks: readonly UnwrittenBlock[]): void {
    // `spill` may have written and released some of these blocks while the commit was running.
    const count = blocks.filter(({ valueFile, offset }) => offset >= valueFile.writtenBytes).length;
    this.#release(count, 0);
    this.#sealedBlocks -= count;
    this.#hasSpillFailed = false;
  }

  /**
   * Writes all buffered blocks to their files without a sync, to bound memory: one log entry can change any amount of
   * data, and no commit can start until it is applied. After a crash, startup truncates these bytes.
   */
  spill(): void {
    if (this.#hasSpillFailed) return;
    try {
      writeBlocksNow(this.#blocks);
    } catch {
      // The next commit writes the same blocks again, and handles the error.
      this.#hasSpillFailed = true;
      return;
    }
    const unsealed = this.#blocks.slice(this.#sealedBlocks);
    for (const { valueFile, offset } of unsealed) {
      if (this.#spilled.at(-1)?.valueFile === valueFile) continue;
      this.#spilled.push({ valueFile, offset, slab: noBytes, start: 0, end: 0 });
    }
    // A running commit may still be writing sealed blocks from their slabs, and the first unsealed blocks may share the
    // last of those. If such a slab were recycled, new rows would overwrite bytes on their way to the disk.
    const shared = unsealed.filter(({ slab }) => slab === unsealed[0]?.slab).length;
    this.#release(this.#blocks.length, this.#sealedBlocks + shared);
    this.#sealedBlocks = 0;
  }

  /** Drops the oldest `count` blocks, and recycles the memory of those from `reusedFrom` on. */
  #release(count: number, reusedFrom: number): void {
    const slabs: Bytes[] = [];
    for (const [at, { valueFile, offset, slab, start, end }] of this.#blocks.splice(0, count).entries()) {
      valueFile.writtenBytes = offset + end - start;
      this.bytes -= end - start;
      const isAlreadyListed = slab === slabs.at(-1);
      if (at < reusedFrom || isAlreadyListed) continue;
      const hasUnwrittenBlocks = slab === this.#blocks[0]?.slab;
      if (!hasUnwrittenBlocks) slabs.push(slab);
    }
    this.#slabs.reuse(slabs);
  }

  /** Whether the file has blocks that are not assigned to a commit yet. */
  hasUnsealedBlocks(valueFile: ValueFile): boolean {
    const { count } = valueFile.index;
    return (this.#byValueFile.get(valueFile)?.fromBlock ?? count) !== count;
  }

  /** The file's dropped rows that are not assigned to a commit yet. */
  droppedIn(valueFile: ValueFile): readonly number[] {
    return this.#byValueFile.get(valueFile)?.dropped ?? [];
  }

  /** The uncompressed size of a copy of the file. Rows whose drop is not committed yet are copied too. */
  liveBytesOf(valueFile: ValueFile): number {
    return valueFile.plainBytes - valueFile.droppedBytes + (this.#byValueFile.get(valueFile)?.droppedBytes ?? 0);
  }

  /** Discards the changes of a file that has been replaced by its copy. */
  forget(valueFile: ValueFile): void {
    this.#byValueFile.delete(valueFile);
  }
}

export function updateOf(valueFile: ValueFile, fromBlock: number, dropped: readonly number[]): ValueFileUpdate {
  const { length, plainBytes, rows, droppedBytes, index } = valueFile;
  return { valueFile, fromBlock, blocks: index.count, length, plainBytes, rows, droppedBytes, dropped };
}
