/**
 * Brings lagging watchers up to date. They wait in a queue, and catch up in rounds: a round reads the history once for
 * all watchers that need about the same revisions, in slices, and sends each of them many revisions in one response.
 */
import type { Usage } from '../../base/metrics/usage.js';
import type { History } from '../changes.js';
import type { EventBatch } from './event-batch.js';
import type { EventSender } from './event-sender.js';
import { HistoryScan, type ScanOptions } from './history-scan.js';
import type { HubLimits } from './hub-limits.js';
import { laggingStreams } from './lagging-stream.js';
import type { Ranges } from './ranges.js';
import { RoundPicker } from './round-picker.js';
import { type Watcher, type WatcherList, wantsPrevKvs } from './watcher.js';

const tooLargeReason = "the events of one revision do not fit in the member's memory limit";

export interface CatchUpDeps {
  readonly history: History;
  readonly limits: HubLimits;
  readonly ranges: Ranges;
  readonly sender: EventSender;
  /** Called when a watcher has caught up. */
  readonly synced: (watcher: Watcher) => void;
  /** Called to cancel a watcher, because the revisions before `revision` can no longer be sent. */
  readonly compacted: (watcher: Watcher, revision: number, reason?: string) => void;
}

export class CatchUpRounds {
  /** All watchers that are behind, catching or parked. */
  readonly lagging = new Set<Watcher>();
  /** Watchers that wait for a round, longest waiting first. */
  readonly #behind = new Set<Watcher>();
  /** Watchers of the current round. One that has left the round since is no longer in state `catching`. */
  #round: Watcher[] = [];
  #roundSlices = 0;
  readonly #picker = new RoundPicker();
  /** The client whose watcher started the current or last round. */
  servedClient: Usage | undefined;
  /** True if that round's watchers started at a past revision, false if they were synced and fell behind. */
  isReplaying = false;
  /** The history that the round reads. */
  readonly #scan: HistoryScan;
  readonly #history: History;
  readonly #limits: HubLimits;
  readonly #sender: EventSender;
  readonly #listener: Pick<CatchUpDeps, 'synced' | 'compacted'>;

  constructor({ history, limits, ranges, sender, ...listener }: CatchUpDeps) {
    this.#history = history;
    this.#limits = limits;
    this.#sender = sender;
    this.#listener = listener;
    this.#scan = new HistoryScan(history, ranges, limits);
    history.pins.watchersBelow = (revision) => laggingStreams(this.lagging, revision, history.pins.nowMs);
  }

  /** True when `step` has work to do. */
  get hasWork(): boolean {
    return this.#behind.size > 0 || this.#round.length > 0;
  }

  /** True if no round is in progress. Watchers become synced only when a round begins or ends. */
  get isBetweenRounds(): boolean {
    return this.#round.length === 0;
  }

  /** Queues a watcher that is in no list. */
  add(watcher: Watcher): void {
    this.lagging.add(watcher);
    this.#enqueue(watcher);
  }

  remove(watcher: Watcher): void {
    this.lagging.delete(watcher);
    this.#behind.delete(watcher);
  }

  /** Removes the watcher from `list` and queues or parks it. It reads the missed events from the store later. */
  postpone(watcher: Watcher, list: WatcherList, liveRev: number): void {
    list.remove(watcher);
    if (liveRev > 0) {
      watcher.next = Math.max(watcher.next, liveRev);
      this.lagging.add(watcher);
    }
    if (watcher.stream.sink.writable) this.#enqueue(watcher);
    else this.#park(watcher);
  }

  /** Reads one slice of history. Returns true while there is more to do. */
  step(): boolean {
    if (this.#round.length === 0) this.#beginRound();
    if (this.#round.length === 0) return this.hasWork;
    const scan = this.#scan;
    if (!scan.isReadyToSend) {
      if (!this.#isReadable(scan.cursor)) return this.#abandonRound();
      // A round that finds few events runs for a long time, so watchers just ahead of its cursor may join.
      if (++this.#roundSlices % this.#limits.slicesMax === 0) this.#addWatchers(scan.cursor + 1);
      scan.events.batch.floorRev = this.#round.reduce((least, { floorRev }) => Math.min(least, floorRev), Infinity);
      scan.step(this.#scanOptions());
      if (scan.isMidRevision && this.#isTooLarge(scan.events.batch)) return this.#cancelLargestGroup();
    }
    if (!scan.isReadyToSend || !this.#sender.sendSome(scan.events, scan.cursor - 1)) return true;
    scan.clearEvents();
    this.#sender.endBatch();
    this.#advanceRound();
    return this.hasWork;
  }

  /** Whether the changes of this revision can still be read, from the store or from a view. */
  #isReadable(revision: number): boolean {
    return revision >= this.#history.keptRevision || this.#history.pins.viewAt(revision) !== undefined;
  }

  #isCompacted({ next, floorRev }: Watcher): boolean {
    return next < floorRev || !this.#isReadable(next);
  }

  /** Returns the round's watchers to the queue, and drops what it has collected. */
  #abandonRound(): boolean {
    this.#scan.begin(this.#scan.cursor);
    for (const watcher of this.#round.splice(0)) {
      if (watcher.state !== 'catching') continue;
      watcher.group.catching.remove(watcher);
      this.#enqueue(watcher);
    }
    return this.hasWork;
  }

  /** True if the batch exceeds the memory limit. Small batches always pass, so a stalled client cannot block them. */
  #isTooLarge({ heldBytes }: EventBatch): boolean {
    const { responseBytesMax } = this.#limits;
    return heldBytes > responseBytesMax / 4 && heldBytes + this.#sender.unread.usedBytes / 2 > responseBytesMax;
  }

  /**
   * Handles a revision that does not fit in memory and must not be split. Cancels the watchers of the range with the
   * most event bytes as compacted, so their clients relist, and requeues the others.
   */
  #cancelLargestGroup(): boolean {
    const { cursor, events } = this.#scan;
    const sizes = events.indexes.slice(0, events.count).map((indexes) => events.batch.heldBytesOf(indexes));
    const largest = events.groups[sizes.indexOf(Math.max(...sizes))];
    // Serve watchers that start after this revision first, or a round would collect it for them again.
    this.#picker.skipPast(cursor);
    for (const watcher of this.#round) {
      if (watcher.state === 'catching' && watcher.group === largest && watcher.next <= cursor)
        this.#listener.compacted(watcher, cursor + 1, tooLargeReason);
    }
    return this.#abandonRound();
  }

  #scanOptions(): ScanOptions {
    const { bytesMax, collectedBytesMax, collectingSlicesMax, slicesMax } = this.#limits;
    const keepsOthersWaiting =
      (this.#roundSlices >= collectingSlicesMax && this.#behind.size > 0) ||
      (this.#roundSlices >= slicesMax && this.#isLiveWaiting());
    // The events are in memory twice: as they were collected, and encoded.
    const resumeBytesMax = Math.min(collectedBytesMax, this.#sender.unread.freeBytes / 2);
    // Only resuming watchers get large responses. Synced etcd clients get one revision at a time and may reject them.
    const eventBytesMax = this.#round[0]?.isResuming === true ? Math.max(bytesMax, resumeBytesMax) : bytesMax;
    return { eventBytesMax: keepsOthersWaiting ? 0 : eventBytesMax, wantsPrevKvs: this.#round.some(wantsPrevKvs) };
  }

  #isLiveWaiting(): boolean {
    for (const { isResuming } of this.#behind) if (!isResuming) return true;
    return false;
  }

  #beginRound(): void {
    const first = this.#picker.pick(this.#behind, this.#history.revision);
    if (first === undefined) return;
    this.servedClient = first.stream.sink.usage;
    this.isReplaying = first.isResuming;
    this.#roundSlices = 0;
    this.#join(first);
    this.#addWatchers(first.next, first);
    if (this.#round.length > 0) this.#scan.begin(Math.min(...this.#round.map((watcher) => watcher.next)));
  }

  /** Adds the waiting watchers that begin at `from` or a little later, and dequeues those with nothing to read. */
  #addWatchers(from: number, first = this.#round[0] as Watcher): void {
    const { watchersMax, spreadMax } = this.#limits;
    let slotsLeft = watchersMax - Math.max(1, this.#round.length);
    for (const watcher of this.#behind) {
      if (slotsLeft <= 0) break;
      // A round looks up previous values, and builds large responses, either for all of its watchers or for none.
      const isCompatible = wantsPrevKvs(watcher) === wantsPrevKvs(first) && watcher.isResuming === first.isResuming;
      const fits = isCompatible && watcher.next >= from && watcher.next <= from + spreadMax;
      if (!fits && watcher.next <= this.#history.revision && !this.#isCompacted(watcher)) continue;
      this.#join(watcher);
      slotsLeft--;
    }
  }

  /** Dequeues a watcher and adds it to the round, unless it is compacted, up to date, or its stream is full. */
  #join(watcher: Watcher): void {
    const { revision, compactedRevision } = this.#history;
    if (this.#isCompacted(watcher)) return this.#listener.compacted(watcher, compactedRevision);
    this.#behind.delete(watcher);
    if (watcher.next > revision) return this.#markSynced(watcher);
    if (!watcher.stream.sink.writable) return this.#park(watcher);
    watcher.state = 'catching';
    watcher.group.catching.add(watcher);
    this.#round.push(watcher);
  }

  #advanceRound(): void {
    const isCaughtUp = this.#scan.cursor > this.#history.revision;
    const isOver = isCaughtUp || this.#roundSlices >= this.#limits.slicesMax;
    this.#picker.onAdvance(this.#scan.cursor);
    const staying: Watcher[] = [];
    for (const watcher of this.#round) {
      if (watcher.state !== 'catching') continue;
      watcher.next = Math.max(watcher.next, this.#scan.cursor);
      if (!isOver) {
        staying.push(watcher);
        continue;
      }
      watcher.group.catching.remove(watcher);
      if (isCaughtUp) this.#markSynced(watcher);
      else this.#enqueue(watcher);
    }
    this.#round = staying;
  }

  #enqueue(watcher: Watcher): void {
    if (!this.hasWork) this.isReplaying = watcher.isResuming;
    watcher.state = 'behind';
    this.#behind.add(watcher);
  }

  #park(watcher: Watcher): void {
    watcher.state = 'parked';
    watcher.revisionsAtPark = watcher.group.revisions;
    if (watcher.stream.parked.first === undefined) watcher.stream.fullSinceMs = this.#history.pins.nowMs;
    watcher.stream.parked.add(watcher);
  }

  #markSynced(watcher: Watcher): void {
    watcher.isResuming = false;
    this.lagging.delete(watcher);
    this.#listener.synced(watcher);
  }
}
