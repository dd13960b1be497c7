/**
 * The upstream stream of one client, for its watchers that need older events than their feeds have.
 *
 * The stream is paused while the client has not taken the last response. So these watchers are served as at a member: they
 * delay nobody else, and fetch their history once. Each joins its feed as soon as that has its next revision.
 *
 * A member's response can have 32 MiB. When memory is short, a replay keeps only its beginning, and fetches the rest again.
 * If the events are large, it asks for fragments then, and passes on the complete revisions of each.
 */
import type { StreamWatch } from '../../../client/watch/stream.js';
import type { WatchResponse } from '../../../gen/api.js';
import { type ClientWatcher, createRequestOf } from './client-watcher.js';
import type { ClientWatches } from './client-watches.js';
import { type EventBatch, fragmentBytes, type UpstreamResponse } from './event-batch.js';
import { progressEveryMs } from './progress-requests.js';
import { ResumingStream } from './resuming-stream.js';

/** The upstream watch of one watcher. It ends with its stream. */
class ReplayWatch implements StreamWatch {
  readonly waitsForRoom = false;
  /** The member's revision when it confirmed the watch. Infinite until then. */
  createdAt = Number.POSITIVE_INFINITY;
  /** Whether a progress request preceded the watch on its stream. */
  isLate = false;
  /** The number of events that will arrive although the watcher has them. */
  repeated = 0;
  /** The last revision of a fragment, which the next fragment may continue. */
  unfinished: EventBatch | undefined;

  constructor(
    readonly watcher: ClientWatcher,
    readonly replay: Replay,
  ) {}

  get resumesAt() {
    return { key: this.watcher.spec.span.key, revision: this.watcher.client.outbox.resumesAt(this.watcher).next };
  }

  get hasCaughtUp(): boolean {
    return this.watcher.next > this.createdAt && this.watcher.client.outbox.awaited !== this.watcher;
  }

  request(watchId: number) {
    const { spec, client } = this.watcher;
    const { next, events } = client.outbox.resumesAt(this.watcher);
    this.repeated = events;
    this.isLate = this.replay.stream.hasRequestedProgress;
    const { progressNotify } = spec;
    const fragment = spec.fragment || this.replay.wantsFragments || client.outbox.needsFragments(this.watcher);
    return { ...createRequestOf(spec), startRevision: next, progressNotify, fragment, watchId };
  }

  created({ header }: WatchResponse): void {
    this.createdAt = header?.revision ?? 0;
    this.watcher.served();
  }

  receive(response: UpstreamResponse): void {
    this.replay.received(this, response);
  }
}

export class Replay {
  readonly stream: ResumingStream<ReplayWatch>;
  readonly client: ClientWatches;
  wantsFragments = false;
  readonly #watches = new Map<ClientWatcher, ReplayWatch>();
  /** The watchers that have no upstream watch yet. */
  readonly #unsent = new Set<ClientWatcher>();
  /** The stream is paused only between responses, because one that is arriving keeps the others on the connection waiting. */
  #isUnread = false;
  /** The last time that it received a response, or was not waiting for one. */
  #activeMs = 0;
  /** When a watcher was last added, and when it was last checked whether they have caught up. */
  #addedMs = 0;
  #checkedMs = 0;

  constructor(client: ClientWatches) {
    const { group } = client;
    this.client = client;
    this.stream = new ResumingStream(group.callers.replays, {
      nowMs: () => this.#nowMs,
      rejected: ({ watcher }, cause) => group.rejected(watcher, cause, true),
      lost: () => this.close(),
      leaderless: () => client.lostLeader(),
      progressed: (revision) => this.#progressed(revision),
    });
  }

  get #nowMs(): number {
    return this.client.group.scheduler.deps.nowMs();
  }

  get upstreamWatches(): number {
    return this.#watches.size;
  }

  /** The watchers that count against a quota. A confirmation may be unread while the stream is paused. */
  get running(): readonly ClientWatcher[] {
    const watches = [...this.#watches.values()].filter(({ createdAt }) => this.#isUnread || Number.isFinite(createdAt));
    return watches.map(({ watcher }) => watcher);
  }

  get isEmpty(): boolean {
    return this.#watches.size + this.#unsent.size === 0;
  }

  /** For how long its client has been ready for events that it cannot get. */
  get starvedMs(): number {
    const isBehind = this.#unsent.size > 0 || [...this.#watches.values()].some(({ hasCaughtUp }) => !hasCaughtUp);
    return isBehind && this.client.outbox.isDrained ? this.#nowMs - this.#activeMs : 0;
  }

  add(watcher: ClientWatcher): void {
    if (this.isEmpty) this.#activeMs = this.#nowMs;
    this.#unsent.add(watcher);
    this.#addedMs = this.#nowMs;
  }

  delete(watcher: ClientWatcher): void {
    const watch = this.#watches.get(watcher);
    this.#unsent.delete(watcher);
    this.#watches.delete(watcher);
    if (watch === undefined) return;
    if (Number.isFinite(watch.createdAt)) this.client.group.replayEnded();
    this.stream.delete(watch);
  }

  /** Closes the stream until its client reads. Returns false if it was closed. */
  close(): boolean {
    const wasOpen = this.#watches.size > 0;
    if (this.running.length > 0) this.client.group.replayEnded();
    for (const watcher of this.#watches.keys()) this.#unsent.add(watcher);
    this.#watches.clear();
    this.stream.clear();
    return wasOpen;
  }

  /** `isDrained` says that the client has taken all that was held for it. */
  pace(isDrained: boolean): void {
    if (isDrained) this.#isUnread = false;
    if (this.#isUnread) return this.stream.pause();
    if (isDrained) this.#createWatches();
    this.stream.resume();
  }

  #createWatches(): void {
    const { outbox, group } = this.client;
    for (const watcher of outbox.awaited === undefined ? this.#unsent : [outbox.awaited]) {
      if (!this.#unsent.has(watcher) || group.join(watcher)) continue;
      const watch = new ReplayWatch(watcher, this);
      this.#unsent.delete(watcher);
      this.#watches.set(watcher, watch);
      this.stream.add(watch);
    }
  }

  received(watch: ReplayWatch, { header, batch, fragment }: UpstreamResponse): void {
    const { watcher } = watch;
    const { outbox } = this.client;
    this.#activeMs = this.#nowMs;
    if (batch === undefined) {
      if (outbox.awaited !== watcher) watcher.skipTo((header?.revision ?? 0) + 1);
      this.client.notify(watcher, header?.revision ?? 0);
    } else if ((outbox.awaited ?? watcher) === watcher) this.#forward(watch, batch, fragment);
    else this.close();
    if (watcher.state === 'replaying') this.client.group.join(watcher);
    this.client.pump();
    this.client.group.scheduler.fitBudget();
  }

  #forward(watch: ReplayWatch, batch: EventBatch, isFragment: boolean): void {
    const { outbox, group } = this.client;
    this.#isUnread = true;
    this.stream.pause();
    const unseen = watch.repeated === 0 ? batch : batch.split(watch.repeated)[1];
    watch.repeated -= batch.count - unseen.count;
    group.scheduler.deps.changed(unseen.keys());
    const fresh = outbox.refill(unseen);
    if (fresh === undefined) this.client.interrupt('the events have changed while they were being sent');
    else if (fresh.count === 0) return;
    else if (watch.watcher.spec.fragment) outbox.add(watch.watcher, [fresh], isFragment);
    else if (isFragment || watch.unfinished !== undefined) this.#forwardRevisions(watch, fresh, isFragment);
    else this.#forwardResponse(watch.watcher, fresh);
  }

  /** If memory is short, it keeps only the beginning of a large response, and fetches the rest again. */
  #forwardResponse(watcher: ClientWatcher, batch: EventBatch): void {
    const { outbox, group } = this.client;
    const isTooLarge = group.scheduler.budget.isHalfFull && batch.bytes.length > 2 * fragmentBytes;
    const head = isTooLarge ? batch.revisionsWithin(fragmentBytes) : batch;
    if (head.count === batch.count) return outbox.add(watcher, [batch], false);
    outbox.add(watcher, [head.copy()], false);
    this.#reopen({ wantsFragments: batch.hasLargeEvents });
  }

  /** Passes on the revisions that a fragment completes, to a client that accepts no fragments. */
  #forwardRevisions(watch: ReplayWatch, batch: EventBatch, isFragment: boolean): void {
    const { unfinished, watcher } = watch;
    // A larger revision is fetched in one response, because the connection receives those one at a time.
    if (isFragment && unfinished?.last === batch.last) return this.#reopen({ wantsFragments: false });
    watch.unfinished = isFragment ? batch.since(batch.last).copy() : undefined;
    const parts = [unfinished ?? [], isFragment ? batch.before(batch.last) : batch].flat();
    const complete = parts.filter(({ count }) => count > 0);
    if (complete.length > 0) this.client.outbox.add(watcher, complete, false);
    if (isFragment && !batch.hasLargeEvents) this.#reopen({ wantsFragments: false });
  }

  /** Reopens the stream without waiting for the client to read, because a compaction could come first. */
  #reopen({ wantsFragments }: { readonly wantsFragments: boolean }): void {
    this.wantsFragments = wantsFragments;
    this.close();
    this.#createWatches();
  }

  /**
   * etcd can confirm a watch before it sends the response to an earlier request, which says nothing about that watch. Such
   * a response has at most the revision of the confirmation. On a new stream, no request is earlier.
   */
  #progressed(revision: number): void {
    const confirmed = [...this.#watches.values()].filter(({ createdAt }) => Number.isFinite(createdAt));
    const covered = confirmed.filter(({ isLate, createdAt }) => !isLate || revision > createdAt);
    const { outbox, group } = this.client;
    this.#activeMs = this.#nowMs;
    for (const { watcher } of covered) if (outbox.awaited !== watcher) watcher.skipTo(revision + 1);
    group.progress.respondedOnReplay(this.client, revision);
    for (const watch of covered) this.#advanced(watch);
    if (covered.length < confirmed.length) this.close();
    this.client.pump();
  }

  #advanced(watch: ReplayWatch): void {
    const { watcher } = watch;
    const { group } = this.client;
    if (this.#watches.get(watcher) !== watch || group.join(watcher)) return;
    if (watch.hasCaughtUp) group.prepareFeed(watcher);
  }

  tick(nowMs: number): void {
    this.stream.tick();
    if (!this.client.outbox.isDrained) this.#activeMs = nowMs;
    // Only a progress response shows that a quiet watcher has caught up. The checks get rarer, as with a backoff.
    else if (nowMs - this.#checkedMs >= Math.min((nowMs - this.#addedMs) / 4, progressEveryMs)) {
      this.#checkedMs = nowMs;
      for (const watch of this.#watches.values()) this.#advanced(watch);
      this.stream.requestProgress();
    }
    this.client.pump();
  }
}
