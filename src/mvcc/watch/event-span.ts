/** Names the events of a response, so that their bytes can be dropped, and later be read from the store again. */
import { type Bytes, compareBytes } from '../../base/bytes.js';
import type { Work } from '../../base/tasks/work.js';
import type { History } from '../changes.js';
import type { DetachStatus, PinnedReader } from '../pins.js';
import { EventBatch, keyOfValue } from './event-batch.js';
import { valuesPerMatch } from './history-scan.js';
import { defaultHubLimits } from './hub-limits.js';
import { prevKvWaitMsMax } from './lagging-stream.js';
import { endOfGroup } from './ranges.js';
import { type Watcher, type WatcherGroup, wantsPrevKvs } from './watcher.js';

/** It pins its revisions from its construction until `close`. */
export class EventSpan implements PinnedReader {
  readonly pinnedRevision: number;
  /** The owner increments this whenever a client takes some of the events. */
  progress = 0;
  readonly #history: History;
  readonly #group: WatcherGroup;
  readonly #variant: number;
  readonly #wantsPrevKvs: boolean;
  readonly #revisions: readonly [first: number, last: number];
  readonly #floorRev: number;
  /** The length of the encoded batch, including its headroom. */
  readonly lengthBytes: number;

  /** `batch` is being sent to `watcher`. */
  constructor(history: History, watcher: Watcher, batch: EventBatch) {
    this.#history = history;
    this.#group = watcher.group;
    this.#variant = watcher.variant;
    this.#wantsPrevKvs = wantsPrevKvs(watcher);
    this.#revisions = batch.encodedRevisions;
    this.#floorRev = batch.floorRev;
    this.lengthBytes = batch.end;
    const [first] = this.#revisions;
    this.pinnedRevision = this.#wantsPrevKvs && first > history.compactedRevision ? first - 1 : first;
    // A lagging watcher may have got these events from a view, which would close as soon as the watcher is past it.
    if (this.pinnedRevision < history.keptRevision) history.pins.joinView(this);
    else history.pins.add(this);
  }

  /** Previous values are found through the index, which a view lacks. */
  detach(waitedMs: number): DetachStatus {
    return this.#wantsPrevKvs && waitedMs < prevKvWaitMsMax ? 'waiting' : 'done';
  }

  /** `read` finds out for itself what is still there. */
  invalidate(): void {}

  close(): void {
    this.#history.pins.remove(this);
  }

  /** Returns the bytes of the original batch, or undefined if a compaction has removed anything that it had. */
  *read(): Work<Bytes | undefined> {
    const batch = new EventBatch(this.#history, 0);
    batch.floorRev = this.#floorRev;
    const indexes: number[] = [];
    const position = { main: this.#revisions[0], sub: 0 };
    while (position.main <= this.#revisions[1]) {
      yield;
      if (!this.#collect(batch, indexes, position)) return undefined;
    }
    while (!batch.encodeSome(indexes, this.#variant, defaultHubLimits.encodedMax)) yield;
    // The batch's buffer may be much larger than `lengthBytes`, which is all that has been reserved.
    return batch.end === this.lengthBytes ? batch.bytes.slice(0, batch.end) : undefined;
  }

  /** Adds the events of one slice, and advances `position`. Returns false if its revision is gone. */
  #collect(batch: EventBatch, indexes: number[], position: { main: number; sub: number }): boolean {
    const { keptRevision, values, pins } = this.#history;
    const { main: from, sub: fromSub } = position;
    const retained = from < keptRevision ? pins.viewAt(from) : undefined;
    if (from < keptRevision && retained === undefined) return false;
    const until = Math.min(this.#revisions[1] + 1, retained?.until ?? Number.POSITIVE_INFINITY);
    const { key: begin, glob } = this.#group;
    const end = endOfGroup(this.#group);
    let [valuesLeft, bytesLeft] = [defaultHubLimits.valuesMax, defaultHubLimits.bytesMax];
    Object.assign(position, { main: until, sub: 0 });
    (retained?.view ?? values).scan(from, fromSub, until, (main, sub, tombstone, value, skippedBytes) => {
      if (valuesLeft-- <= 0 || bytesLeft <= 0) {
        Object.assign(position, { main, sub });
        return false;
      }
      bytesLeft -= value.length + skippedBytes;
      const key = keyOfValue(value);
      if (compareBytes(key, begin) < 0 || (end !== undefined && compareBytes(key, end) >= 0)) return true;
      if (glob !== undefined) valuesLeft -= valuesPerMatch(glob, key);
      if (glob?.matches(key) !== false) indexes.push(batch.add(main, tombstone, key, value));
      return true;
    });
    return true;
  }
}
