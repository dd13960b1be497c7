/**
 * Buffers a feed's recent events for reconnecting and slow clients.
 *
 * All windows share one memory limit. Above it, the least recently active windows are evicted first.
 */
import type { EventBatch } from './event-batch.js';

export class Windows {
  readonly #bytesMax: number;
  #sizeBytes = 0;
  /** The number of client responses that reused an upstream response. */
  joinedResponses = 0;
  /** Non-empty windows, least recently active first. */
  readonly #all = new Set<Window>();
  /** Batches with cached encodings. */
  readonly #sent = new Set<EventBatch>();

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  grew(window: Window, bytes: number): void {
    this.#sizeBytes += bytes;
    this.#all.delete(window);
    this.#all.add(window);
    this.trim();
  }

  trim(): void {
    for (const each of this.#all) {
      while (this.#sizeBytes > this.#bytesMax && each.dropOldest()) {}
      if (this.#sizeBytes <= this.#bytesMax) return;
    }
  }

  sent(batch: EventBatch): void {
    this.#sent.add(batch);
  }

  /** Drops the cached encodings, which are only useful briefly. Called a few times a second. */
  tick(): void {
    for (const batch of this.#sent) batch.forget();
    this.#sent.clear();
  }

  shrank(window: Window, bytes: number): void {
    this.#sizeBytes -= bytes;
    if (window.isEmpty) this.#all.delete(window);
  }
}

export class Window {
  readonly #windows: Windows;
  readonly #batches: EventBatch[] = [];
  /** The window holds all events from this revision on. */
  #from: number;
  /** True while the latest events are being delivered, and so cannot be evicted. */
  #isHeld = false;

  constructor(windows: Windows, from: number) {
    this.#windows = windows;
    this.#from = from;
  }

  get from(): number {
    return this.#from;
  }

  get isEmpty(): boolean {
    return this.#batches.length === 0;
  }

  add(batch: EventBatch): void {
    this.#batches.push(batch);
    this.#isHeld = true;
    this.#windows.grew(this, batch.sizeBytes);
  }

  /** The batches with events at `revision` or later. */
  since(revision: number): readonly EventBatch[] {
    // Search from the end, because most watchers need only the latest batches.
    let at = this.#batches.length;
    while (at > 0 && (this.#batches[at - 1] as EventBatch).last >= revision) at--;
    return this.#batches.slice(at);
  }

  /** Allows eviction again, once all watchers have the latest events. */
  release(): void {
    this.#isHeld = false;
    this.#windows.trim();
  }

  sent(batch: EventBatch): void {
    this.#windows.sent(batch);
  }

  /** Evicts the oldest batch. Returns false if none can be evicted. */
  dropOldest(): boolean {
    if (this.#isHeld && this.#batches.length === 1) return false;
    const oldest = this.#batches.shift();
    if (oldest === undefined) return false;
    this.#from = oldest.last + 1;
    this.#windows.shrank(this, oldest.sizeBytes);
    return true;
  }

  clear(): void {
    this.#isHeld = false;
    while (this.dropOldest()) {}
  }

  /** Restarts the window at `revision`. It can no longer serve earlier revisions, even those without events. */
  beginAt(revision: number): void {
    this.clear();
    this.#from = revision;
  }
}
