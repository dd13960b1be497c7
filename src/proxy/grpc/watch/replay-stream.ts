/**
 * The upstream stream of one client, for its watchers that need older events than their feeds have.
 *
 * The stream is paused until the client has read the last response. So, as at a member, these watchers delay nobody
 * else and fetch their history once. Each watcher joins its feed as soon as the feed has its next revision.
 *
 * A member's response can reach 32 MiB. When memory is short, a replay keeps only the start of one and refetches the
 * rest. If the events are large, it refetches in fragments, and forwards the complete revisions of each fragment.
 */
import type { StreamWatch } from '../../../client/watch/stream.js';
import type { WatchResponse } from '../../../gen/api.js';
import { type ClientWatcher, createRequestOf } from './client-watcher.js';
import type { ClientWatches } from './client-watches.js';
import { type EventBatch, fragmentBytes, type UpstreamResponse } from './event-batch.js';
import { progressIntervalMs } from './progress-requests.js';
import { ResumingStream } from './resuming-stream.js';
import { UpstreamFilter } from './upstream-filter.js';

/** The upstream watch of one watcher. It ends with its stream. */
class ReplayWatch implements StreamWatch {
  readonly waitsForQuota = false;
  /** The member's revision when it confirmed the watch. Infinite until then. */
  createdRev = Number.POSITIVE_INFINITY;
  /** Whether a progress request preceded the watch on its stream. */
  followsProgressRequest = false;
  /** The number of upcoming events that the watcher has already received. */
  duplicatesToSkip = 0;
  /** The last revision of a fragment, which the next fragment may continue. */
  partialRevision: EventBatch | undefined;
  readonly #filter: UpstreamFilter | undefined;

  constructor(
    readonly watcher: ClientWatcher,
    readonly replay: Replay,
  ) {
    this.#filter = watcher.spec.glob && new UpstreamFilter(watcher.spec.glob);
  }

  get resumesAt() {
    return { key: this.watcher.spec.span.key, revision: this.watcher.client.outbox.resumesAt(this.watcher).next };
  }

  get hasCaughtUp(): boolean {
    return this.watcher.next > this.createdRev && this.watcher.client.outbox.blockingWatcher !== this.watcher;
  }

  request(watchId: number) {
    const { spec, client } = this.watcher;
    const { next, events } = client.outbox.resumesAt(this.watcher);
    this.duplicatesToSkip = events;
    this.followsProgressRequest = this.replay.stream.hasRequestedProgress;
    const { progressNotify } = spec;
    const fragment = spec.fragment || this.replay.wantsFragments || client.outbox.needsFragments(this.watcher);
    return { ...createRequestOf(spec), startRevision: next, progressNotify, fragment, watchId };
  }

  created({ header }: WatchResponse): void {
    this.createdRev = header?.revision ?? 0;
    this.watcher.markServed();
  }

  receive(response: UpstreamResponse): void {
    const passed = this.#filter === undefined ? response : this.#filter.apply(response);
    if (passed !== undefined) this.replay.onResponse(this, passed);
  }
}

export class Replay {
  readonly stream: ResumingStream<ReplayWatch>;
  readonly client: ClientWatches;
  wantsFragments = false;
  readonly #watches = new Map<ClientWatcher, ReplayWatch>();
  /** The watchers that have no upstream watch yet. */
  readonly #unsent = new Set<ClientWatcher>();
  /**
   * Whether the stream is paused until the client has read the last response. It is set only between responses. The
   * connection receives large responses one at a time, so pausing within one would block the other clients' replays.
   */
  #awaitsClientRead = false;
  /** The last time that the replay received a response, or was not waiting for one. */
  #activeMs = 0;
  /** When a watcher was last added, and when `tick` last checked whether the watchers have caught up. */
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
      progressed: (revision) => this.#onProgress(revision),
    });
  }

  get #nowMs(): number {
    return this.client.group.scheduler.deps.nowMs();
  }

  get upstreamWatches(): number {
    return this.#watches.size;
  }

  /** The confirmed watchers. While the stream is paused, all count, because a confirmation may be unread. */
  get watchersUsingQuota(): readonly ClientWatcher[] {
    const watches = [...this.#watches.values()].filter(
      ({ createdRev }) => this.#awaitsClientRead || Number.isFinite(createdRev),
    );
    return watches.map(({ watcher }) => watcher);
  }

  get isEmpty(): boolean {
    return this.#watches.size + this.#unsent.size === 0;
  }

  /** How long the client has been ready for more events while the replay is behind and receives nothing. */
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
    if (Number.isFinite(watch.createdRev)) this.client.group.replayEnded();
    this.stream.delete(watch);
  }

  /** Closes the stream until the client reads again. Returns false if it was already closed. */
  close(): boolean {
    const wasOpen = this.#watches.size > 0;
    if (this.watchersUsingQuota.length > 0) this.client.group.replayEnded();
    for (const watcher of this.#watches.keys()) this.#unsent.add(watcher);
    this.#watches.clear();
    this.stream.clear();
    return wasOpen;
  }

  /** Pauses or resumes the stream. `isDrained` means that the client has read everything buffered for it. */
  updateFlow(isDrained: boolean): void {
    if (isDrained) this.#awaitsClientRead = false;
    if (this.#awaitsClientRead) return this.stream.pause();
    if (isDrained) this.#createWatches();
    this.stream.resume();
  }

  #createWatches(): void {
    const { outbox, group } = this.client;
    for (const watcher of outbox.blockingWatcher === undefined ? this.#unsent : [outbox.blockingWatcher]) {
      if (!this.#unsent.has(watcher) || group.tryJoinFeed(watcher)) continue;
      const watch = new ReplayWatch(watcher, this);
      this.#unsent.delete(watcher);
      this.#watches.set(watcher, watch);
      this.stream.add(watch);
    }
  }

  onResponse(watch: ReplayWatch, { header, batch, fragment, filtered }: UpstreamResponse): void {
    const { watcher } = watch;
    const { outbox } = this.client;
    this.#activeMs = this.#nowMs;
    if (batch === undefined) {
      if (outbox.blockingWatcher !== watcher) watcher.skipTo((header?.revision ?? 0) + 1);
      if (filtered) this.client.skipped(watcher);
      else this.client.notifyProgress(watcher, header?.revision ?? 0);
    } else if ((outbox.blockingWatcher ?? watcher) === watcher) this.#forward(watch, batch, fragment);
    else {
      // Another watcher's message must be completed first, so these events cannot be queued. Fetch them again later.
      this.close();
    }
    if (watcher.state === 'replaying') this.client.group.tryJoinFeed(watcher);
    this.client.pump();
    this.client.group.scheduler.enforceBudget();
  }

  #forward(watch: ReplayWatch, batch: EventBatch, isFragment: boolean): void {
    const { outbox, group } = this.client;
    this.#awaitsClientRead = true;
    this.stream.pause();
    const unseen = watch.duplicatesToSkip === 0 ? batch : batch.split(watch.duplicatesToSkip)[1];
    watch.duplicatesToSkip -= batch.count - unseen.count;
    group.scheduler.deps.invalidateCachedReads(unseen.keys());
    const fresh = outbox.refill(unseen);
    if (fresh === undefined) this.client.interrupt('the events have changed while they were being sent');
    else if (fresh.count === 0) return;
    else if (watch.watcher.spec.fragment) outbox.add(watch.watcher, [fresh], isFragment);
    else if (isFragment || watch.partialRevision !== undefined) this.#forwardRevisions(watch, fresh, isFragment);
    else this.#forwardResponse(watch.watcher, fresh);
  }

  /** Forwards a response. If memory is short, keeps only the start of a large one, and refetches the rest. */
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
    const { partialRevision, watcher } = watch;
    // This revision spans more than two fragments. If we collected them, every client that resumes at one large
    // deletion would hold that revision at once. Fetch it as one response, because the connection receives those one at
    // a time.
    if (isFragment && partialRevision?.last === batch.last) return this.#reopen({ wantsFragments: false });
    watch.partialRevision = isFragment ? batch.since(batch.last).copy() : undefined;
    const parts = [partialRevision ?? [], isFragment ? batch.before(batch.last) : batch].flat();
    const complete = parts.filter(({ count }) => count > 0);
    if (complete.length > 0) this.client.outbox.add(watcher, complete, false);
    // The events have become small, and each fragment of small events would cost etcd seconds.
    if (isFragment && !batch.hasLargeEvents) this.#reopen({ wantsFragments: false });
  }

  /** Reopens the stream without waiting for the client to read, because a compaction could come first. */
  #reopen({ wantsFragments }: { readonly wantsFragments: boolean }): void {
    this.wantsFragments = wantsFragments;
    this.close();
    this.#createWatches();
  }

  /**
   * Advances the watchers that a progress response covers.
   *
   * etcd can confirm a watch before it responds to an earlier progress request:
   *
   * 1. We request progress, and etcd prepares the response "9".
   * 2. We create a watch from revision 5, and etcd confirms it at revision 9.
   * 3. The response arrives, before the watch's events 5 to 9.
   *
   * Applying the response to that watch would skip those events. So a watch that was created after a request trusts
   * only a revision above that of its confirmation.
   */
  #onProgress(revision: number): void {
    const confirmed = [...this.#watches.values()].filter(({ createdRev }) => Number.isFinite(createdRev));
    const covered = confirmed.filter(
      ({ followsProgressRequest, createdRev }) => !followsProgressRequest || revision > createdRev,
    );
    const { outbox, group } = this.client;
    this.#activeMs = this.#nowMs;
    for (const { watcher } of covered) if (outbox.blockingWatcher !== watcher) watcher.skipTo(revision + 1);
    group.progress.respondedOnReplay(this.client, revision);
    for (const watch of covered) this.#tryJoinFeed(watch);
    // On an idle cluster, every later response has the same revision, and would be ignored too. Start a new stream, on
    // which the watches precede any request.
    if (covered.length < confirmed.length) this.close();
    this.client.pump();
  }

  #tryJoinFeed(watch: ReplayWatch): void {
    const { watcher } = watch;
    const { group } = this.client;
    if (this.#watches.get(watcher) !== watch || group.tryJoinFeed(watcher)) return;
    if (watch.hasCaughtUp) group.prepareFeed(watcher);
  }

  tick(nowMs: number): void {
    this.stream.tick();
    if (!this.client.outbox.isDrained) this.#activeMs = nowMs;
    // Only a progress response shows that a quiet watcher has caught up. The polling backs off over time.
    else if (nowMs - this.#checkedMs >= Math.min((nowMs - this.#addedMs) / 4, progressIntervalMs)) {
      this.#checkedMs = nowMs;
      for (const watch of this.#watches.values()) this.#tryJoinFeed(watch);
      this.stream.requestProgress();
    }
    this.client.pump();
  }
}
