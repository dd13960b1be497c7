/**
 * The watches of all clients with the same token. It decides which upstream watch serves each.
 *
 * The contract: whatever other clients do, a watcher gets what it would get at a member. That means the same events
 * just as promptly, accurate and regular progress, and no compaction error that a direct watch would not get. The
 * exception is a stalled client whose events are discarded for lack of memory: a compaction can remove them before it
 * fetches them again.
 *
 * So clients share only what none of them can block: feeds of current events, on one stream that is never paused. A
 * watcher joins the feed for its selector if that still has its next revision. Until then it is in its client's
 * `Replay`.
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
import type { Shared } from '../by-token.js';
import { requiresLogin } from '../identity.js';
import { WatchAdmission } from './admission.js';
import { type ClientWatcher, nameOf, type WatchSelector } from './client-watcher.js';
import type { ClientWatches } from './client-watches.js';
import { Feed } from './feed.js';
import { ProgressRequests } from './progress-requests.js';
import { ResumingStream } from './resuming-stream.js';
import type { Scheduler } from './scheduler.js';

/** A member may count an upstream watch this long after its end, because a request on another connection can overtake. */
const freeingMsMax = 250;
/** How long a watcher waits for other tokens' watches to free quota. They may belong to another user. */
const foreignWaitMsMax = 5_000;

export class WatchGroup implements Shared {
  readonly admission: WatchAdmission;
  readonly progress: ProgressRequests;
  readonly clients = new Set<ClientWatches>();
  /** Keyed by `nameOf` their selector. */
  readonly feeds = new Map<string, Feed>();
  /** The watchers that wait for quota, longest first. */
  readonly waiting = new Set<ClientWatcher>();
  /** The latest response header from the cluster. */
  header: ResponseHeader | undefined;
  /** When a replay of this token last ended. */
  #freedMs = Number.NEGATIVE_INFINITY;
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
      lost: () => this.#lost(),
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

  /** Serves the watcher from its position on. Returns true if that needs another upstream watch. */
  place(watcher: ClientWatcher): boolean {
    if (this.join(watcher)) return false;
    const feed = this.feedOf(watcher.spec);
    const isOld = watcher.next <= (this.header?.revision ?? 0) || watcher.client.outbox.awaited === watcher;
    if (isOld || feed?.hasStarted) {
      this.replay(watcher);
      return watcher.client.outbox.isDrained;
    }
    this.detach(watcher, 'live');
    this.#attach(watcher, feed ?? this.#openFeed(watcher.spec));
    return feed === undefined;
  }

  /** Moves the watcher to its feed, if that has its next revision. */
  join(watcher: ClientWatcher): boolean {
    const { client, state } = watcher;
    const feed = this.feedOf(watcher.spec);
    if (!feed?.hasStarted || watcher.next < feed.from || client.outbox.awaited === watcher) return false;
    watcher.isResuming = watcher.next <= feed.lastCached;
    this.detach(watcher, 'live');
    this.#attach(watcher, feed);
    watcher.served();
    if (watcher.isResuming) client.fellBehind(watcher);
    client.pump();
    if (state === 'replaying') this.#retryWaiting();
    return true;
  }

  replay(watcher: ClientWatcher): void {
    this.detach(watcher, 'replaying');
    watcher.client.startReplay(watcher);
  }

  /** Called when a watcher's replay has caught up, so that it has a feed to join. */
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
    return this.feeds.get(nameOf(selector));
  }

  /** Calls `callback` once the feed for this selector has started, or has been rejected. */
  afterStart(selector: WatchSelector, callback: () => void): void {
    const feed = this.feedOf(selector) ?? this.#openFeed(selector);
    if (feed.hasStarted) callback();
    else feed.awaitingStart.push(callback);
  }

  #openFeed(selector: WatchSelector): Feed {
    const feed = new Feed(this, selector);
    this.feeds.set(nameOf(selector), feed);
    this.#stream.add(feed);
    return feed;
  }

  /** `first` is the first revision that the feed has. */
  started(feed: Feed, first: number): void {
    const missed = [...feed.watchers].filter(({ next }) => next < first);
    // They must not advance with the feed.
    for (const watcher of missed) if (watcher.state === 'live') watcher.state = 'behind';
    feed.from = feed.next = first;
    if (feed.watchers.size === 0) this.scheduler.idleFeeds.set(feed, this.scheduler.deps.nowMs());
    for (const watcher of [...feed.watchers]) {
      if (watcher.state === 'live') watcher.served();
      else if (watcher.state === 'behind') watcher.client.fellBehind(watcher);
      else if (watcher.state === 'replaying' && !this.join(watcher)) watcher.client.replay?.stream.requestProgress();
    }
    for (const callback of feed.awaitingStart.splice(0)) callback();
    this.scheduler.deliver();
  }

  /** Its watchers must have been detached. */
  closeFeed(feed: Feed): void {
    this.feeds.delete(nameOf(feed.selector));
    this.scheduler.idleFeeds.delete(feed);
    this.#stream.delete(feed);
    feed.lost();
    for (const callback of feed.awaitingStart.splice(0)) callback();
  }

  // Failures

  #lost(): void {
    this.scheduler.deliver();
    for (const feed of this.feeds.values()) {
      if (this.scheduler.idleFeeds.has(feed)) this.closeFeed(feed);
      else feed.lost();
    }
  }

  /** A watch survives a restore only if it has seen none of the discarded history, not even its start revision. */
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
      else for (const watcher of this.#takeWatchers(feed)) this.place(watcher);
    }
  }

  /** Closes the feed. Its replaying watchers go on, and the others are returned. */
  #takeWatchers(feed: Feed): readonly ClientWatcher[] {
    const served = [...feed.watchers].filter(({ state }) => state !== 'replaying');
    for (const watcher of served) this.detach(watcher, 'waiting');
    for (const watcher of feed.watchers) watcher.feed = undefined;
    this.closeFeed(feed);
    return served;
  }

  #feedRejected(feed: Feed, cause: EtcdError): void {
    const isNew = !feed.isConfirmed;
    const isOverQuota = cause.is('quotaExceeded');
    this.scheduler.idleFeeds.delete(feed);
    if (isOverQuota) this.scheduler.closeIdleFeeds();
    const live = new Set([...feed.watchers].filter(({ state }) => state === 'live'));
    const joining = [...feed.watchers].filter(({ state }) => state === 'replaying');
    const served = this.#takeWatchers(feed);
    // Replays that have caught up give up their quota to their feed, if it would serve more than one watcher.
    const name = nameOf(feed.selector);
    const isShared = () =>
      [...this.waiting, ...this.#replaying()].filter(({ spec }) => nameOf(spec) === name).length > 1;
    if (isOverQuota && joining.length > 0 && isShared())
      for (const watcher of joining) if (watcher.state === 'replaying') this.#wait(watcher);
    for (const watcher of served) {
      if (watcher.state !== 'waiting') continue;
      const isUnaffected = cause instanceof WatchCompactedError && watcher.next >= cause.revision;
      // A watcher that is behind gets the member's decision on its own position.
      if (live.has(watcher) && !isUnaffected) this.rejected(watcher, cause, isNew);
      else this.place(watcher);
    }
  }

  /** Called when the member rejects the watcher's upstream watch. With `isNew`, that was at its creation. */
  rejected(watcher: ClientWatcher, cause: EtcdError, isNew: boolean): void {
    const { client } = watcher;
    if (cause.is('quotaExceeded') && this.#expectsCapacity(watcher)) this.#wait(watcher);
    // The client resumes the watch, and meets the limit as it would at a member.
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
   * Whether the quota may be full only because of upstream watches that are about to be closed or shared. It considers
   * all that existed since the request, because the rejection may be read late.
   */
  #expectsCapacity(watcher: ClientWatcher): boolean {
    const { scheduler } = this;
    const nowMs = scheduler.deps.nowMs();
    const sinceMs = watcher.requestedMs - freeingMsMax;
    scheduler.closeIdleFeeds();
    watcher.requestedMs = nowMs;
    watcher.rejectedMs ??= nowMs;
    if (this.#freedMs > sinceMs || this.#canShare([watcher])) return true;
    if (nowMs - watcher.rejectedMs >= foreignWaitMsMax) return false;
    const tokens = new Set([...scheduler.replays].map(({ client }) => client.group));
    return scheduler.freedMs > sinceMs || [...tokens].some((group) => group.#canShare([]));
  }

  /** Whether a replay has the same selector as a feed, another replay, or one of `others`. */
  #canShare(others: readonly ClientWatcher[]): boolean {
    const names = this.#replaying().map(({ spec }) => nameOf(spec));
    const all = [...names, ...others.map(({ spec }) => nameOf(spec))];
    return new Set(all).size < all.length || names.some((name) => this.feeds.has(name));
  }

  /** The watchers whose replays count against a quota. */
  #replaying(): readonly ClientWatcher[] {
    return [...this.clients].flatMap(({ replay }) => replay?.running ?? []);
  }

  replayEnded(): void {
    this.#freedMs = this.scheduler.freedMs = this.scheduler.deps.nowMs();
  }

  #wait(watcher: ClientWatcher): void {
    this.detach(watcher, 'waiting');
    this.waiting.add(watcher);
  }

  /** Tries one more upstream watch. */
  #retryWaiting(): void {
    for (const watcher of this.waiting) if (this.place(watcher)) return;
  }

  // Clients

  /** The client's watchers must have ended. */
  leave(client: ClientWatches): void {
    this.clients.delete(client);
    this.progress.delete(client);
    this.scheduler.pumped(client);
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
