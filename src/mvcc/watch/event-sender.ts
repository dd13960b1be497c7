/**
 * Sends collected events to the watchers of their ranges. Watchers of the same variant share one encoding.
 *
 * Sending is limited by time and by bytes. A watcher that cannot be sent its events now is handed back to the hub,
 * and reads them from the store later.
 */

import { check } from '../../base/check.js';
import type { ThreadTime } from '../../base/thread-time.js';
import type { EventBatch } from './event-batch.js';
import type { EventCollector } from './event-collector.js';
import type { HubLimits } from './hub-limits.js';
import { UnreadResponses } from './unread-responses.js';
import { variantBit, type Watcher, type WatcherGroup, type WatcherList, type WatchStream } from './watcher.js';

const bytesPerWatcher = 512;

/** Removes the watcher from `row`. `live` is the revision of the transaction that it misses, or 0 for history. */
type Postpone = (watcher: Watcher, row: WatcherList, live: number) => void;

export class EventSender {
  readonly unread = new UnreadResponses();
  isSending = false;
  eventsSent = 0;
  /** The time that sending to synced watchers has taken in this turn. */
  newsMs = 0;
  readonly #limits: HubLimits;
  readonly #thread: ThreadTime;
  readonly #postpone: Postpone;
  /** How far the current batch of history is sent: the next group, and the next variant of its watchers. */
  #group = 0;
  #variant = 0;
  /** The number of batches of history so far. */
  #batches = 0;
  /** The next watcher of `#sendVariant`. Moves on if that watcher is removed in the meantime. */
  #upNext: Watcher | undefined;
  #sentBytes = 0;
  #sends = 0;
  #untilMs = 0;
  #isLate = false;

  constructor(limits: HubLimits, thread: ThreadTime, postpone: Postpone) {
    this.#limits = limits;
    this.#thread = thread;
    this.#postpone = postpone;
  }

  /** The memory that is left for collected events and unread responses. */
  get roomBytes(): number {
    return Math.min(this.#limits.unreadBytesMax, this.#limits.responseBytes / 4) - this.unread.bytes;
  }

  /** Sends the events of transaction `main` to synced watchers. */
  sendNews({ batch, groups, places, count }: EventCollector, main: number): void {
    const thread = this.#thread;
    const outer = thread.enter('watch');
    const beganMs = thread.enteredMs;
    this.#beginSending(batch, main, beganMs - this.newsMs);
    for (let i = 0; i < count; i++) {
      const { synced } = groups[i] as WatcherGroup;
      const variants = variantsOf(synced);
      for (let variant = 0; variants >>> variant !== 0; variant++)
        if (((variants >>> variant) & 1) === 1) this.#sendVariant(batch, synced, variant, places[i] as number[], main);
    }
    thread.enter(outer);
    this.newsMs += thread.enteredMs - beganMs;
    this.isSending = false;
  }

  /**
   * Sends the history up to `revision` to the watchers that are catching up. Returns false when the slice is over before
   * everything is sent.
   */
  sendSome({ batch, groups, places, count }: EventCollector, revision: number): boolean {
    this.#beginSending(batch, revision, this.#thread.busyMs());
    for (; this.#group < count; this.#group++) {
      const { catching } = groups[this.#group] as WatcherGroup;
      const here = places[this.#group] as number[];
      const variants = variantsOf(catching);
      for (; variants >>> this.#variant !== 0; this.#variant++) {
        if (((variants >>> this.#variant) & 1) === 0) continue;
        if (
          this.#isLate ||
          this.#sentBytes > this.#limits.sentBytesMax ||
          !batch.encodeSome(here, this.#variant, this.#limits.encodedMax) ||
          !this.#sendVariant(batch, catching, this.#variant, here, 0)
        ) {
          this.isSending = false;
          return false;
        }
      }
      this.#variant = 0;
    }
    this.isSending = false;
    return true;
  }

  /** Called once `sendSome` has sent a batch to all of its watchers. */
  endBatch(): void {
    this.#batches++;
    this.#group = this.#variant = 0;
  }

  /** Called before a watcher ends, which a sink may cause while it is sent events. */
  skip(watcher: Watcher): void {
    if (this.#upNext === watcher) this.#upNext = watcher.after;
  }

  #beginSending(batch: EventBatch, revision: number, sinceMs: number): void {
    check(!this.isSending, 'a sink does not cause changes while it is sent events');
    this.isSending = true;
    this.#sentBytes = this.#sends = 0;
    this.#untilMs = sinceMs + this.#limits.sendMsMax;
    this.#isLate = false;
    batch.revision = revision;
  }

  /**
   * Sends the events at `places` to the watchers of one variant in a list. `live` is the revision of the transaction,
   * or 0 for history. Returns false if the slice of history is over before all of them have been sent theirs.
   */
  #sendVariant(batch: EventBatch, row: WatcherList, variant: number, places: readonly number[], live: number): boolean {
    const { newsMax, responseBytes } = this.#limits;
    const wantsPrevious = (variant & variantBit.prevKv) !== 0;
    const tooMany =
      live > 0 && (places.length > newsMax || (wantsPrevious && !batch.lookUpWithin(places, responseBytes / 8)));
    /** Index in `places` from which events are currently encoded, or -1. */
    let encodedFrom = -1;
    let from = 0;
    let any = batch.anyPasses(places, from, variant);
    for (let watcher = row.first; watcher !== undefined; watcher = this.#upNext) {
      this.#upNext = watcher.after;
      if (watcher.variant !== variant || (live > 0 && watcher.next > live)) continue;
      const first = live > 0 ? 0 : firstWanted(batch, places, watcher.next);
      if (first !== from) any = batch.anyPasses(places, first, variant);
      from = first;
      if (!any) continue;
      const isOver = this.#isLate || this.#sentBytes > this.#limits.sentBytesMax;
      if (isOver && live === 0) return false;
      if (tooMany || isOver || !(live > 0 ? watcher.stream.sink.writable : this.#takesHistory(watcher.stream))) {
        this.#postpone(watcher, row, live);
        continue;
      }
      if (encodedFrom !== from) batch.encode(places, from, variant);
      encodedFrom = from;
      // A shared response counts each time, because writing it to the socket takes time that the clock shows only later.
      this.#sentBytes += bytesPerWatcher + batch.end - batch.start;
      this.eventsSent += batch.encoded;
      watcher.quiet = false;
      if (live === 0) watcher.next = batch.revision + 1;
      watcher.stream.sink.events(watcher, batch);
      if (live === 0 || batch.isRetainable) this.unread.sent(watcher.stream, batch);
      if (++this.#sends % this.#limits.sendsPerClockRead === 0) this.#isLate = this.#thread.busyMs() > this.#untilMs;
    }
    return true;
  }

  /**
   * A stream that one batch has filled still takes the rest of it while there is memory. Otherwise the same history
   * would be read again for each of its watchers.
   */
  #takesHistory(stream: WatchStream): boolean {
    if (!stream.sink.writable) return stream.batch === this.#batches && this.roomBytes > 0;
    stream.batch = this.#batches;
    return true;
  }
}

/** One bit for each variant among the watchers in the list. */
function variantsOf(row: WatcherList): number {
  let variants = 0;
  for (let watcher = row.first; watcher !== undefined; watcher = watcher.after) variants |= 1 << watcher.variant;
  return variants;
}

/** Position of the first of `places` whose event is at revision `next` or later. */
function firstWanted(batch: EventBatch, places: readonly number[], next: number): number {
  let [low, high] = [0, places.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (batch.mainOf(places[middle] as number) < next) low = middle + 1;
    else high = middle;
  }
  return low;
}
