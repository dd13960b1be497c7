/**
 * Tracks the value files that the store has replaced but that open views still read. Each is removed when the last view
 * that includes it closes.
 *
 * Views are closed early, oldest first, when they have not been read for ten minutes, or when the held files take more
 * space than the disk has left. The quota check closes views too before it rejects a write. A slow reader is left alone
 * while there is enough space. The reasons are in docs/internals/decisions/held-views.md.
 */

import type { DiskCounters } from '../../base/metrics/counters.js';
import { nodeIo } from '../node-io.js';
import { blockBytesOf } from '../platform.js';
import type { StoredView } from './stored-view.js';
import type { ValueFile } from './value-file.js';

const idleMsMax = 10 * 60_000;

interface HeldFile {
  readonly valueFile: ValueFile;
  /** Closes the file, and deletes it unless it is already unlinked. */
  readonly release: () => void;
}

export class HeldFiles {
  readonly #freeBytes: () => number;
  readonly #nowMs: () => number;
  readonly #counters: DiskCounters;
  /** The open views, oldest first, each with its eviction callback. */
  readonly #views = new Map<StoredView, () => void>();
  #held: readonly HeldFile[] = [];
  /** The uncompressed size of the held files. Kept up to date because every put checks the quota. */
  bytes = 0;

  constructor(freeBytes: () => number, nowMs: () => number, counters: DiskCounters) {
    this.#freeBytes = freeBytes;
    this.#nowMs = nowMs;
    this.#counters = counters;
  }

  get count(): number {
    return this.#held.length;
  }

  get hasViews(): boolean {
    return this.#views.size > 0;
  }

  isInView(valueFile: ValueFile): boolean {
    return [...this.#views.keys()].some((view) => view.holds(valueFile));
  }

  addView(view: StoredView, onEvicted: () => void): void {
    this.#views.set(view, onEvicted);
    this.#counters.openViews = this.#views.size;
  }

  removeView(view: StoredView): void {
    this.#views.delete(view);
    this.#counters.openViews = this.#views.size;
    this.#releaseUnused(this.#held);
  }

  /** Takes ownership of files that the store no longer reads. */
  add(valueFiles: readonly ValueFile[], release: (valueFile: ValueFile) => void): void {
    this.#releaseUnused([
      ...this.#held,
      ...valueFiles.map((valueFile) => ({ valueFile, release: () => release(valueFile) })),
    ]);
  }

  /**
   * Makes a release close the held files without deleting them. Called before the store's folder is replaced. The new
   * store may use the same file names, so deleting by name later could remove one of its files.
   */
  markUnlinked(): void {
    this.#held = this.#held.map(({ valueFile }) => ({ valueFile, release: () => valueFile.close() }));
  }

  /** Evicts idle views, then the oldest ones until the held files are no larger than the free disk space. */
  evictViews(): void {
    if (this.bytes === 0) return;
    for (const view of [...this.#views.keys()])
      if (this.#nowMs() - view.lastReadMs >= idleMsMax && this.#holdsAny(view)) this.#evict(view);
    while (this.#counters.heldBytes > this.#freeBytes() && this.evictOldest());
  }

  /** Closes the oldest view that holds disk space. Returns false if there is none. */
  evictOldest(): boolean {
    const oldest = [...this.#views.keys()].find((view) => this.#holdsAny(view));
    if (oldest !== undefined) this.#evict(oldest);
    return oldest !== undefined;
  }

  /** Closes all views and notifies their readers. */
  evictAll(): void {
    for (const view of [...this.#views.keys()]) this.#evict(view);
  }

  closeViews(): void {
    for (const view of [...this.#views.keys()]) view.close();
  }

  #holdsAny(view: StoredView): boolean {
    return this.#held.some(({ valueFile }) => view.holds(valueFile));
  }

  #evict(view: StoredView): void {
    const onEvicted = this.#views.get(view);
    view.close();
    onEvicted?.();
  }

  #releaseUnused(all: readonly HeldFile[]): void {
    this.#held = all.filter(({ valueFile }) => this.isInView(valueFile));
    this.bytes = this.#held.reduce((bytes, { valueFile }) => bytes + valueFile.plainBytes, 0);
    this.#counters.heldBytes = this.#held.reduce((bytes, { valueFile }) => bytes + valueFile.length, 0);
    for (const held of all) if (!this.#held.includes(held)) held.release();
  }
}

/** Space left for files in the folder, or `Infinity` when the file system does not report it. */
export function freeBytesOf(folder: string, io = nodeIo): number {
  try {
    const stats = io.volumeNow(folder);
    // Some virtual file systems report nothing but zeroes.
    return stats.blocks === 0 ? Number.POSITIVE_INFINITY : stats.bavail * blockBytesOf(stats);
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}
