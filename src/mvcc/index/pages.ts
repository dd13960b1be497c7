/**
 * Memory of the key index: pages of 4 KiB in large chunks, outside the garbage-collected heap.
 *
 * A page is identified by its number; 0 means "no page". A freed page is reused before new memory is allocated. Numbers
 * inside a page are in the machine's byte order, so `saved-index.ts` ignores a file with another byte order.
 */
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';

export const pageBytes = 4096;
export const noPage = 0;

/**
 * 4 MiB, which keeps the number of buffers small. V8 counts a buffer in full even while it is untouched, so a first chunk
 * of 16 MiB would cost each start a full garbage collection.
 */
const defaultChunkPagesLog2 = 10;

/** The allocator's state: how many pages were ever allocated, and the free list. */
export interface PoolState {
  readonly allocated: number;
  readonly freeHead: number;
  readonly freeCount: number;
}

/** Three views of the same bytes. */
export class Chunk {
  readonly bytes: Uint8Array;
  readonly halves: Uint16Array;
  readonly words: Uint32Array;

  constructor(sizeBytes: number) {
    const buffer = new ArrayBuffer(sizeBytes);
    this.bytes = new Uint8Array(buffer);
    this.halves = new Uint16Array(buffer);
    this.words = new Uint32Array(buffer);
  }
}

export class PagePool {
  /** Called before a page is read or changed. */
  beforeUse: ((page: number) => void) | undefined = undefined;
  readonly #chunks: Chunk[] = [];
  readonly #chunkShift: number;
  readonly #chunkMask: number;
  /** Number of pages ever allocated, including page 0. */
  #allocated = 1;
  #freeHead = noPage;
  #freeCount = 0;

  constructor(chunkPagesLog2 = defaultChunkPagesLog2) {
    this.#chunkShift = chunkPagesLog2;
    this.#chunkMask = (1 << chunkPagesLog2) - 1;
    this.#addChunk();
  }

  chunkOf(page: number): Chunk {
    this.beforeUse?.(page);
    return this.#chunks[page >>> this.#chunkShift] as Chunk;
  }

  /** Start of the page in its chunk, in bytes. */
  baseOf(page: number): number {
    return (page & this.#chunkMask) * pageBytes;
  }

  /** Allocates a page without zeroing it. */
  allocate(): number {
    if (this.#freeHead !== noPage) {
      const page = this.#freeHead;
      this.#freeHead = this.chunkOf(page).words[this.baseOf(page) >>> 2] as number;
      this.#freeCount--;
      return page;
    }
    if (this.#allocated >>> this.#chunkShift === this.#chunks.length) this.#addChunk();
    return this.#allocated++;
  }

  free(page: number): void {
    check(page !== noPage && page < this.#allocated, 'only an allocated page is freed');
    this.chunkOf(page).words[this.baseOf(page) >>> 2] = this.#freeHead;
    this.#freeHead = page;
    this.#freeCount++;
  }

  /** Number of pages in use. */
  get usedPages(): number {
    return this.#allocated - 1 - this.#freeCount;
  }

  get sizeBytes(): number {
    return this.#allocated * pageBytes;
  }

  /** Calls `visit` for every free page. */
  eachFree(visit: (page: number) => void): void {
    for (let page = this.#freeHead; page !== noPage; page = this.chunkOf(page).words[this.baseOf(page) >>> 2] as number)
      visit(page);
  }

  get poolState(): PoolState {
    return { allocated: this.#allocated, freeHead: this.#freeHead, freeCount: this.#freeCount };
  }

  /** Restores a saved allocator state and allocates its chunks. The caller then fills them through `bytesOf`. */
  resize({ allocated, freeHead, freeCount }: PoolState): void {
    this.#allocated = allocated;
    this.#freeHead = freeHead;
    this.#freeCount = freeCount;
    while (this.#chunks.length << this.#chunkShift < allocated) this.#addChunk();
  }

  bytesOf(page: number): Bytes {
    return (this.#chunks[page >>> this.#chunkShift] as Chunk).bytes.subarray(
      this.baseOf(page),
      this.baseOf(page) + pageBytes,
    );
  }

  #addChunk(): void {
    this.#chunks.push(new Chunk(pageBytes * (this.#chunkMask + 1)));
  }
}
