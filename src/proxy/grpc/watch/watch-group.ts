/**
 * The watches of all clients with the same token. It decides which upstream watch serves each.
 *
 * The contract: whatever other clients do, a watcher gets what it would get at a member. That means the same events
 * just as promptly, accurate and regular progress, and no compaction error that a direct watch would not get. The
 * exception is a stalled client whose events are discarded for lack of memory: a compaction can remove them before it
 * fetches them again.
 *
 * So clients share only what none of them can block: feeds of current events, on one stream that is never paused. A
 * watcher joins the feed for its selector once the feed has its next revision. Until then, its client's `Replay` serves
 * it.
 *
 *     feed, from 900           [900 . . . . . 1000]--------->   most clients
 *     replay, from 12     12 . . . 700 ------>                  one client, at its own pace
 *
 * Clients with different tokens never share a feed, because the cluster authorizes each by its own token.
 *
 * Upstream reconnects are hidden from clients, unless they must act: if their token is no longer valid, or if the
 * cluster has been restored. Then their streams end, as they would at a member.
 */
import type { Caller } from '../../../client/caller.js';
import type { EtcdError } from '../../../client/errors.js';
import { WatchCompactedError } from '../../../client/watch/compacted.js';
import type { ResponseHeader } from '../../../gen/api.js';
import { statusText } from '../../../wire/errors.js';
import { requiresLogin } from '../identity.js';
import type { TokenState } from '../per-token-pool.js';
import { WatchAdmission } from './admission.js';
import { type ClientWatcher, selectorKeyOf, type WatchSelector } from './client-watcher.js';
import type { ClientWatches } from './client-watches.js';
import { Feed } from './feed.js';
import { ProgressRequests } from './progress-requests.js';
import { ResumingStream } from './resuming-stream.js';
import type { Scheduler } from './scheduler.js';

/** How long a closed watch may still use quota, because a request on another connection can overtake the cancel. */
const quotaLagMsMax = 250;
/** How long a watcher waits for other tokens' watches to free quota. They may belong to another user. */
const quotaWaitMsMax = 5_000;

export class WatchGroup implements TokenState {
  readonly admission: WatchAdmission;
  readonly progress: ProgressRequests;
  readonly clients = new Set<ClientWatches>();
  /** Keyed by `selectorKeyOf` their selector. */
  readonly feeds = new Map<string, Feed>();
  /** The watchers that wait for quota, longest first. */
  readonly waiting = new Set<ClientWatcher>();
  /** The latest response header from the cluster. */
  header: ResponseHeader | undefined;
  /** When a replay of this token last ended. */
  #quotaFreedMs = Number.NEGATIVE_INFINITY;
  readonly #stream: ResumingStream<Feed>;

  constructor(
    readonly callers: { readonly shared: Caller; readonly replays: Caller },
    readonly scheduler: Scheduler,
  ) {
    const { nowMs } = scheduler.deps;
    this.admission = new WatchAdmission(callers.shared);
    this.progress = new ProgressRequests(() => this.#stream.requestProgress(), nowMs);
    this.#stream = new ResumingStream(callers.shared, {
      nowMs,
      rejected: (feed, cause) => this.#feedRejected(feed, cause),
      lost: () => this.#onStreamLost(),
      leaderless: () => {
        for (const client of this.clients) client.lostLeader();
      },
      progressed: (revision) => {
        for (const feed of this.feeds.values()) feed.progressed(revision);
        this.progress.responded(revision);
      },
    });
  }

  get isUnused(): boolean {
    return this.feeds.size === 0 && this.clients.size === 0;
  }

  // Watchers

  /** Assigns the watcher to a feed or to its client's replay. Returns true if that needs another upstream watch. */
  assignUpstream(watcher: ClientWatcher): boolean {
    if (this.tryJoinFeed(watcher)) return false;
    const feed = this.feedOf(watcher.spec);
    const needsHistory =
      watcher.next <= (this.header?.revision ?? 0) || watcher.client.outbox.blockingWatcher === watcher;
    // A feed that has started, and that the watcher could not join, lacks its next revision.
    if (needsHistory || feed?.hasStarted) {
      this.replay(watcher);
      return watcher.client.outbox.isDrained;
    }
    this.detach(watcher, 'live');
    this.#attach(watcher, feed ?? this.#openFeed(watcher.spec));
    return feed === undefined;
  }

  /** Moves the watcher to its feed, if the feed has the watcher's next revision. Returns true if it moved. */
  tryJoinFeed(watcher: ClientWatcher): boolean {
    const { client, state } = watcher;
    const feed = this.feedOf(watcher.spec);
    if (!feed?.hasStarted || watcher.next < feed.from) return false;
    // Only a replay can complete a partly sent response.
    if (client.outbox.blockingWatcher === watcher) return false;
    watcher.isResuming = watcher.next <= feed.lastCached;
    this.detach(watcher, 'live');
    this.#attach(watcher, feed);
    watcher.markServed();
    if (watcher.isResuming) client.fellBehind(watcher);
    if (state === 'replaying' && watcher.spec.glob !== undefined) client.skipped(watcher);
    client.pump();
    if (state === 'replaying') this.#retryWaiting();
    return true;
  }

  replay(watcher: ClientWatcher): void {
    this.detach(watcher, 'replaying');
    watcher.client.startReplay(watcher);
  }

  /** Makes sure that the watcher has a feed to join. Called when its replay has caught up. */
  prepareFeed(watcher: ClientWatcher): void {
    if (watcher.feed === undefined) this.#attach(watcher, this.feedOf(watcher.spec) ?? this.#openFeed(watcher.spec));
  }

  #attach(watcher: ClientWatcher, feed: Feed): void {
    watcher.feed = feed;
    feed.watchers.add(watcher);
    this.scheduler.idleFeeds.delete(feed);
  }

  /** Detaches the watcher from its feed or replay. It keeps its position. */
  detach(watcher: ClientWatcher, state: ClientWatcher['state']): void {
    const { feed, client } = watcher;
    watcher.skipTo(watcher.next);
    watcher.state = state;
    watcher.feed = undefined;
    client.replay?.delete(watcher);
    this.waiting.delete(watcher);
    if (feed?.watchers.delete(watcher) && feed.watchers.size === 0)
      this.scheduler.idleFeeds.set(feed, this.scheduler.deps.nowMs());
  }

  // Feeds

  feedOf(selector: WatchSelector): Feed | undefined {
    return this.feeds.get(selectorKeyOf(selector));
  }

  /** Calls `callback` once the feed for this selector has started, or has been rejected. */
  afterStart(selector: WatchSelector, callback: () => void): void {
    const feed = this.feedOf(selector) ?? this.#openFeed(selector);
    if (feed.hasStarted) callback();
    else feed.awaitingStart.push(callback);
  }

  #openFeed(selector: WatchSelector): Feed {
    const feed = new Feed(this, selector);
    this.feeds.set(selectorKeyOf(selector), feed);
    this.#stream.add(feed);
    return feed;
  }

  /** `first` is the first revision that the feed has. */
  onFeedStarted(feed: Feed, first: number): void {
    const missed = [...feed.watchers].filter(({ next }) => next < first);
    // A watcher from revision 10 may have been attached to a feed that turns out to start at 13. A live watcher takes
    // its position from its feed, so it would skip 10 to 12. Mark it as behind before `feed.next` is set.
    for (const watcher of missed) if (watcher.state === 'live') watcher.state = 'behind';
    feed.from = feed.next = first;
    if (feed.watchers.size === 0) this.scheduler.idleFeeds.set(feed, this.scheduler.deps.nowMs());
    for (const watcher of [...feed.watchers]) {
      if (watcher.state === 'live') watcher.markServed();
      else if (watcher.state === 'behind') watcher.client.fellBehind(watcher);
      else if (watcher.state === 'replaying' && !this.tryJoinFeed(watcher))
        watcher.client.replay?.stream.requestProgress();
    }
    for (const callback of feed.awaitingStart.splice(0)) callback();
    this.scheduler.deliver();
  }

  /** The feed's watchers must already be detached. */
  closeFeed(feed: Feed): void {
    this.feeds.delete(selectorKeyOf(feed.selector));
    this.scheduler.idleFeeds.delete(feed);
    this.#stream.delete(feed);
    feed.lost();
    for (const callback of feed.awaitingStart.splice(0)) callback();
  }

  // Failures

  #onStreamLost(): void {
    this.scheduler.deliver();
    for (const feed of this.feeds.values()) {
      if (this.scheduler.idleFeeds.has(feed)) this.closeFeed(feed);
      else feed.lost();
    }
  }

  /**
   * Handles a restore of the cluster from a backup, after which the same revisions may hold other events.
   *
   * A watcher that was served, or that started "from now", has a position in the old history, so its client's stream
   * ends. The other watchers have received nothing yet, and start again.
   */
  restored(): void {
    this.header = undefined;
    this.#stream.clear();
    for (const client of this.clients) {
      client.replay?.close();
      if ([...client.watchers.values()].some(({ wasServed, spec }) => wasServed || spec.startRevision === 0))
        client.interrupt('the cluster has been restored from a backup');
    }
    for (const feed of [...this.feeds.values()]) {
      if (!feed.hasStarted) this.#stream.add(feed);
      else for (const watcher of this.#takeWatchers(feed)) this.assignUpstream(watcher);
    }
  }

  /** Closes the feed, and returns its detached watchers. Watchers that are replaying stay in their replays. */
  #takeWatchers(feed: Feed): readonly ClientWatcher[] {
    const detached = [...feed.watchers].filter(({ state }) => state !== 'replaying');
    for (const watcher of detached) this.detach(watcher, 'waiting');
    for (const watcher of feed.watchers) watcher.feed = undefined;
    this.closeFeed(feed);
    return detached;
  }

  #feedRejected(feed: Feed, cause: EtcdError): void {
    const isNew = !feed.isConfirmed;
    const isOverQuota = cause.is('quotaExceeded');
    this.scheduler.idleFeeds.delete(feed);
    if (isOverQuota) this.scheduler.closeIdleFeeds();
    const live = new Set([...feed.watchers].filter(({ state }) => state === 'live'));
    const joining = [...feed.watchers].filter(({ state }) => state === 'replaying');
    const detached = this.#takeWatchers(feed);
    // Replays that have caught up may fill the quota themselves, and then their feed could never start. If the feed
    // would serve more than one watcher, close those replays to make space for it.
    const name = selectorKeyOf(feed.selector);
    const isShared = () =>
      [...this.waiting, ...this.#replaying()].filter(({ spec }) => selectorKeyOf(spec) === name).length > 1;
    const mayBeBlockedByReplays = isOverQuota && joining.length > 0;
    if (mayBeBlockedByReplays && isShared())
      for (const watcher of joining) if (watcher.state === 'replaying') this.#waitForQuota(watcher);
    for (const watcher of detached) {
      if (watcher.state !== 'waiting') continue;
      // The rejection is about the feed's revision, and the member may accept a watcher's own. That is so for one that
      // is behind, and for one at the compacted revision, because a feed resumes one revision early.
      const survivesCompaction = cause instanceof WatchCompactedError && watcher.next >= cause.revision;
      if (live.has(watcher) && !survivesCompaction) this.rejected(watcher, cause, isNew);
      else this.assignUpstream(watcher);
    }
  }

  /** Called when the member rejects the watcher's upstream watch. `isNew` means that it was rejected at creation. */
  rejected(watcher: ClientWatcher, cause: EtcdError, isNew: boolean): void {
    const { client } = watcher;
    if (cause.is('quotaExceeded') && this.#prepareQuotaRetry(watcher)) this.#waitForQuota(watcher);
    // End the stream. The client then resumes the watch, and hits the quota as it would at a member.
    else if (cause.is('quotaExceeded') && watcher.wasServed) client.interrupt('a quota has refused to resume a watch');
    // The watch was admitted earlier, so the token has become invalid. Only the client can log in again.
    else if (isNew && requiresLogin(cause))
      client.interrupt('the auth token is no longer valid: log in again to resume the watches');
    else if (cause instanceof WatchCompactedError) client.canceled(watcher, { compactRevision: cause.revision });
    else client.canceled(watcher, { cancelReason: statusText(cause) });
    if (watcher.state === 'ended') this.#retryWaiting();
  }

  // Quotas

  /**
   * Closes idle feeds after a quota's rejection, and returns whether a retry may succeed.
   *
   * The proxy can use more upstream watches than its clients would, so the quota may be full only for a moment. A retry
   * is worthwhile if replays are about to merge into a feed. It is also worthwhile if an upstream watch has ended since
   * the request was sent, because a paused stream may deliver the rejection long after the member made it. Other
   * replays do not count: in a full quota they never get their feeds, so the watcher would wait forever.
   */
  #prepareQuotaRetry(watcher: ClientWatcher): boolean {
    const { scheduler } = this;
    const nowMs = scheduler.deps.nowMs();
    const sinceMs = watcher.requestedMs - quotaLagMsMax;
    scheduler.closeIdleFeeds();
    watcher.requestedMs = nowMs;
    watcher.rejectedMs ??= nowMs;
    if (this.#quotaFreedMs > sinceMs || this.#canShare([watcher])) return true;
    if (nowMs - watcher.rejectedMs >= quotaWaitMsMax) return false;
    const tokens = new Set([...scheduler.replays].map(({ client }) => client.group));
    return scheduler.quotaFreedMs > sinceMs || [...tokens].some((group) => group.#canShare([]));
  }

  /** Whether a replay has the same selector as a feed, another replay, or one of `others`. */
  #canShare(others: readonly ClientWatcher[]): boolean {
    const names = this.#replaying().map(({ spec }) => selectorKeyOf(spec));
    const all = [...names, ...others.map(({ spec }) => selectorKeyOf(spec))];
    return new Set(all).size < all.length || names.some((name) => this.feeds.has(name));
  }

  /** The watchers whose replays count against a quota. */
  #replaying(): readonly ClientWatcher[] {
    return [...this.clients].flatMap(({ replay }) => replay?.watchersUsingQuota ?? []);
  }

  replayEnded(): void {
    this.#quotaFreedMs = this.scheduler.quotaFreedMs = this.scheduler.deps.nowMs();
  }

  #waitForQuota(watcher: ClientWatcher): void {
    this.detach(watcher, 'waiting');
    this.waiting.add(watcher);
  }

  /** Retries the watchers that wait for quota, stopping at the first that needs a new upstream watch. */
  #retryWaiting(): void {
    for (const watcher of this.waiting) if (this.assignUpstream(watcher)) return;
  }

  // Clients

  /** The client's watchers must have ended. */
  removeClient(client: ClientWatches): void {
    this.clients.delete(client);
    this.progress.delete(client);
    this.scheduler.updateBlocked(client);
  }

  tick(nowMs: number): void {
    this.#stream.tick();
    if (this.feeds.size > 0) this.progress.tick(nowMs);
    this.#retryWaiting();
  }

  close(): void {
    for (const client of this.clients) client.close();
    for (const feed of this.feeds.values()) this.closeFeed(feed);
  }
}
