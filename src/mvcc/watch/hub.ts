/**
 * The watch hub sends each change of the store to all watchers of its key: in order, exactly once, and never with a
 * revision split between two responses.
 *
 *     create --(history wanted)--> behind --> catching --+
 *        |                           ^          |        v
 *        +----(from now on)----------|----------|----> synced
 *                                    |          v        |
 *                                    +------- parked <---+    its stream is full
 *                                    drained
 *
 * A synced watcher is sent a transaction's events when the transaction commits. A watcher whose stream is full is sent
 * nothing and buffers nothing. It remembers the next revision that it needs, and reads on from the store when the
 * stream has drained. (etcd keeps the events of such a watcher in memory, as a "victim". The client sees the same
 * events.) A compaction does not cancel it while its client reads, see `lagging-stream.ts`.
 *
 * The header of a response has the revision up to which its watcher has been sent everything.
 *
 * No call here takes long. History is read in slices, and sending is limited by time and by bytes. Synced watchers
 * beyond those limits fall behind. They catch up in slices, which send them many revisions in one response.
 */

import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { ThreadTime } from '../../base/thread-time.js';
import type { Usage } from '../../base/usage.js';
import type { Int64 } from '../../wire/proto/int64.js';
import type { ChangeListener, History } from '../changes.js';
import type { EventBatch } from './event-batch.js';
import { EventCollector } from './event-collector.js';
import { EventSender } from './event-sender.js';
import { HistoryScan, type Subscribers } from './history-scan.js';
import { type HubLimits, usualLimits } from './hub-limits.js';
import { laggingStreams } from './lagging-stream.js';
import { Ranges } from './ranges.js';
import { RoundChoice, skipQuietHistory } from './round-choice.js';
import { Watcher, type WatcherGroup, type WatcherList, type WatchSink, WatchStream, wantsPrevKvs } from './watcher.js';

const tooLargeReason = "the events of one revision do not fit in the member's memory limit";
/** A larger response to synced watchers is shared by them instead of copied. */
const copiedNewsBytesMax = 1 << 20;
/** Estimates of the memory that these take in the heap. A stream includes its call. */
const heapBytes = { stream: 2048, watcher: 256, group: 512 } as const;
const groupBytesOf = ({ key, end }: WatcherGroup): number => heapBytes.group + 2 * (key.length + (end?.length ?? 0));

export type WatchWanted = {
  /** 0 lets the stream choose an id. */
  readonly id: Int64;
  readonly key: Bytes;
  /** Exclusive. Undefined means "every key from `key` on". For a single key, use `endOfKey(key)`. */
  readonly end: Bytes | undefined;
  /** 0 means "from now on". */
  readonly startRevision: number;
  /** Bits of `variantBit`. */
  readonly variant: number;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
};

export type Watched =
  | { readonly ok: true; readonly watcher: Watcher }
  | { readonly ok: false; readonly error: 'watchIdDuplicate' };

export class WatchHub implements ChangeListener {
  /** Called when watchers can catch up because output was written, which happens after the end of a turn. */
  onBehind = (): void => {};
  readonly #history: History;
  readonly #limits: HubLimits;
  readonly #sender: EventSender;
  readonly #ranges = new Ranges();
  /** Events of the current transaction. */
  readonly #news: EventCollector;
  /** All watchers that are behind, catching or parked. */
  readonly #lagging = new Set<Watcher>();
  /** Watchers that wait for a round, longest waiting first. */
  readonly #behind = new Set<Watcher>();
  /** Watchers of the current round. One that has left the round since is no longer in state `catching`. */
  #round: Watcher[] = [];
  #roundSlices = 0;
  readonly #choice = new RoundChoice();
  /** The client for whom the current or last round began. */
  servedClient: Usage | undefined;
  /** Whether that round's watchers asked for history. Otherwise they were synced, and have fallen behind. */
  isReplaying = false;
  /** The history that the round reads. */
  readonly #scan: HistoryScan;
  /**
   * Undefined unless a transaction takes several turns. Then it holds the groups that the transaction has changed, and
   * those that got a synced watcher since it began.
   */
  #suspended: Set<WatcherGroup> | undefined;
  /** The newest revision that was sent to synced watchers. */
  #sentRevision: number;
  #streams = 0;
  #watchers = 0;
  #groupBytes = 0;

  constructor(history: History, limits: Partial<HubLimits> = {}, thread = new ThreadTime()) {
    this.#history = history;
    this.#limits = { ...usualLimits, ...limits };
    this.#sender = new EventSender(this.#limits, thread, (watcher, row, live) => this.#postpone(watcher, row, live));
    this.#news = new EventCollector(history, copiedNewsBytesMax);
    this.#scan = new HistoryScan(history, this.#ranges, this.#limits);
    this.#sentRevision = history.revision;
    history.pins.watchersBelow = (revision) => laggingStreams(this.#lagging, revision, history.pins.nowMs);
  }

  get streams(): number {
    return this.#streams;
  }

  get watchers(): number {
    return this.#watchers;
  }

  /** Number of watchers that are not synced: etcd's `slow_watcher_total`. */
  get slowWatchers(): number {
    return this.#lagging.size;
  }

  get memoryBytes(): number {
    return this.#streams * heapBytes.stream + this.#watchers * heapBytes.watcher + this.#groupBytes;
  }

  get eventsSent(): number {
    return this.#sender.eventsSent;
  }

  /** True when `catchUp` has work to do. */
  get isBehind(): boolean {
    return this.#behind.size > 0 || this.#round.length > 0;
  }

  /** Watchers become synced only when a round begins or ends. */
  get isBetweenRounds(): boolean {
    return this.#round.length === 0;
  }

  /** True while watchers that were synced catch up. */
  get isLiveBehind(): boolean {
    return this.isBehind && !this.isReplaying;
  }

  open(sink: WatchSink): WatchStream {
    this.#streams++;
    if (sink.usage !== undefined) sink.usage.watchBytes += heapBytes.stream;
    return new WatchStream(sink);
  }

  close(stream: WatchStream): void {
    for (const watcher of stream.watchers.values()) this.#end(watcher);
    stream.watchers.clear();
    this.#sender.unread.forget(stream);
    this.#streams--;
    if (stream.sink.usage !== undefined) stream.sink.usage.watchBytes -= heapBytes.stream;
  }

  watch(stream: WatchStream, wanted: WatchWanted): Watched {
    let id = wanted.id;
    if (id === 0) {
      while (stream.watchers.has(stream.nextId)) stream.nextId++;
      id = stream.nextId++;
    } else if (stream.watchers.has(id)) {
      return { ok: false, error: 'watchIdDuplicate' };
    }
    const { startRevision, variant, progressNotify, fragment } = wanted;
    const group = this.#ranges.groupOf(wanted.key, wanted.end);
    const watcher = new Watcher(stream, id, group, startRevision, variant, progressNotify, fragment);
    watcher.oldest = this.#history.compactedRevision;
    stream.watchers.set(id, watcher);
    if (group.watchers++ === 0) this.#groupBytes += groupBytesOf(group);
    this.#count(watcher, 1);
    const revision = this.#history.revision;
    if (startRevision === 0 || startRevision > revision) {
      watcher.next = Math.max(startRevision, revision + 1);
      this.#markSynced(watcher);
    } else {
      watcher.isResuming = true;
      skipQuietHistory(watcher, this.#history);
      this.#lagging.add(watcher);
      this.#queue(watcher);
    }
    return { ok: true, watcher };
  }

  /** Returns false when the stream has no watcher with that id. */
  cancel(stream: WatchStream, id: Int64): boolean {
    const watcher = stream.watchers.get(id);
    if (watcher === undefined) return false;
    this.#end(watcher);
    stream.watchers.delete(id);
    return true;
  }

  /** Called when the stream accepts data again. The watchers that waited for it catch up. */
  drained(stream: WatchStream): void {
    stream.drains++;
    this.#sender.unread.forget(stream);
    for (let watcher = stream.parked.first; watcher !== undefined; watcher = stream.parked.first) {
      stream.parked.remove(watcher);
      this.#queue(watcher);
    }
    if (this.isBehind) this.onBehind();
  }

  /**
   * True when a progress notification for this watcher would be correct, because it has been sent everything up to the
   * current revision.
   */
  isCurrent(watcher: Watcher): boolean {
    return watcher.state === 'synced' && this.#history.revision >= watcher.startRevision;
  }

  /**
   * True when the stream has watchers and all of them are current. A watcher whose history was compacted does not count
   * here. In etcd, such a watcher stops the stream's progress notifications for good.
   */
  areAllCurrent(stream: WatchStream): boolean {
    let living = 0;
    for (const watcher of stream.watchers.values()) {
      if (watcher.state === 'compacted') continue;
      if (!this.isCurrent(watcher)) return false;
      living++;
    }
    return living > 0;
  }

  /** True when watchers of the stream have fallen behind, and none began at a past or future revision. etcd's would be current. */
  hasOnlyFallenBehind({ watchers }: WatchStream): boolean {
    const living = [...watchers.values()].filter(({ state }) => state !== 'compacted');
    return (
      living.some(({ state }) => state !== 'synced') &&
      living.every(({ isResuming, startRevision }) => !isResuming && startRevision <= this.#history.revision)
    );
  }

  changed(main: number, _sub: number, tombstone: boolean, key: Bytes, value: Bytes): void {
    if (this.#ranges.size === 0) return;
    const hits = this.#ranges.match(key);
    let place = -1;
    for (let i = 0; i < hits; i++) {
      const group = this.#ranges.hits[i] as WatcherGroup;
      if (group.lastRevision !== main) group.revisions++;
      group.lastRevision = main;
      if (group.synced.first === undefined) continue;
      if (this.#suspended !== undefined) {
        this.#suspended.add(group);
        continue;
      }
      if (place < 0) place = this.#news.batch.add(main, tombstone, key, value);
      this.#news.touch(group, place);
    }
  }

  /**
   * Other events may be sent before this transaction ends. So its collected events are dropped, and their watchers read
   * them from the store once it has ended.
   */
  suspended(): void {
    this.#suspended ??= new Set();
    for (let i = 0; i < this.#news.count; i++) this.#suspended.add(this.#news.groups[i] as WatcherGroup);
    this.#news.clear();
  }

  committed(main: number): void {
    this.#sentRevision = main;
    if (this.#suspended !== undefined) return this.#leaveBehind(main);
    if (this.#news.count === 0) return;
    this.#sender.sendNews(this.#news, main);
    this.#news.clear();
  }

  #leaveBehind(main: number): void {
    this.suspended();
    const groups = this.#suspended ?? [];
    this.#suspended = undefined;
    for (const { synced } of groups) {
      for (let watcher = synced.first, after = watcher; watcher !== undefined; watcher = after) {
        after = watcher.after;
        if (watcher.next > main) continue;
        synced.remove(watcher);
        watcher.next = main;
        this.#lagging.add(watcher);
        this.#queue(watcher);
      }
    }
  }

  /**
   * Called after a snapshot has replaced the store's content. Synced watchers read the changes since their last
   * transaction from the new content. They miss nothing, because they had been sent everything up to that transaction.
   */
  restored(): void {
    check(!this.#sender.isSending, 'no snapshot replaces the store while events are sent');
    for (const group of this.#ranges.all()) {
      for (let watcher = group.synced.first; watcher !== undefined; watcher = group.synced.first) {
        group.synced.remove(watcher);
        watcher.next = Math.max(watcher.next, this.#sentRevision + 1);
        this.#lagging.add(watcher);
        this.#queue(watcher);
      }
    }
    this.#sentRevision = this.#history.revision;
  }

  endTurn(): void {
    this.#sender.newsMs = 0;
  }

  /** Reads one slice of history for the watchers that are behind. Returns true while there is more to do. */
  catchUp(): boolean {
    if (this.#round.length === 0) this.#beginRound();
    if (this.#round.length === 0) return this.isBehind;
    const scan = this.#scan;
    if (!scan.isWhole) {
      if (!this.#isKept(scan.cursor)) return this.#abandonRound();
      // A round that collects few events goes on for long, so others on its way join it.
      if (++this.#roundSlices % this.#limits.slicesMax === 0) this.#recruit(scan.cursor + 1);
      scan.events.batch.oldest = this.#round.reduce((least, { oldest }) => Math.min(least, oldest), Infinity);
      scan.step(this.#subscribers());
      if (scan.isInRevision && this.#isTooLarge(scan.events.batch)) return this.#dropLargest();
    }
    if (!scan.isWhole || !this.#sender.sendSome(scan.events, scan.cursor - 1)) return true;
    scan.sent();
    this.#sender.endBatch();
    this.#settleRound();
    return this.isBehind;
  }

  /** Whether the changes of this revision can still be read, from the store or from a view. */
  #isKept(revision: number): boolean {
    return revision >= this.#history.keptRevision || this.#history.pins.viewAt(revision) !== undefined;
  }

  #isCompacted({ next, oldest }: Watcher): boolean {
    return next < oldest || !this.#isKept(next);
  }

  /** Returns the round's watchers to the queue, and drops what it has collected. */
  #abandonRound(): boolean {
    this.#scan.begin(this.#scan.cursor);
    for (const watcher of this.#round.splice(0)) {
      if (watcher.state !== 'catching') continue;
      watcher.group.catching.remove(watcher);
      this.#queue(watcher);
    }
    return this.isBehind;
  }

  /** Clients that do not read can keep others only from revisions that are unusually large. */
  #isTooLarge({ heldBytes }: EventBatch): boolean {
    const { responseBytes } = this.#limits;
    return heldBytes > responseBytes / 4 && heldBytes + this.#sender.unread.bytes / 2 > responseBytes;
  }

  /**
   * The revision at the cursor does not fit in memory, and must not be split. The watchers of the range with the most
   * events lose it, which clients handle by reading the keys again. The other watchers get another round.
   */
  #dropLargest(): boolean {
    const { cursor, events } = this.#scan;
    const sizes = events.places.slice(0, events.count).map((places) => events.batch.heldBytesOf(places));
    const largest = events.groups[sizes.indexOf(Math.max(...sizes))];
    // Those that begin after this revision go first, or a round would collect it for them again.
    this.#choice.skipPast(cursor);
    for (const watcher of this.#round) {
      if (watcher.state === 'catching' && watcher.group === largest && watcher.next <= cursor)
        this.#drop(watcher, cursor + 1, tooLargeReason);
    }
    return this.#abandonRound();
  }

  #subscribers(): Subscribers {
    const { bytesMax, collectedBytesMax, collectingSlicesMax } = this.#limits;
    const keepsOthersWaiting = this.#roundSlices >= collectingSlicesMax && this.#behind.size > 0;
    // The events are in memory twice: as they were collected, and encoded.
    const wholeBytes = Math.min(collectedBytesMax, this.#sender.roomBytes / 2);
    // etcd sends an up-to-date watcher each revision alone, so its client may not accept a large response.
    const eventBytesMax = this.#round[0]?.isResuming === true ? Math.max(bytesMax, wholeBytes) : bytesMax;
    return { eventBytesMax: keepsOthersWaiting ? 0 : eventBytesMax, wantsPrevKvs: this.#round.some(wantsPrevKvs) };
  }

  #beginRound(): void {
    const first = this.#choice.first(this.#behind, this.#history.revision);
    if (first === undefined) return;
    this.servedClient = first.stream.sink.usage;
    this.isReplaying = first.isResuming;
    this.#roundSlices = 0;
    this.#join(first);
    this.#recruit(first.next, first);
    if (this.#round.length > 0) this.#scan.begin(Math.min(...this.#round.map((watcher) => watcher.next)));
  }

  /** Adds the waiting watchers that begin at `from` or a little later, and settles those with nothing to read. */
  #recruit(from: number, first = this.#round[0] as Watcher): void {
    const { watchersMax, spreadMax } = this.#limits;
    let left = watchersMax - Math.max(1, this.#round.length);
    for (const watcher of this.#behind) {
      if (left <= 0) break;
      // A round looks up previous values, and builds large responses, either for all of its watchers or for none.
      const isAlike = wantsPrevKvs(watcher) === wantsPrevKvs(first) && watcher.isResuming === first.isResuming;
      const fits = isAlike && watcher.next >= from && watcher.next <= from + spreadMax;
      if (!fits && watcher.next <= this.#history.revision && !this.#isCompacted(watcher)) continue;
      this.#join(watcher);
      left--;
    }
  }

  /** Takes a watcher out of the queue, and into the round if it has something to read and can be sent it. */
  #join(watcher: Watcher): void {
    const { revision, compactedRevision } = this.#history;
    if (this.#isCompacted(watcher)) return this.#drop(watcher, compactedRevision);
    this.#behind.delete(watcher);
    if (watcher.next > revision) return this.#synced(watcher);
    if (!watcher.stream.sink.writable) return this.#park(watcher);
    watcher.state = 'catching';
    watcher.group.catching.add(watcher);
    this.#round.push(watcher);
  }

  #settleRound(): void {
    const isRead = this.#scan.cursor > this.#history.revision;
    const isOver = isRead || this.#roundSlices >= this.#limits.slicesMax;
    this.#choice.advanced(this.#scan.cursor);
    const staying: Watcher[] = [];
    for (const watcher of this.#round) {
      if (watcher.state !== 'catching') continue;
      watcher.next = Math.max(watcher.next, this.#scan.cursor);
      if (!isOver) {
        staying.push(watcher);
        continue;
      }
      watcher.group.catching.remove(watcher);
      if (isRead) this.#synced(watcher);
      else this.#queue(watcher);
    }
    this.#round = staying;
  }

  /** Removes the watcher from the list, so that it reads the events later. */
  #postpone(watcher: Watcher, row: WatcherList, live: number): void {
    row.remove(watcher);
    if (live > 0) {
      watcher.next = Math.max(watcher.next, live);
      this.#lagging.add(watcher);
    }
    if (watcher.stream.sink.writable) this.#queue(watcher);
    else this.#park(watcher);
  }

  #queue(watcher: Watcher): void {
    if (!this.isBehind) this.isReplaying = watcher.isResuming;
    watcher.state = 'behind';
    this.#behind.add(watcher);
  }

  #park(watcher: Watcher): void {
    watcher.state = 'parked';
    watcher.parkedAt = watcher.group.revisions;
    if (watcher.stream.parked.first === undefined) watcher.stream.fullSinceMs = this.#history.pins.nowMs;
    watcher.stream.parked.add(watcher);
  }

  #synced(watcher: Watcher): void {
    watcher.isResuming = false;
    this.#lagging.delete(watcher);
    this.#markSynced(watcher);
  }

  #markSynced(watcher: Watcher): void {
    watcher.state = 'synced';
    watcher.group.synced.add(watcher);
    this.#suspended?.add(watcher.group);
  }

  #drop(watcher: Watcher, compacted: number, reason?: string): void {
    this.#end(watcher);
    watcher.state = 'compacted';
    watcher.stream.sink.compacted(watcher, compacted, reason);
  }

  #count({ stream: { sink }, group }: Watcher, change: number): void {
    this.#watchers += change;
    sink.count?.add(change);
    if (sink.usage === undefined) return;
    sink.usage.watchers += change;
    sink.usage.watchBytes += change * (heapBytes.watcher + groupBytesOf(group));
  }

  /** Removes the watcher from wherever it is. */
  #end(watcher: Watcher): void {
    if (watcher.state === 'compacted' || watcher.state === 'ended') return;
    this.#sender.skip(watcher);
    this.#lagging.delete(watcher);
    watcher.list?.remove(watcher);
    this.#behind.delete(watcher);
    watcher.state = 'ended';
    this.#count(watcher, -1);
    const { group } = watcher;
    group.watchers--;
    if (group.watchers > 0) return;
    this.#groupBytes -= groupBytesOf(group);
    this.#ranges.remove(group);
  }
}
