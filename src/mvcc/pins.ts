/**
 * Revisions that long-running readers still need: large ranges, hashes, and watchers that are behind.
 *
 * A compaction is decided at once: `compactedRevision` moves, and new reads below it are refused. Before it drops
 * anything, the readers below its target get out of its way:
 *
 * - One that runs at the member's own pace, such as a hash, finishes first.
 * - One that runs at its client's pace takes what it needs from the index, and reads on from a view of the values. That
 *   view is closed when a write needs its share of the quota, or when the disk is getting full.
 *
 * A reader in the way of a compaction, or on a view, loses its revision once it has not advanced for `stalledMsMax`.
 */
import type { ValueStore, ValuesView } from './value-store.js';

export const stalledMsMax = 30_000;
/** Each compaction opens at most one view. Beyond this many, the readers of the oldest one lose it. */
export const viewsMax = 16;
/** In the units of `DiskSpace.headroom`. New keys are refused below 1. */
const headroomMin = 2;

/** `working`: the next call continues at once. `waiting`: it should come after a pause. */
export type DetachStatus = 'done' | 'working' | 'waiting';

export interface PinnedReader {
  /** The reader needs this revision, so it is in the way of a compaction to a higher one. */
  readonly pinnedRevision: number;
  /** Its memory, if that grows with the number of keys. */
  readonly heldBytes?: number;
  /** Changes whenever the reader advances. */
  readonly progress?: number;
  /** Does one slice of the work after which the reader needs only `viewAt`, and no longer the index. */
  detach?(waitedMs: number): DetachStatus;
  /** Called when the revision may be gone. The reader must not read any further. */
  invalidate(): void;
}

/** The pin of a reader that runs at the member's own pace. */
export class Pin implements PinnedReader {
  /** Unless the reader raises this, a compaction waits for it for `stalledMsMax` at most. */
  progress = 0;
  isInvalid = false;

  constructor(readonly pinnedRevision: number) {}

  invalidate(): void {
    this.isInvalid = true;
  }
}

/** The values before a compaction. They have all changes of the revisions in [from, until). */
export interface RetainedValues {
  readonly from: number;
  readonly until: number;
  readonly view: ValuesView;
}

interface RetainedView extends RetainedValues {
  readonly readers: Set<PinnedReader>;
}

export class Pins {
  /** Returns the watchers in the way of a compaction. They are too many to add and remove as they fall behind. */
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

  remove(reader: PinnedReader): void {
    this.#readers.delete(reader);
    this.#waiting?.watchers.delete(reader);
    this.#lastProgress.delete(reader);
    for (const retained of this.#retained)
      if (retained.readers.delete(reader) && retained.readers.size === 0) this.#close(retained);
  }

  /**
   * The values as they were when `reader` was detached. They cover every revision that it reads, even those that only a
   * later compaction drops.
   */
  viewOf(reader: PinnedReader): ValuesView | undefined {
    return this.#retained.find(({ readers }) => readers.has(reader))?.view;
  }

  /** The values for a watcher that has yet to be sent a compacted revision, if they are still there. */
  viewAt(revision: number): RetainedValues | undefined {
    return this.#retained.find(({ from, until }) => from <= revision && revision < until);
  }

  /** Prepares a compaction from `from` to `until`, which must begin as soon as this returns `done`. */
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

  /** Takes the revision away from all readers, because the store's content is replaced. */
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
