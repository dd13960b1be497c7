/**
 * The watches of all clients with the same token.
 *
 * The contract: whatever other clients do, a watcher gets what it would get at a member. That is the same events as
 * promptly, progress that is true and keeps coming, and no compaction that a direct watch would be spared.
 *
 * So clients share only what none of them can hold up: feeds of current events, on one stream that is never paused. A
 * watcher joins a live feed that covers its keys and still has its next revision. Any other is one of its client's
 * `Replays` until then.
 *
 *     feed, from 900           [900 . . . . . 1000]--------->   most clients
 *     replay, from 12     12 . . . 700 ------>                  one client, at its own pace
 *
 * Clients with different tokens never share a feed, because the cluster authorizes each by its own token.
 *
 * Upstream reconnects are hidden from clients, unless they must act: if their token is no longer valid, or if the
 * cluster has been restored. Then their streams end, as they would at a member.
 */
import type { Bytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import type { EtcdError } from '../../../client/errors.js';
import { WatchCompactedError } from '../../../client/watch/compacted.js';
import type { ResponseHeader, WatchResponse } from '../../../gen/api.js';
import { statusText } from '../../../wire/errors.js';
import type { Shared } from '../by-token.js';
import { requiresLogin } from '../identity.js';
import { SpanIndex } from '../span-index.js';
import { WatchAdmission } from './admission.js';
import type { ClientWatcher, WatcherStream } from './client-watcher.js';
import { Feed, type FeedEvents, type Interest } from './feed.js';
import type { IdleFeeds } from './idle-feeds.js';
import { ProgressRequests } from './progress-requests.js';
import { ProgressTimer } from './progress-timer.js';
import { ReplayQueue } from './replay-queue.js';
import { type ReplayHost, Replays } from './replays.js';
import { ResumingStream } from './resuming-stream.js';
import type { Windows } from './window.js';

const restoredReason = 'the cluster has been restored from a backup';

export interface Callers {
  readonly shared: Caller;
  readonly replays: Caller;
}

export class JoinedWatches implements FeedEvents, ReplayHost, Shared {
  readonly admission: WatchAdmission;
  readonly #replayCaller: Caller;
  readonly #windows: Windows;
  readonly #changed: (key: Bytes) => void;
  readonly #idleFeeds: IdleFeeds;
  /** Feeds by span name. */
  readonly #feeds = new Map<string, Set<Feed>>();
  /** Feeds that cover more than one key. */
  readonly #wide = new SpanIndex<Feed>();
  readonly #stream: ResumingStream<Feed | ProgressTimer>;
  readonly progress = new ProgressRequests(() => this.#askProgress());
  readonly #timer = new ProgressTimer();
  readonly #replays = new Map<WatcherStream, Replays>();
  readonly #queue = new ReplayQueue();
  /** It lasts until no replay is left. */
  wantsFragments = false;
  collector: ReplayHost['collector'];
  readonly clients = new Set<WatcherStream>();
  /** The latest response header from the cluster. */
  header: ResponseHeader | undefined;

  constructor(callers: Callers, windows: Windows, changed: (key: Bytes) => void, idleFeeds: IdleFeeds) {
    this.#replayCaller = callers.replays;
    this.#idleFeeds = idleFeeds;
    this.admission = new WatchAdmission(callers.shared);
    this.#windows = windows;
    this.#changed = changed;
    this.#stream = new ResumingStream(callers.shared, {
      refused: (watch, cause) => (watch instanceof Feed ? this.#refusedFeed(watch, cause) : this.#stopTimer()),
      lost: () => this.#lost(),
      leaderless: () => {
        for (const client of this.clients) client.lostLeader();
      },
      progressed: (revision) => {
        for (const feed of this.feeds) feed.progressed(revision);
        this.progress.answered(revision);
      },
    });
  }

  get isUnused(): boolean {
    return this.#feeds.size === 0 && this.clients.size === 0;
  }

  get feeds(): readonly Feed[] {
    return [...this.#feeds.values()].flatMap((feeds) => [...feeds]);
  }

  /** The number of watchers that are on no feed, and so have an upstream watch each. */
  get replaysByClient(): readonly Replays[] {
    return [...this.#replays.values()];
  }

  get replays(): number {
    return [...this.#replays.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** The number of upstream watches. */
  get upstreamWatches(): number {
    return this.feeds.length + this.replays + Number(this.#timer.isRunning);
  }

  // Watchers

  /** Resolves to the first revision that a feed has for a watcher that starts now, or to 0 if the feed was refused. */
  async firstRevision(interest: Interest): Promise<number> {
    const feed = this.prepare(interest);
    await feed.start();
    return feed.window.from;
  }

  /** Serves the watcher, starting at its next revision. */
  add(watcher: ClientWatcher): void {
    watcher.isBesideIdleFeeds = this.#idleFeeds.mayFillQuota;
    if (this.adopt(watcher)) return;
    if (watcher.next <= (this.header?.revision ?? 0)) return this.#replay(watcher);
    const feed = this.prepare(watcher);
    if (feed.hasStarted) this.#replay(watcher);
    else this.#subscribe(watcher, feed);
  }

  adopt(watcher: ClientWatcher, leave?: () => void): boolean {
    const feed = this.#find(watcher, ({ isLive, window }) => isLive && window.from <= watcher.next);
    if (feed === undefined) return false;
    leave?.();
    this.#subscribe(watcher, feed);
    return true;
  }

  #subscribe(watcher: ClientWatcher, feed: Feed): void {
    this.#idleFeeds.delete(feed);
    this.#queue.delete(watcher);
    feed.add(watcher);
    if (!watcher.progressNotify || (watcher.within === undefined && !watcher.noPut && !watcher.noDelete)) return;
    if (this.#timer.watchers.add(watcher).size === 1) this.#startTimer();
  }

  #unsubscribe(watcher: ClientWatcher): void {
    watcher.feed?.delete(watcher);
    if (this.#timer.watchers.delete(watcher) && this.#timer.watchers.size === 0) this.#stopTimer();
  }

  #replay(watcher: ClientWatcher): void {
    const { stream } = watcher;
    watcher.isBehind = false;
    if (!this.#queue.admit(watcher)) return;
    // A replay that runs alone gets its events in the same responses as at a member.
    this.wantsFragments &&= [...this.#replays.values()].some(({ isBusy }) => isBusy);
    const replays = this.#replays.get(stream) ?? new Replays(this.#replayCaller, this, stream);
    this.#replays.set(stream, replays);
    replays.add(watcher);
  }

  remove(watcher: ClientWatcher): void {
    const { feed } = watcher;
    this.#replays.get(watcher.stream)?.delete(watcher);
    this.#queue.delete(watcher);
    this.#unsubscribe(watcher);
    if (feed !== undefined) this.#releaseIfIdle(feed);
  }

  /** Sends a watcher the events that it missed while its client was not reading. */
  catchUp(watcher: ClientWatcher): void {
    const { feed } = watcher;
    if (feed !== undefined && feed.window.from <= watcher.next) return watcher.catchUp(feed.window.since(watcher.next));
    this.remove(watcher);
    this.add(watcher);
  }

  // Feeds

  #find(interest: Interest, fits: (feed: Feed) => boolean): Feed | undefined {
    const { name, key } = interest.span;
    for (const feed of this.#feeds.get(name) ?? []) if (fits(feed) && feed.covers(interest)) return feed;
    return this.#wide.containing(key).find((feed) => fits(feed) && feed.covers(interest));
  }

  /** Returns a feed that is live, or will be once it has started. */
  prepare(interest: Interest): Feed {
    const found = this.#find(interest, ({ isLive, hasStarted }) => isLive || !hasStarted);
    if (found !== undefined) return found;
    const feed = new Feed(this, this.#windows, interest);
    const { name, isOneKey } = feed.span;
    this.#feeds.set(name, (this.#feeds.get(name) ?? new Set<Feed>()).add(feed));
    if (!isOneKey) this.#wide.add(feed);
    this.#idleFeeds.add(feed, () => this.#close(feed));
    this.#stream.add(feed);
    return feed;
  }

  prepareFor(replay: ClientWatcher): void {
    if (!this.#idleFeeds.isGivingWay) this.prepare(replay);
  }

  started(feed: Feed, missed: readonly ClientWatcher[]): void {
    if (missed.length > 0) this.#releaseIfIdle(feed);
    for (const watcher of missed) {
      this.#unsubscribe(watcher);
      this.#replay(watcher);
    }
  }

  #releaseIfIdle(feed: Feed): void {
    if (feed.watchers.size > 0) return;
    if (this.#idleFeeds.areKept) this.#idleFeeds.add(feed, () => this.#close(feed));
    else this.#close(feed);
  }

  /** Returns the feed's watchers, which keep their positions. */
  #close(feed: Feed): readonly ClientWatcher[] {
    const watchers = [...feed.watchers];
    for (const watcher of watchers) this.#unsubscribe(watcher);
    const others = this.#feeds.get(feed.span.name);
    others?.delete(feed);
    if (others?.size === 0) this.#feeds.delete(feed.span.name);
    this.#wide.delete(feed);
    this.#idleFeeds.delete(feed);
    feed.close();
    this.#stream.delete(feed);
    return watchers;
  }

  received(response: WatchResponse): void {
    this.invalidate(response);
    this.header = response.header;
  }

  invalidate({ events }: WatchResponse): void {
    for (const { kv } of events) if (kv !== undefined) this.#changed(kv.key);
  }

  /** Moves the feed's watchers to a better feed. Watchers that are behind move when their clients resume reading. */
  settled(feed: Feed): void {
    if (this.#find(feed, (other) => replaces(other, feed)) === undefined) return;
    for (const watcher of this.#close(feed)) if (!watcher.isBehind) this.add(watcher);
  }

  // Failures

  #lost(): void {
    for (const feed of this.feeds) {
      if (feed.watchers.size === 0) this.#close(feed);
      else feed.lost();
    }
  }

  /** Feeds that have not started continue, because they saw none of the discarded history. */
  restored(): void {
    this.header = undefined;
    for (const [client, { size }] of this.#replays) if (size > 0) client.interrupt(restoredReason);
    for (const { stream } of this.#queue.waiting) stream.interrupt(restoredReason);
    for (const feed of this.feeds.filter(({ hasStarted }) => hasStarted))
      for (const { stream } of this.#close(feed)) stream.interrupt(restoredReason);
    this.#stream.restart();
  }

  #refusedFeed(feed: Feed, cause: EtcdError): void {
    const needsLogin = !feed.isLive && requiresLogin(cause);
    if (cause.is('quotaExceeded')) this.#makeRoom();
    for (const watcher of this.#close(feed)) {
      // A watcher that is behind is served when its client resumes reading, and learns its own verdict then.
      if (watcher.isBehind || watcher.stream.isClosed) continue;
      if (needsLogin || wouldBeRefused(watcher, feed, cause)) this.#refuse(watcher, cause, needsLogin);
      else this.add(watcher);
    }
  }

  useFragments(): void {
    this.wantsFragments = true;
    for (const replays of this.#replays.values()) replays.restart();
  }

  refusedReplay(watcher: ClientWatcher, cause: EtcdError): void {
    if (cause.is('quotaExceeded') && this.#makeRoom(watcher)) return;
    this.#refuse(watcher, cause, requiresLogin(cause));
  }

  /** Stops some replays after a quota's refusal. Returns false if they are not the cause. */
  #makeRoom(refused?: ClientWatcher): boolean {
    const stopped = this.#queue.makeRoom(refused);
    for (const watcher of stopped ?? []) this.#replays.get(watcher.stream)?.delete(watcher);
    return stopped !== undefined;
  }

  #refuse(watcher: ClientWatcher, cause: EtcdError, needsLogin: boolean): void {
    const { stream } = watcher;
    const isOverQuota = cause.is('quotaExceeded');
    if (isOverQuota) this.#idleFeeds.giveWay();
    // The watch was admitted earlier, so the token has become invalid. Only the client can log in again.
    if (needsLogin) stream.interrupt('the auth token is no longer valid: log in again to resume the watches');
    else if (cause instanceof WatchCompactedError) stream.canceled(watcher, { compactRevision: cause.revision });
    else if (isOverQuota && watcher.isBesideIdleFeeds) this.#retry(watcher);
    // Its client resumes the watch, and meets the limit as it would at a member.
    else if (isOverQuota && watcher.wasServed) stream.interrupt('a quota has refused to resume a watch');
    else stream.canceled(watcher, { cancelReason: statusText(cause) });
  }

  #retry(watcher: ClientWatcher): void {
    if (!this.#queue.postpone(watcher)) this.add(watcher);
  }

  // Progress

  #askProgress(): void {
    this.#startTimer();
    this.#stream.askProgress();
  }

  #startTimer(): void {
    if (this.#timer.isRunning || this.#timer.watchers.size === 0) return;
    this.#timer.isRunning = true;
    this.#stream.add(this.#timer);
  }

  #stopTimer(): void {
    this.#timer.isRunning = false;
    this.#stream.delete(this.#timer);
  }

  // Clients

  askProgress(client: WatcherStream): void {
    this.progress.add(client);
    this.#replays.get(client)?.askProgress();
  }

  drained(client: WatcherStream): void {
    this.#replays.get(client)?.resume();
  }

  /** The client's watchers must have been removed. */
  leave(client: WatcherStream): void {
    this.clients.delete(client);
    this.#replays.delete(client);
    this.progress.delete(client);
  }

  tick(nowMs: number): void {
    if (this.#feeds.size > 0) this.progress.tick(nowMs);
    for (const watcher of this.#queue.takeDue(nowMs)) this.add(watcher);
    for (const [client, replays] of this.#replays) {
      if (replays.size === 0) this.#replays.delete(client);
      else replays.tick(nowMs);
    }
    this.wantsFragments &&= this.#replays.size > 0;
  }

  close(): void {
    for (const client of this.clients) client.close();
    for (const feed of this.feeds) this.#close(feed);
  }
}

/** Whether the refusal of a feed is also the member's verdict on this watcher. Any other must ask for its own. */
function wouldBeRefused(watcher: ClientWatcher, feed: Feed, cause: EtcdError): boolean {
  if (watcher.span.name !== feed.span.name) return false;
  if (!(cause instanceof WatchCompactedError)) return true;
  // A member also reports a compaction if the events of one revision are too large, and a watcher may want fewer.
  return watcher.next < cause.revision && watcher.prevKv === feed.prevKv && !watcher.noPut && !watcher.noDelete;
}

/** Whether all watchers of `feed` should move to `other`, if that covers it. If the feeds are equivalent, the older one is kept. */
function replaces(other: Feed, feed: Feed): boolean {
  if (other === feed || !other.isLive || other.window.from > feed.next) return false;
  return !feed.covers(other) || other.number < feed.number;
}
