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
 * nothing and buffers nothing. It remembers the next revision that it needs, and resumes from the store when the stream
 * has drained. (etcd keeps the events of such a watcher in memory, as a "victim". The client sees the same events.) A
 * compaction does not cancel it while its client reads, see `lagging-stream.ts`.
 *
 * The header of a response has the revision up to which its watcher has been sent everything.
 *
 * No call here takes long. Sending is limited by time and by bytes, and matching patterns by cost. Synced watchers beyond
 * those limits fall behind. `catch-up-rounds.ts` reads history for them in slices.
 */

import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { Glob } from '../../base/keys/glob.js';
import { ThreadTime } from '../../base/tasks/thread-time.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import type { Int64 } from '../../wire/proto/int64.js';
import type { ChangeListener, History } from '../changes.js';
import { CatchUpRounds } from './catch-up-rounds.js';
import { EventCollector } from './event-collector.js';
import { EventSender, type UnreadMemory } from './event-sender.js';
import { defaultHubLimits, type HubLimits } from './hub-limits.js';
import { NewestKeys } from './newest-keys.js';
import { Ranges } from './ranges.js';
import { skipToNextChange } from './round-picker.js';
import { Watcher, type WatcherGroup, type WatchSink, WatchStream } from './watcher.js';

/** A larger response to synced watchers is shared by them instead of copied. */
const copiedLiveBytesMax = 1 << 20;
/** Estimated heap size per object. The size of a stream includes its RPC. */
const heapBytes = { stream: 2048, watcher: 256, group: 512 } as const;
const groupBytesOf = ({ key, end, glob }: WatcherGroup): number =>
  heapBytes.group + 2 * (key.length + (end?.length ?? 0)) + (glob?.sizeBytes ?? 0);

export type WatchSpec = {
  /** 0 lets the stream choose an id. */
  readonly id: Int64;
  readonly key: Bytes;
  /** Exclusive. Undefined means "every key from `key` on". For a single key, use `endOfKey(key)`. */
  readonly end: Bytes | undefined;
  readonly glob?: Glob | undefined;
  /** 0 means "from now on". */
  readonly startRevision: number;
  /** Bits of `variantBit`. */
  readonly variant: number;
  readonly progressNotify: boolean;
  readonly fragment: boolean;
};

export type WatchResult =
  { readonly ok: true; readonly watcher: Watcher } | { readonly ok: false; readonly error: 'watchIdDuplicate' };

export class WatchHub implements ChangeListener {
  /** Called when a drained stream leaves catch-up work to do. Streams drain after the turn has ended. */
  onBehind = (): void => {};
  /** The groups with a pattern whose synced watchers may have passed changes without being sent anything. */
  readonly skippedGroups = new Set<WatcherGroup>();
  /** Called after each turn until the listener has cleared `skippedGroups`. */
  onSkipped = (): void => this.skippedGroups.clear();
  streams = 0;
  watchers = 0;
  readonly rounds: CatchUpRounds;
  readonly history: History;
  readonly #newestKeys: NewestKeys;
  readonly #sender: EventSender;
  readonly #ranges = new Ranges();
  /** Events of the current transaction. */
  readonly #liveEvents: EventCollector;
  /**
   * Groups that must catch up after a multi-turn transaction: those that it changed, and those that gained a synced
   * watcher meanwhile. Undefined if no such transaction is open.
   */
  #deferredGroups: Set<WatcherGroup> | undefined;
  /** The newest revision that was sent to synced watchers. */
  #sentRevision: number;
  #groupBytes = 0;
  /** What matching patterns has cost in this turn. */
  #matchCost = 0;

  constructor(history: History, overrides: Partial<HubLimits> = {}, thread = new ThreadTime()) {
    const limits = { ...defaultHubLimits, ...overrides };
    this.history = history;
    this.#newestKeys = new NewestKeys(history);
    this.#sender = new EventSender(limits, thread, (watcher, list, liveRev) =>
      this.rounds.postpone(watcher, list, liveRev),
    );
    this.#liveEvents = new EventCollector(history, copiedLiveBytesMax);
    this.rounds = new CatchUpRounds({
      history,
      limits,
      ranges: this.#ranges,
      sender: this.#sender,
      synced: (watcher) => {
        this.#markSynced(watcher);
        if (watcher.group.glob !== undefined) this.skippedGroups.add(watcher.group);
      },
      compacted: (watcher, revision, reason) => this.#cancelCompacted(watcher, revision, reason),
    });
    this.#sentRevision = history.revision;
  }

  /** Responses of history shrink as this memory fills. */
  set unreadMemory(memory: UnreadMemory) {
    this.#sender.unread = memory;
  }

  /** Number of watchers that are not synced: etcd's `slow_watcher_total`. */
  get slowWatchers(): number {
    return this.rounds.lagging.size;
  }

  get memoryBytes(): number {
    return this.streams * heapBytes.stream + this.watchers * heapBytes.watcher + this.#groupBytes;
  }

  get eventsSent(): number {
    return this.#sender.eventsSent;
  }

  /** True while previously synced watchers are catching up. */
  get isLiveBehind(): boolean {
    return this.rounds.hasWork && !this.rounds.isReplaying;
  }

  open(sink: WatchSink): WatchStream {
    this.streams++;
    if (sink.usage !== undefined) sink.usage.watchBytes += heapBytes.stream;
    return new WatchStream(sink);
  }

  close(stream: WatchStream): void {
    for (const watcher of stream.watchers.values()) this.#end(watcher);
    stream.watchers.clear();
    this.streams--;
    if (stream.sink.usage !== undefined) stream.sink.usage.watchBytes -= heapBytes.stream;
  }

  watch(stream: WatchStream, spec: WatchSpec): WatchResult {
    let id = spec.id;
    if (id === 0) {
      while (stream.watchers.has(stream.nextId)) stream.nextId++;
      id = stream.nextId++;
    } else if (stream.watchers.has(id)) {
      return { ok: false, error: 'watchIdDuplicate' };
    }
    const { startRevision, variant, progressNotify, fragment } = spec;
    const group = this.#ranges.getOrCreateGroup(spec.key, spec.end, spec.glob);
    const watcher = new Watcher(stream, id, group, startRevision, variant, progressNotify, fragment);
    watcher.floorRev = this.history.compactedRevision;
    stream.watchers.set(id, watcher);
    if (group.watchers++ === 0) this.#groupBytes += groupBytesOf(group);
    this.#updateCounts(watcher, 1);
    const revision = this.history.revision;
    // Until a watch "from now" has had an event, Go's client resumes it at the revision of its creation.
    watcher.resumeRevision = startRevision || revision;
    watcher.resumesTooEarly = startRevision === 0 && this.#newestKeys.mayTouch(spec.key, spec.end);
    if (startRevision === 0 || startRevision > revision) {
      watcher.next = Math.max(startRevision, revision + 1);
      this.#markSynced(watcher);
    } else {
      watcher.isResuming = true;
      skipToNextChange(watcher, this.history);
      this.rounds.add(watcher);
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
    stream.drainCount++;
    for (let watcher = stream.parked.first; watcher !== undefined; watcher = stream.parked.first) {
      stream.parked.remove(watcher);
      this.rounds.add(watcher);
    }
    if (this.rounds.hasWork) this.onBehind();
  }

  /** True when the watcher has been sent everything up to the current revision, so it may be notified of progress. */
  isCurrent(watcher: Watcher): boolean {
    return watcher.state === 'synced' && this.history.revision >= watcher.startRevision;
  }

  /**
   * True when the stream has watchers and all of them are current. A watcher whose history was compacted does not count
   * here. In etcd, such a watcher stops the stream's progress notifications permanently.
   */
  areAllCurrent(stream: WatchStream): boolean {
    let active = 0;
    for (const watcher of stream.watchers.values()) {
      if (watcher.state === 'compacted') continue;
      if (!this.isCurrent(watcher)) return false;
      active++;
    }
    return active > 0;
  }

  /** True when some watchers lag, and none is resuming or starts in the future. In etcd they would be synced. */
  wouldBeSyncedInEtcd({ watchers }: WatchStream): boolean {
    const active = [...watchers.values()].filter(({ state }) => state !== 'compacted');
    return (
      active.some(({ state }) => state !== 'synced') &&
      active.every(({ isResuming, startRevision }) => !isResuming && startRevision <= this.history.revision)
    );
  }

  changed(main: number, _sub: number, tombstone: boolean, key: Bytes, value: Bytes): void {
    if (this.#ranges.size === 0) return;
    const hits = this.#ranges.match(key);
    let index = -1;
    for (let i = 0; i < hits; i++) {
      const group = this.#ranges.hits[i] as WatcherGroup;
      if (group.glob !== undefined && this.#skips(group, group.glob, key, main)) continue;
      if (group.lastRevision !== main) group.revisions++;
      group.lastRevision = main;
      if (group.synced.first === undefined) continue;
      if (this.#deferredGroups !== undefined) {
        this.#deferredGroups.add(group);
        continue;
      }
      if (index < 0) index = this.#liveEvents.batch.add(main, tombstone, key, value);
      this.#liveEvents.addToGroup(group, index);
    }
  }

  /** Whether the key is known not to match. Once the turn's budget is spent, the group's watchers catch up instead. */
  #skips(group: WatcherGroup, glob: Glob, key: Bytes, main: number): boolean {
    if (this.#matchCost > workSizes.readCost) {
      const { synced } = group;
      while (synced.first !== undefined) this.rounds.postpone(synced.first, synced, main);
      return false;
    }
    this.#matchCost += glob.costOf(key);
    if (glob.matches(key)) return false;
    this.skippedGroups.add(group);
    return true;
  }

  /**
   * Called when a transaction pauses until a later turn. Drops its collected events, because other events may be sent
   * meanwhile. Their watchers read them from the store after the commit.
   */
  suspended(): void {
    this.#deferredGroups ??= new Set();
    for (let i = 0; i < this.#liveEvents.count; i++)
      this.#deferredGroups.add(this.#liveEvents.groups[i] as WatcherGroup);
    this.#liveEvents.clear();
  }

  committed(main: number): void {
    this.#sentRevision = main;
    if (this.#deferredGroups !== undefined) return this.#deferToCatchUp(main);
    if (this.#liveEvents.count === 0) return;
    this.#sender.sendLive(this.#liveEvents, main);
    this.#liveEvents.clear();
  }

  #deferToCatchUp(main: number): void {
    this.suspended();
    const groups = this.#deferredGroups ?? [];
    this.#deferredGroups = undefined;
    for (const { synced } of groups) {
      for (let watcher = synced.first, after = watcher; watcher !== undefined; watcher = after) {
        after = watcher.after;
        if (watcher.next > main) continue;
        synced.remove(watcher);
        watcher.next = main;
        this.rounds.add(watcher);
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
        this.rounds.add(watcher);
      }
    }
    this.#sentRevision = this.history.revision;
  }

  endTurn(): void {
    this.#sender.liveSendMs = this.#matchCost = 0;
    if (this.skippedGroups.size > 0) this.onSkipped();
  }

  /** Reads one slice of history for the watchers that are behind. Returns true while there is more to do. */
  catchUp(): boolean {
    return this.rounds.step();
  }

  #markSynced(watcher: Watcher): void {
    watcher.state = 'synced';
    watcher.group.synced.add(watcher);
    this.#deferredGroups?.add(watcher.group);
  }

  #cancelCompacted(watcher: Watcher, compacted: number, reason?: string): void {
    this.#end(watcher);
    watcher.state = 'compacted';
    watcher.stream.sink.compacted(watcher, compacted, reason);
  }

  #updateCounts({ stream: { sink }, group }: Watcher, change: number): void {
    this.watchers += change;
    sink.count?.add(change);
    if (sink.usage === undefined) return;
    sink.usage.watchers += change;
    sink.usage.watchBytes += change * (heapBytes.watcher + groupBytesOf(group));
  }

  /** Removes the watcher from its list or queue, and removes its group if that is now empty. */
  #end(watcher: Watcher): void {
    if (watcher.state === 'compacted' || watcher.state === 'ended') return;
    this.#sender.skip(watcher);
    this.rounds.remove(watcher);
    watcher.list?.remove(watcher);
    watcher.state = 'ended';
    this.#updateCounts(watcher, -1);
    const { group } = watcher;
    group.watchers--;
    if (group.watchers > 0) return;
    this.#groupBytes -= groupBytesOf(group);
    this.#ranges.remove(group);
    if (group.glob !== undefined) this.skippedGroups.delete(group);
  }
}
