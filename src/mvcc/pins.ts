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
export type Detachment = 'done' | 'working' | 'waiting';

export interface Pinned {
  /** The reader needs this revision, so it is in the way of a compaction to a higher one. */
  readonly pinnedRevision: number;
  /** Its memory, if that grows with the number of keys. */
  readonly heldBytes?: number;
  /** Changes whenever the reader advances. */
  readonly progress?: number;
  /** Does one slice of the work after which the reader needs only `viewAt`, and no longer the index. */
  detach?(waitedMs: number): Detachment;
  /** Called when the revision may be gone. The reader must not read any further. */
  lose(): void;
}

/** The pin of a reader that runs at the member's own pace. */
export class Pin implements Pinned {
  /** Unless the reader raises this, a compaction waits for it for `stalledMsMax` at most. */
  progress = 0;
  isLost = false;

  constructor(readonly pinnedRevision: number) {}

  lose(): void {
    this.isLost = true;
  }
}

/** The values before a compaction. They have all changes of the revisions in [from, until). */
export interface RetainedValues {
  readonly from: number;
  readonly until: number;
  readonly view: ValuesView;
}

interface Retained extends RetainedValues {
  readonly readers: Set<Pinned>;
}

export class Pins {
  /** Returns the watchers in the way of a compaction. They are too many to add and remove as they fall behind. */
  watchersBelow: (revision: number) => readonly Pinned[] = () => [];
  /** The time of the last tick. */
  nowMs = 0;
  readonly #values: Pick<ValueStore, 'view' | 'space'>;
  readonly #held = new Set<Pinned>();
  /** Oldest first. */
  #retained: readonly Retained[] = [];
  #waiting: { readonly sinceMs: number; readonly watchers: Set<Pinned> } | undefined;
  readonly #lastProgress = new WeakMap<Pinned, { readonly progress: number | undefined; readonly atMs: number }>();

  constructor(values: Pick<ValueStore, 'view' | 'space'>) {
    this.#values = values;
  }

  get size(): number {
    return this.#held.size;
  }

  get readers(): Iterable<Pinned> {
    return this.#held;
  }

  get heldBytes(): number {
    let bytes = 0;
    for (const { heldBytes = 0 } of this.#held) bytes += heldBytes;
    return bytes;
  }

  add(reader: Pinned): void {
    this.#held.add(reader);
  }

  remove(reader: Pinned): void {
    this.#held.delete(reader);
    this.#waiting?.watchers.delete(reader);
    this.#lastProgress.delete(reader);
    for (const retained of this.#retained)
      if (retained.readers.delete(reader) && retained.readers.size === 0) this.#close(retained);
  }

  /**
   * The values as they were when `reader` was detached. They cover every revision that it reads, even those that only a
   * later compaction drops.
   */
  viewOf(reader: Pinned): ValuesView | undefined {
    return this.#retained.find(({ readers }) => readers.has(reader))?.view;
  }

  /** The values for a watcher that has yet to be sent a compacted revision, if they are still there. */
  viewAt(revision: number): RetainedValues | undefined {
    return this.#retained.find(({ from, until }) => from <= revision && revision < until);
  }

  /** Prepares a compaction from `from` to `until`, which must begin as soon as this returns `done`. */
  makeWay(from: number, until: number, nowMs: number): Detachment {
    this.#waiting ??= { sinceMs: nowMs, watchers: new Set(this.watchersBelow(until)) };
    const { sinceMs, watchers } = this.#waiting;
    const inTheWay = () =>
      [...this.#held, ...watchers].filter(
        (reader) => reader.pinnedRevision < until && !this.#retained.some(({ readers }) => readers.has(reader)),
      );
    const advancing = inTheWay().filter((reader) => !this.#endIfStalled(reader, nowMs));
    if (advancing.some(({ detach }) => detach === undefined)) return 'waiting';
    for (const reader of advancing) {
      const detachment = reader.detach?.(nowMs - sinceMs) ?? 'waiting';
      if (detachment !== 'done') return detachment;
    }
    this.#waiting = undefined;
    this.#retain(from, until, new Set(inTheWay()));
    return 'done';
  }

  #retain(from: number, until: number, readers: Set<Pinned>): void {
    if (readers.size === 0) return;
    const retained: Retained = { from, until, readers, view: this.#values.view(() => this.#close(retained)) };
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
        else this.#endIfStalled(reader, nowMs);
      }
    }
  }

  /** Takes the revision away from all readers, because the store's content is replaced. */
  loseAll(): void {
    for (const retained of this.#retained) this.#close(retained);
    for (const reader of this.#held) this.#lose(reader);
    this.#waiting = undefined;
  }

  #endIfStalled(reader: Pinned, nowMs: number): boolean {
    const [{ progress }, last] = [reader, this.#lastProgress.get(reader)];
    if (last === undefined || last.progress !== progress) this.#lastProgress.set(reader, { progress, atMs: nowMs });
    else if (nowMs - last.atMs >= stalledMsMax) {
      this.#lose(reader);
      return true;
    }
    return false;
  }

  #lose(reader: Pinned): void {
    this.remove(reader);
    reader.lose();
  }

  #close(retained: Retained): void {
    this.#retained = this.#retained.filter((other) => other !== retained);
    retained.view.close();
    for (const reader of retained.readers) this.#lose(reader);
  }
}
