/** A feed is one upstream watch. It serves all clients that watch its range or a part of it. */
import type { Init } from '../../../base/message-table.js';
import type { StreamWatch } from '../../../client/watch/stream.js';
import type { WatchCreateRequest, WatchResponse } from '../../../gen/api.js';
import type { Span } from '../span.js';
import type { ClientWatcher } from './client-watcher.js';
import { Delivery } from './delivery.js';
import { EventBatch } from './event-batch.js';
import { Subscribers } from './subscribers.js';
import { Window, type Windows } from './window.js';

export interface FeedEvents {
  /** The number of progress requests sent to the cluster. */
  readonly progressRequests: number;
  /** Sends a watcher its undelivered events. */
  catchUp(watcher: ClientWatcher): void;
  received(response: WatchResponse): void;
  /** Called when all of the feed's watchers are up to date, and so can move to another feed. */
  settled(feed: Feed): void;
}

let feeds = 0;

export class Feed implements StreamWatch {
  /** A sequence number. Older feeds have lower numbers. */
  readonly number = feeds++;
  readonly span: Span;
  readonly prevKv: boolean;
  readonly watchers: Subscribers;
  readonly window: Window;
  readonly #events: FeedEvents;
  readonly #windows: Windows;
  readonly #delivery: Delivery;
  /** The next revision expected from the cluster. */
  #next: number;
  /** Whether the cluster has accepted the watch, and how many progress requests preceded its create request. */
  #isServed = false;
  #requestsBefore = 0;
  /** Whether the cluster has ever accepted the watch. */
  wasServed = false;
  /** Only the clients know whether their watches can wait. */
  readonly waitsForRoom = false;
  /** Whether it was opened while the proxy kept idle feeds, which may be what fills a quota. */
  isBesideIdleFeeds = false;
  /** When the last watcher left. */
  idleSinceMs = Number.POSITIVE_INFINITY;

  /** Starts the feed at the watcher's next revision. */
  constructor(events: FeedEvents, windows: Windows, { span, prevKv, next }: ClientWatcher) {
    this.#events = events;
    this.span = span;
    this.prevKv = prevKv;
    this.watchers = new Subscribers(span);
    this.#windows = windows;
    this.window = new Window(windows, next);
    this.#next = next;
    this.#delivery = new Delivery(
      (watcher) => events.catchUp(watcher),
      () => this.#settle(),
    );
  }

  get next(): number {
    return this.#next;
  }

  get resumesAt() {
    return { key: this.span.key, revision: this.#next };
  }

  /** Whether the cluster has accepted the watch on the current stream. */
  get isServed(): boolean {
    return this.#isServed;
  }

  /** Whether progress responses cover this watch. For a new watch, they may answer requests that predate it. */
  get isAnsweredFor(): boolean {
    return this.#isServed && this.#events.progressRequests > this.#requestsBefore;
  }

  /** Whether some watchers have yet to receive the latest events. */
  get isDelivering(): boolean {
    return this.#delivery.isRunning;
  }

  /** Whether this feed has all the events that the watcher needs. */
  canServe({ span, prevKv, next }: ClientWatcher): boolean {
    return this.window.from <= next && (this.prevKv || !prevKv) && this.span.covers(span);
  }

  add(watcher: ClientWatcher): void {
    this.idleSinceMs = Number.POSITIVE_INFINITY;
    this.watchers.add(watcher);
    watcher.feed = this;
    watcher.catchUp(this.window.since(watcher.next));
  }

  /** Removes a watcher, which keeps its position. */
  delete(watcher: ClientWatcher): void {
    if (!watcher.isBehind) watcher.skipTo(this.watchers.dueFor(watcher, this.#next));
    this.watchers.delete(watcher);
    watcher.wasServed ||= this.wasServed;
    watcher.feed = undefined;
  }

  request(watchId: number): Init<WatchCreateRequest> {
    const { key, rangeEnd } = this.span;
    this.#isServed = false;
    this.#requestsBefore = this.#events.progressRequests;
    // Progress reports keep the position of a quiet feed recent, so that a compaction does not overtake it.
    return { key, rangeEnd, startRevision: this.#next, prevKv: this.prevKv, progressNotify: true, watchId };
  }

  /** Called when the stream ends. Drops the buffered events, because the next stream may reach a restored cluster. */
  lost(): void {
    this.#isServed = false;
    this.window.beginAt(this.#next);
  }

  created(): void {
    this.#isServed = true;
    this.wasServed = true;
  }

  #settle(): void {
    this.window.release();
    this.#events.settled(this);
  }

  receive(response: WatchResponse): void {
    this.#events.received(response);
    const { events, header } = response;
    if (events.length === 0) {
      const revision = header?.revision ?? 0;
      this.#next = Math.max(this.#next, revision + 1);
      for (const watcher of this.watchers) watcher.progress(revision);
      if (!this.isDelivering) this.#settle();
    } else {
      const batch = new EventBatch(events, header);
      this.#next = batch.last + 1;
      this.window.add(batch);
      this.#windows.joinedResponses += Math.max(0, this.watchers.size - 1);
      this.#delivery.add(batch, this.watchers.groupsFor(batch));
    }
  }
}
