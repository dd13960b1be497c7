/**
 * The watches of all clients with the same token, on one stream to the cluster.
 *
 * A watcher joins a feed that covers its keys and still has what it needs. Otherwise the cluster is asked for a new feed,
 * which ends again as soon as its watchers can go on with another one:
 *
 *     feed from 900   [900 . . . . . . . 1000]--------->   most clients
 *     feed from 12    [12 . . . 700]------>                 one that was away for long; soon it joins the others
 *
 * Clients with different tokens never share a feed, because the cluster authorizes each by its own token.
 *
 * Clients do not notice when the proxy has to connect again, except where they must act themselves: if their token is not
 * accepted any more, or if the cluster has been restored. Then their streams end, as they would at a member.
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
import { wantsLogin } from '../identity.js';
import { WatchAdmission } from './admission.js';
import type { ClientWatcher } from './client-watcher.js';
import { Feed, type FeedEvents } from './feed.js';
import type { Windows } from './window.js';

/** Whoever waits for the answer to a progress request, or requires a leader. */
export interface WatchClient {
  /** Returns false if that is not true of its watches yet. */
  progressed(revision: number): boolean;
  lostLeader(): void;
}

/** Feeds without watchers are kept for this long, for clients that connect again. */
const idleMs = 30_000;
const idleFeedsMax = 1_000;
/** A cluster has no leader if so many members in a row say so. */
const leaderlessMax = 3;

export class JoinedWatches implements FeedEvents, Shared {
  readonly admission: WatchAdmission;
  readonly #caller: Caller;
  readonly #windows: Windows;
  readonly #changed: (key: Bytes) => void;
  /** By the name of their range. */
  readonly #feeds = new Map<string, Set<Feed>>();
  /** Those of several keys. */
  readonly #wide = new Set<Feed>();
  /** Those without watchers, the longest idle first. */
  readonly #idle = new Set<Feed>();
  #stream: WatchStream<Feed> | undefined;
  #retry: NodeJS.Timeout | undefined;
  readonly #backoff = new Backoff();
  #leaderless = 0;
  readonly clients = new Set<WatchClient>();
  readonly #awaitingProgress = new Set<WatchClient>();
  progressRequests = 0;
  /** The latest one that the cluster has sent. */
  header: ResponseHeader | undefined;

  constructor(caller: Caller, windows: Windows, changed: (key: Bytes) => void) {
    this.#caller = caller;
    this.admission = new WatchAdmission(caller);
    this.#windows = windows;
    this.#changed = changed;
  }

  get isUnused(): boolean {
    return this.#feeds.size === 0 && this.clients.size === 0;
  }

  /** The watches that the cluster sees. */
  get feeds(): readonly Feed[] {
    return [...this.#feeds.values()].flatMap((feeds) => [...feeds]);
  }

  // Watchers

  /** Serves the watcher from where it stands. */
  add(watcher: ClientWatcher): void {
    const feed = this.#feedFor(watcher) ?? this.#open(watcher);
    this.#idle.delete(feed);
    feed.add(watcher);
  }

  #feedFor(watcher: ClientWatcher): Feed | undefined {
    for (const feed of this.#feeds.get(watcher.span.name) ?? []) if (feed.canServe(watcher)) return feed;
    for (const feed of this.#wide) if (feed.canServe(watcher)) return feed;
    return undefined;
  }

  remove(watcher: ClientWatcher): void {
    const { feed } = watcher;
    if (feed === undefined) return;
    feed.delete(watcher);
    if (feed.watchers.size > 0) return;
    feed.idleSinceMs = performance.now();
    this.#idle.add(feed);
    if (this.#idle.size > idleFeedsMax) for (const longest of this.#idle) return this.#close(longest);
  }

  /** The client of the watcher reads again. */
  catchUp(watcher: ClientWatcher): void {
    const { feed } = watcher;
    if (feed !== undefined && feed.window.from <= watcher.next) return watcher.catchUp(feed.window.since(watcher.next));
    this.remove(watcher);
    this.add(watcher);
  }

  // Feeds

  #open(watcher: ClientWatcher): Feed {
    const feed = new Feed(this, this.#windows, watcher);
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

  /** From `Feed`. */
  received({ header, events }: WatchResponse): void {
    for (const { kv } of events) if (kv !== undefined) this.#changed(kv.key);
    this.header = header;
    this.#leaderless = 0;
  }

  settled(feed: Feed): void {
    for (const other of this.#feeds.get(feed.span.name) ?? []) if (replaces(other, feed)) return this.#join(feed);
    for (const other of this.#wide) if (replaces(other, feed)) return this.#join(feed);
  }

  /** Its watchers go on with others. Those that have fallen behind do so when their clients read again. */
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
      lost: (cause) => this.#lost(cause),
      progressed: (revision) => this.#progressed(revision),
    });
    this.#stream = stream;
    for (const feed of this.feeds) stream.create(feed);
  }

  #served(): void {
    this.#backoff.succeeded();
    // The stream asks nothing before it has a watch.
    if (this.#awaitingProgress.size > 0) this.#askProgress();
  }

  /** Feeds that the cluster has not accepted yet have nothing of the discarded history, so they go on. */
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
    // These watches were accepted once. Only their clients can log in again.
    const needsLogin = !feed.isServed && wantsLogin(cause);
    for (const watcher of watchers) {
      const isSame = watcher.span.name === feed.span.name;
      if (needsLogin) watcher.interrupt('the watches have to be resumed after a new login');
      else if (cause instanceof WatchCompactedError && watcher.next < cause.revision)
        watcher.cancel({ compactRevision: cause.revision });
      else if (cause instanceof WatchCompactedError || !isSame) this.add(watcher);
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

  /** Asks how far the watches of the cluster have come. There is no answer if one of them is behind. */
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

  close(): void {
    for (const feed of this.feeds) this.#forget(feed);
    this.#end();
  }
}

/** Whether all watchers of `feed` can go on with `other`. Of two that are alike, the one that began earlier stays. */
function replaces(other: Feed, feed: Feed): boolean {
  if (other === feed || other.window.from > feed.next) return false;
  if (!other.span.covers(feed.span) || (feed.prevKv && !other.prevKv)) return false;
  const isMore = !feed.span.covers(other.span) || (other.prevKv && !feed.prevKv);
  return isMore || other.number < feed.number;
}
