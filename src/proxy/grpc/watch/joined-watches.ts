/**
 * The watches of all clients with the same token, on one stream to the cluster.
 *
 * A watcher joins a feed that covers its keys and still has its next revision. Otherwise a new feed is opened, and
 * closed as soon as its watchers can move to another one:
 *
 *     feed from 900   [900 . . . . . . . 1000]--------->   most clients
 *     feed from 12    [12 . . . 700]------>                 a client that is catching up
 *
 * Clients with different tokens never share a feed, because the cluster authorizes each by its own token.
 *
 * Upstream reconnects are hidden from clients, unless they must act: if their token is no longer valid, or if the
 * cluster has been restored. Then their streams end, as they would at a member.
 */
import type { Bytes } from '../../../base/bytes.js';
import type { Caller } from '../../../client/caller.js';
import { type EtcdError, isClientClosed } from '../../../client/errors.js';
import { Backoff, isTransient } from '../../../client/retry.js';
import { WatchCompactedError } from '../../../client/watch/compacted.js';
import { WatchStream } from '../../../client/watch/stream.js';
import type { ResponseHeader, WatchResponse } from '../../../gen/api.js';
import { statusText } from '../../../wire/errors.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import type { Shared } from '../by-token.js';
import { requiresLogin } from '../identity.js';
import { SpanIndex } from '../span-index.js';
import { WatchAdmission } from './admission.js';
import type { ClientWatcher } from './client-watcher.js';
import { Feed, type FeedEvents } from './feed.js';
import type { Windows } from './window.js';

/** A client stream that is waiting for a progress response, or that requires a leader. */
export interface WatchClient {
  /** Reports progress up to `revision`. Returns false if the client's watchers have not reached it yet. */
  progressed(revision: number): boolean;
  lostLeader(): void;
}

/** Idle feeds count against their user's quota, whatever their token. So the proxy keeps none once a quota has refused. */
export interface IdleFeeds {
  readonly areKept: boolean;
  stopKeeping(): void;
}

/** How long to keep a feed without watchers, in case its clients reconnect. */
const idleMs = 30_000;
const idleFeedsMax = 1_000;
/** The cluster counts as leaderless after this many consecutive "no leader" errors. */
const leaderlessMax = 3;

export class JoinedWatches implements FeedEvents, Shared {
  readonly admission: WatchAdmission;
  readonly #caller: Caller;
  readonly #windows: Windows;
  readonly #changed: (key: Bytes) => void;
  readonly #idleFeeds: IdleFeeds;
  /** Feeds by span name. */
  readonly #feeds = new Map<string, Set<Feed>>();
  /** Feeds that cover more than one key. */
  readonly #wide = new SpanIndex<Feed>();
  /** Feeds without watchers, longest idle first. */
  readonly #idle = new Set<Feed>();
  #stream: WatchStream<Feed> | undefined;
  #retry: NodeJS.Timeout | undefined;
  readonly #backoff = new Backoff();
  #leaderless = 0;
  readonly clients = new Set<WatchClient>();
  readonly #awaitingProgress = new Set<WatchClient>();
  progressRequests = 0;
  /** The latest response header from the cluster. */
  header: ResponseHeader | undefined;

  constructor(caller: Caller, windows: Windows, changed: (key: Bytes) => void, idleFeeds: IdleFeeds) {
    this.#caller = caller;
    this.#idleFeeds = idleFeeds;
    this.admission = new WatchAdmission(caller);
    this.#windows = windows;
    this.#changed = changed;
  }

  get isUnused(): boolean {
    return this.#feeds.size === 0 && this.clients.size === 0;
  }

  /** The upstream watches. */
  get feeds(): readonly Feed[] {
    return [...this.#feeds.values()].flatMap((feeds) => [...feeds]);
  }

  // Watchers

  /** Serves the watcher, starting at its next revision. */
  add(watcher: ClientWatcher): void {
    const feed = this.#feedFor(watcher) ?? this.#open(watcher);
    this.#idle.delete(feed);
    feed.add(watcher);
  }

  #feedFor(watcher: ClientWatcher): Feed | undefined {
    for (const feed of this.#feeds.get(watcher.span.name) ?? []) if (feed.canServe(watcher)) return feed;
    for (const feed of this.#wide.containing(watcher.span.key)) if (feed.canServe(watcher)) return feed;
    return undefined;
  }

  remove(watcher: ClientWatcher): void {
    const { feed } = watcher;
    if (feed === undefined) return;
    feed.delete(watcher);
    if (feed.watchers.size > 0) return;
    if (!this.#idleFeeds.areKept) return this.#close(feed);
    feed.idleSinceMs = performance.now();
    this.#idle.add(feed);
    if (this.#idle.size > idleFeedsMax) for (const longest of this.#idle) return this.#close(longest);
  }

  /** Sends a watcher the events that it missed while its client was not reading. */
  catchUp(watcher: ClientWatcher): void {
    const { feed } = watcher;
    if (feed !== undefined && feed.window.from <= watcher.next) return watcher.catchUp(feed.window.since(watcher.next));
    this.remove(watcher);
    this.add(watcher);
  }

  // Feeds

  #open(watcher: ClientWatcher): Feed {
    const feed = new Feed(this, this.#windows, watcher);
    feed.isBesideIdleFeeds = this.#idleFeeds.areKept;
    const { name, isOneKey } = feed.span;
    const others = this.#feeds.get(name) ?? new Set();
    this.#feeds.set(name, others.add(feed));
    if (!isOneKey) this.#wide.add(feed);
    if (this.#stream !== undefined) this.#stream.create(feed);
    else if (this.#retry === undefined) this.#begin();
    return feed;
  }

  #close(feed: Feed): void {
    this.#forget(feed);
    if (this.#feeds.size === 0) this.#end();
  }

  #forget(feed: Feed): void {
    const others = this.#feeds.get(feed.span.name);
    others?.delete(feed);
    if (others?.size === 0) this.#feeds.delete(feed.span.name);
    this.#wide.delete(feed);
    this.#idle.delete(feed);
    feed.window.clear();
    this.#stream?.cancel(feed);
  }

  /** Called by a `Feed` for each upstream response. */
  received({ header, events }: WatchResponse): void {
    for (const { kv } of events) if (kv !== undefined) this.#changed(kv.key);
    this.header = header;
    this.#leaderless = 0;
  }

  settled(feed: Feed): void {
    for (const other of this.#feeds.get(feed.span.name) ?? []) if (replaces(other, feed)) return this.#join(feed);
    for (const other of this.#wide.containing(feed.span.key)) if (replaces(other, feed)) return this.#join(feed);
  }

  /** Moves the feed's watchers to other feeds. Watchers that are behind move when their clients resume reading. */
  #join(feed: Feed): void {
    const watchers = [...feed.watchers];
    for (const watcher of watchers) feed.delete(watcher);
    this.#close(feed);
    for (const watcher of watchers) if (!watcher.isBehind) this.add(watcher);
  }

  // The stream

  #begin(): void {
    this.#retry = undefined;
    const stream = new WatchStream<Feed>(this.#caller, {
      served: () => this.#served(),
      refused: (feed, cause) => this.#refused(feed, cause),
      overQuota: () => this.#idleFeeds.stopKeeping(),
      lost: (cause) => this.#lost(cause),
      progressed: (revision) => this.#progressed(revision),
    });
    this.#stream = stream;
    for (const feed of this.feeds) stream.create(feed);
  }

  #served(): void {
    this.#backoff.succeeded();
    // Progress can be requested only once the stream has a watch.
    if (this.#awaitingProgress.size > 0) this.#askProgress();
  }

  /**
   * Handles a cluster restore. Feeds that were not accepted yet continue, because they saw none of the discarded
   * history.
   */
  restored(): void {
    this.header = undefined;
    this.#end();
    for (const feed of this.feeds.filter(({ wasServed }) => wasServed)) {
      const watchers = [...feed.watchers];
      for (const watcher of watchers) feed.delete(watcher);
      this.#forget(feed);
      for (const watcher of watchers) watcher.interrupt('the cluster has been restored from a backup');
    }
    if (this.#feeds.size > 0) this.#begin();
  }

  #end(): void {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#stream?.close();
    this.#stream = undefined;
  }

  #refused(feed: Feed, cause: EtcdError): void {
    const watchers = [...feed.watchers];
    for (const watcher of watchers) feed.delete(watcher);
    this.#forget(feed);
    // These watches were accepted earlier, so the token has become invalid. Only the clients can log in again.
    const needsLogin = !feed.isServed && requiresLogin(cause);
    const mayFitNow = feed.isBesideIdleFeeds && cause.is('quotaExceeded');
    for (const watcher of watchers) {
      const isSame = watcher.span.name === feed.span.name;
      if (needsLogin) watcher.interrupt('the auth token is no longer valid: log in again to resume the watches');
      else if (cause instanceof WatchCompactedError && watcher.next < cause.revision)
        watcher.cancel({ compactRevision: cause.revision });
      else if (cause instanceof WatchCompactedError || !isSame || mayFitNow) this.add(watcher);
      // Its client resumes the watch, and meets the limit as it would at a member.
      else if (watcher.wasServed && cause.is('quotaExceeded'))
        watcher.interrupt('a quota has refused to resume a watch');
      else watcher.cancel({ cancelReason: statusText(cause) });
    }
    if (this.#feeds.size === 0) this.#end();
  }

  #lost(cause: EtcdError | undefined): void {
    this.#stream = undefined;
    if (isClientClosed(cause)) return;
    for (const feed of this.#idle) this.#forget(feed);
    for (const feed of this.feeds) feed.lost();
    if (cause !== undefined && !isTransient(cause) && cause.code !== grpcCode.canceled) {
      for (const feed of this.feeds) this.#refused(feed, cause);
      return;
    }
    if (cause?.is('noLeader') && ++this.#leaderless >= leaderlessMax)
      for (const client of this.clients) client.lostLeader();
    if (this.#feeds.size > 0) this.#retry ??= setTimeout(() => this.#begin(), this.#backoff.delayMs());
  }

  /** Sends a progress request upstream. The cluster does not respond while any watch is behind. */
  askProgress(client: WatchClient): void {
    this.#awaitingProgress.add(client);
    this.#askProgress();
  }

  #askProgress(): void {
    this.progressRequests++;
    this.#stream?.askProgress();
  }

  #progressed(revision: number): void {
    for (const client of this.#awaitingProgress) if (client.progressed(revision)) this.#awaitingProgress.delete(client);
  }

  leave(client: WatchClient): void {
    this.clients.delete(client);
    this.#awaitingProgress.delete(client);
  }

  tick(nowMs: number): void {
    for (const feed of this.#idle) {
      if (nowMs - feed.idleSinceMs < idleMs) return;
      this.#close(feed);
    }
  }

  closeIdleFeeds(): void {
    for (const feed of this.#idle) this.#close(feed);
  }

  close(): void {
    for (const feed of this.feeds) this.#forget(feed);
    this.#end();
  }
}

/** Whether all watchers of `feed` can move to `other`. If the feeds are equivalent, the older one is kept. */
function replaces(other: Feed, feed: Feed): boolean {
  if (other === feed || other.window.from > feed.next) return false;
  if (!other.span.covers(feed.span) || (feed.prevKv && !other.prevKv)) return false;
  const isMore = !feed.span.covers(other.span) || (other.prevKv && !feed.prevKv);
  return isMore || other.number < feed.number;
}
