/**
 * Changes that the last commit does not cover, for each value file: finished blocks and dropped rows.
 *
 * Rule: a finished block stays readable here until its file contains it.
 */
import type { Bytes } from '../../base/bytes.js';
import type { BlockWriter } from './block.js';
import type { ValueFile } from './value-file.js';
import type { UnwrittenBlock } from './write-blocks.js';

/** The state of a value file when a commit was requested, and what that commit adds to the catalog. */
export interface ValueFileMark {
  readonly valueFile: ValueFile;
  readonly fromBlock: number;
  readonly blocks: number;
  readonly length: number;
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
  /** Blocks from this position on belong to no commit yet. */
  #sealedBlocks = 0;
  #writer: BlockWriter | undefined;
  #byValueFile = new Map<ValueFile, Change>();

  /** Blocks that are not in their files yet, in order. This is always the same array, so a view may keep it. */
  get blocks(): readonly UnwrittenBlock[] {
    return this.#blocks;
  }

  /** Adds the block that `writer` has filled to the end of the file. */
  addBlock(valueFile: ValueFile, writer: BlockWriter): void {
    this.#of(valueFile);
    this.#writer = writer;
    this.#blocks.push(valueFile.addBlock(writer));
  }

  drop(valueFile: ValueFile, row: number, bytes: number): void {
    if (!valueFile.markDropped(row, bytes)) return;
    const change = this.#of(valueFile);
    change.dropped.push(row);
    change.droppedBytes += bytes;
  }

  #of(valueFile: ValueFile): Change {
    let change = this.#byValueFile.get(valueFile);
    if (change === undefined) {
      change = { fromBlock: valueFile.index.count, dropped: [], droppedBytes: 0 };
      this.#byValueFile.set(valueFile, change);
    }
    return change;
  }

  /** Assigns all changes since the last call to a commit. */
  seal(): { readonly blocks: readonly UnwrittenBlock[]; readonly marks: readonly ValueFileMark[] } {
    const blocks = this.#blocks.slice(this.#sealedBlocks);
    this.#sealedBlocks = this.#blocks.length;
    const marks = [...this.#byValueFile].map(([valueFile, { fromBlock, dropped }]) =>
      markOf(valueFile, fromBlock, dropped),
    );
    this.#byValueFile = new Map();
    return { blocks, marks };
  }

  /** Called when the files contain the oldest `count` blocks. */
  written(count: number): void {
    const slabs: Bytes[] = [];
    for (const { valueFile, offset, slab, start, end } of this.#blocks.splice(0, count)) {
      valueFile.writtenBytes = offset + end - start;
      if (slab !== slabs.at(-1) && slab !== this.#blocks[0]?.slab) slabs.push(slab);
    }
    this.#writer?.reuse(slabs);
    this.#sealedBlocks -= count;
  }

  /** Whether the file has blocks that belong to no commit yet. */
  hasBlocksOf(valueFile: ValueFile): boolean {
    const { count } = valueFile.index;
    return (this.#byValueFile.get(valueFile)?.fromBlock ?? count) !== count;
  }

  /** Dropped rows of the file that belong to no commit yet. */
  droppedIn(valueFile: ValueFile): readonly number[] {
    return this.#byValueFile.get(valueFile)?.dropped ?? [];
  }

  /** The size of a copy of the file. Rows whose drop is not committed yet are copied too. */
  liveBytesOf(valueFile: ValueFile): number {
    return valueFile.length - valueFile.droppedBytes + (this.#byValueFile.get(valueFile)?.droppedBytes ?? 0);
  }

  /** Called when another file has replaced this one. */
  forget(valueFile: ValueFile): void {
    this.#byValueFile.delete(valueFile);
  }
}

export function markOf(valueFile: ValueFile, fromBlock: number, dropped: readonly number[]): ValueFileMark {
  const { length, rows, droppedBytes, index } = valueFile;
  return { valueFile, fromBlock, blocks: index.count, length, rows, droppedBytes, dropped };
}
