/**
 * Revisions that long-running readers still need: large ranges, hashes, and watchers that are behind.
 *
 * A compaction takes effect immediately: `compactedRevision` advances, and new reads below it fail. It drops nothing
 * until the readers below its target have finished or detached:
 *
 * - An internal reader, such as a hash, finishes first.
 * - A reader that is paced by its client detaches: it copies what it needs from the index, and continues from a view.
 *   That view is closed when a write needs the quota space that it holds, or when the disk is getting full.
 *
 * A reader that blocks a compaction or holds a view is invalidated once it has stalled for `stalledMsMax`.
 */
import type { ValueStore, ValuesView } from './value-store.js';

export const stalledMsMax = 30_000;
/** Each compaction opens at most one view. Beyond this many, the oldest is closed and its readers are invalidated. */
export const viewsMax = 16;
/** Views are closed when `DiskSpace.headroom` falls below this. For comparison, new keys are rejected below 1. */
const headroomMin = 2;

/** `working`: call again immediately. `waiting`: call again after a pause. */
export type DetachStatus = 'done' | 'working' | 'waiting';

export interface PinnedReader {
  /** The reader needs this revision, so it blocks a compaction to a higher one. */
  readonly pinnedRevision: number;
  /** The reader's memory use, if that grows with the number of keys. */
  readonly heldBytes?: number;
  /** Changes whenever the reader advances. */
  readonly progress?: number;
  /** Does one slice of detaching. A detached reader needs only a view, and no longer the index. */
  detach?(waitedMs: number): DetachStatus;
  /** Called when the revision may have been dropped. The reader must not read any further. */
  invalidate(): void;
}

/** The pin of an internal reader, which never detaches. */
export class Pin implements PinnedReader {
  /** Unless the reader increments this, a compaction waits for it for `stalledMsMax` at most. */
  progress = 0;
  isInvalid = false;

  constructor(readonly pinnedRevision: number) {}

  invalidate(): void {
    this.isInvalid = true;
  }
}

/** A view of the value store from before a compaction. It holds every change of the revisions in [from, until). */
export interface RetainedValues {
  readonly from: number;
  readonly until: number;
  readonly view: ValuesView;
}

interface RetainedView extends RetainedValues {
  readonly readers: Set<PinnedReader>;
}

export class Pins {
  /** Returns the watchers that block a compaction. There are too many to pin each one as it falls behind. */
  watchersBelow: (revision: number) => readonly PinnedReader[] = () => [];
  /** The time of the last tick. */
  nowMs = 0;
  readonly #values: Pick<ValueStore, 'view' | 'space'>;
  readonly #readers = new Set<PinnedReader>();
  /** Oldest first. */
  #retained: readonly RetainedView[] = [];
  #waiting: { readonly sinceMs: number; readonly watchers: Set<PinnedReader> } | undefined;
  readonly #lastProgress = new WeakMap<
    PinnedReader,
    { readonly progress: number | undefined; readonly atMs: number }
  >();

  constructor(values: Pick<ValueStore, 'view' | 'space'>) {
    this.#values = values;
  }

  get size(): number {
    return this.#readers.size;
  }

  get readers(): Iterable<PinnedReader> {
    return this.#readers;
  }

  get heldBytes(): number {
    let bytes = 0;
    for (const { heldBytes = 0 } of this.#readers) bytes += heldBytes;
    return bytes;
  }

  add(reader: PinnedReader): void {
    this.#readers.add(reader);
  }

  /** Adds a reader whose revision has been dropped already, if a view still holds it. */
  joinView(reader: PinnedReader): void {
    const retained = this.#retainedAt(reader.pinnedRevision);
    if (retained === undefined) return;
    retained.readers.add(reader);
    this.add(reader);
  }

  remove(reader: PinnedReader): void {
    this.#readers.delete(reader);
    this.#waiting?.watchers.delete(reader);
    this.#lastProgress.delete(reader);
    for (const retained of this.#retained)
      if (retained.readers.delete(reader) && retained.readers.size === 0) this.#close(retained);
  }

  /**
   * Returns the view opened when `reader` detached. It covers every revision that the reader needs, even those that
   * only a later compaction drops.
   */
  viewOf(reader: PinnedReader): ValuesView | undefined {
    return this.#retained.find(({ readers }) => readers.has(reader))?.view;
  }

  /** Returns the open view that holds the compacted `revision`, if any, for a lagging watcher. */
  viewAt(revision: number): RetainedValues | undefined {
    return this.#retainedAt(revision);
  }

  #retainedAt(revision: number): RetainedView | undefined {
    return this.#retained.find(({ from, until }) => from <= revision && revision < until);
  }

  /** Detaches the readers that block a compaction to `until`. Start the compaction as soon as this returns `done`. */
  detachReaders(from: number, until: number, nowMs: number): DetachStatus {
    this.#waiting ??= { sinceMs: nowMs, watchers: new Set(this.watchersBelow(until)) };
    const { sinceMs, watchers } = this.#waiting;
    const blockers = () =>
      [...this.#readers, ...watchers].filter(
        (reader) => reader.pinnedRevision < until && !this.#retained.some(({ readers }) => readers.has(reader)),
      );
    const advancing = blockers().filter((reader) => !this.#invalidateIfStalled(reader, nowMs));
    if (advancing.some(({ detach }) => detach === undefined)) return 'waiting';
    for (const reader of advancing) {
      const status = reader.detach?.(nowMs - sinceMs) ?? 'waiting';
      if (status !== 'done') return status;
    }
    this.#waiting = undefined;
    this.#retain(from, until, new Set(blockers()));
    return 'done';
  }

  #retain(from: number, until: number, readers: Set<PinnedReader>): void {
    if (readers.size === 0) return;
    const retained: RetainedView = { from, until, readers, view: this.#values.view(() => this.#close(retained)) };
    retained.view.closeRecords();
    this.#retained = [...this.#retained, retained];
    for (const oldest of this.#retained.slice(0, -viewsMax)) this.#close(oldest);
  }

  /** Closes the views whose readers have stalled or moved on, or whose space is needed. Must be called several times a second. */
  tick(nowMs: number): void {
    this.nowMs = nowMs;
    const [oldest] = this.#retained;
    if (oldest !== undefined && (this.#values.space?.headroom ?? headroomMin) < headroomMin) this.#close(oldest);
    for (const { until, readers } of this.#retained) {
      for (const reader of readers) {
        if (reader.pinnedRevision >= until) this.remove(reader);
        else this.#invalidateIfStalled(reader, nowMs);
      }
    }
  }

  /** Invalidates all readers, because the store's content is replaced. */
  invalidateAll(): void {
    for (const retained of this.#retained) this.#close(retained);
    for (const reader of this.#readers) this.#invalidate(reader);
    this.#waiting = undefined;
  }

  #invalidateIfStalled(reader: PinnedReader, nowMs: number): boolean {
    const [{ progress }, last] = [reader, this.#lastProgress.get(reader)];
    if (last === undefined || last.progress !== progress) this.#lastProgress.set(reader, { progress, atMs: nowMs });
    else if (nowMs - last.atMs >= stalledMsMax) {
      this.#invalidate(reader);
      return true;
    }
    return false;
  }

  #invalidate(reader: PinnedReader): void {
    this.remove(reader);
    reader.invalidate();
  }

  #close(retained: RetainedView): void {
    this.#retained = this.#retained.filter((other) => other !== retained);
    retained.view.close();
    for (const reader of retained.readers) this.#invalidate(reader);
  }
}
