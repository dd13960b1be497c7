/** One watch of the cluster. It serves all clients that watch its keys, or some of them. */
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
  /** Number of progress requests that the cluster has been sent. */
  readonly progressRequests: number;
  /** Sends a watcher what it has not had. */
  catchUp(watcher: ClientWatcher): void;
  received(response: WatchResponse): void;
  /** All watchers of the feed have had everything, so they can go on with another one. */
  settled(feed: Feed): void;
}

let feeds = 0;

export class Feed implements StreamWatch {
  /** Feeds that began earlier have lower ones. */
  readonly number = feeds++;
  readonly span: Span;
  readonly prevKv: boolean;
  readonly watchers: Subscribers;
  readonly window: Window;
  readonly #events: FeedEvents;
  readonly #windows: Windows;
  readonly #delivery: Delivery;
  /** The first revision of which the events have not arrived. */
  #next: number;
  /** Whether the cluster has accepted the watch, and how many progress requests it had been sent before it was asked. */
  #isServed = false;
  #requestsBefore = 0;
  /** Whether the cluster has accepted it on any stream. */
  wasServed = false;
  /** Since when nobody has watched. */
  idleSinceMs = Number.POSITIVE_INFINITY;

  /** Begins where this watcher stands. */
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

  /** Whether the cluster has accepted the watch on the present stream. */
  get isServed(): boolean {
    return this.#isServed;
  }

  /** Whether answers to progress requests concern this watch. If it has just begun, they may be older than it. */
  get isAnsweredFor(): boolean {
    return this.#isServed && this.#events.progressRequests > this.#requestsBefore;
  }

  /** Some watchers have not had the latest events yet. */
  get isDelivering(): boolean {
    return this.#delivery.isRunning;
  }

  /** Whether the watcher can get all that it needs from here. */
  canServe({ span, prevKv, next }: ClientWatcher): boolean {
    return this.window.from <= next && (this.prevKv || !prevKv) && this.span.covers(span);
  }

  add(watcher: ClientWatcher): void {
    this.idleSinceMs = Number.POSITIVE_INFINITY;
    this.watchers.add(watcher);
    watcher.feed = this;
    watcher.catchUp(this.window.since(watcher.next));
  }

  /** The watcher leaves, with all that it has had. */
  delete(watcher: ClientWatcher): void {
    if (!watcher.isBehind) watcher.skipTo(this.watchers.dueFor(watcher, this.#next));
    this.watchers.delete(watcher);
    watcher.feed = undefined;
  }

  request(watchId: number): Init<WatchCreateRequest> {
    const { key, rangeEnd } = this.span;
    this.#isServed = false;
    this.#requestsBefore = this.#events.progressRequests;
    // Progress reports keep the position of a quiet feed recent, so that a compaction does not overtake it.
    return { key, rangeEnd, startRevision: this.#next, prevKv: this.prevKv, progressNotify: true, watchId };
  }

  /** The stream has ended. The next one may lead to a restored cluster, so the events of this one are not sent again. */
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
