/**
 * A feed is one upstream watch of current events. It serves all clients that watch its range or a part of it.
 *
 * It starts at the member's current revision, whatever its watchers need. So the member never has to catch it up, and
 * every progress answer is true for it: one that predates the feed has a revision before the feed's first.
 */
import type { Init } from '../../../base/message-table.js';
import type { StreamWatch } from '../../../client/watch/stream.js';
import type { WatchCreateRequest, WatchResponse } from '../../../gen/api.js';
import type { Span } from '../span.js';
import type { ClientWatcher, WatchSpec } from './client-watcher.js';
import { Delivery } from './delivery.js';
import { EventBatch } from './event-batch.js';
import { Subscribers } from './subscribers.js';
import { Window, type Windows } from './window.js';

/** What a feed must offer to serve a watcher. */
export type Interest = Pick<WatchSpec, 'span' | 'prevKv'>;

export interface FeedEvents {
  /** Sends a watcher its undelivered events. */
  catchUp(watcher: ClientWatcher): void;
  /** Called when the feed has its first revision. The `missed` watchers need an earlier one, and have been removed. */
  started(feed: Feed, missed: readonly ClientWatcher[]): void;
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
  /** The next revision expected from the cluster. 0 until the feed has started. */
  #next = 0;
  /** The member's revision when it confirmed the watch on the current stream. Infinite until then. */
  #createdAt = Number.POSITIVE_INFINITY;
  #awaitingStart: (() => void)[] = [];
  /** Only the clients know whether their watches can wait. */
  readonly waitsForRoom = false;

  constructor(events: FeedEvents, windows: Windows, { span, prevKv }: Interest) {
    this.#events = events;
    this.span = span;
    this.prevKv = prevKv;
    this.watchers = new Subscribers(span);
    this.#windows = windows;
    this.window = new Window(windows, 0);
    this.#delivery = new Delivery(
      (watcher) => events.catchUp(watcher),
      () => this.#settle(),
    );
  }

  get next(): number {
    return this.#next;
  }

  get resumesAt() {
    return { key: this.span.key, revision: this.#next || Number.MAX_SAFE_INTEGER };
  }

  get hasStarted(): boolean {
    return this.#next > 0;
  }

  /** False until it has started, and from the loss of its stream until it has caught up again. */
  get isLive(): boolean {
    return this.#next > this.#createdAt;
  }

  /** Resolves when the feed has started, or has been closed. */
  async start(): Promise<void> {
    if (!this.hasStarted) await new Promise<void>((resolve) => this.#awaitingStart.push(resolve));
  }

  covers({ span, prevKv }: Interest): boolean {
    return (this.prevKv || !prevKv) && this.span.covers(span);
  }

  add(watcher: ClientWatcher): void {
    this.watchers.add(watcher);
    watcher.feed = this;
    watcher.catchUp(this.window.since(watcher.next));
  }

  /** Removes a watcher, which keeps its position. */
  delete(watcher: ClientWatcher): void {
    if (!watcher.isBehind) watcher.skipTo(this.watchers.dueFor(watcher, this.#next));
    this.watchers.delete(watcher);
    watcher.wasServed ||= this.hasStarted;
    watcher.feed = undefined;
  }

  /** Brings a watcher to the feed's position ahead of its turn, if its client is reading. */
  flush(watcher: ClientWatcher): void {
    if (watcher.isBehind) return;
    watcher.skipTo(this.watchers.dueFor(watcher, this.#next));
    if (watcher.next < this.window.from) return;
    watcher.catchUp(this.window.since(watcher.next));
    if (!watcher.isBehind) watcher.skipTo(this.#next);
  }

  /** Sends a progress notification, if the watcher wants one. */
  notify(watcher: ClientWatcher): void {
    if (!watcher.progressNotify) return;
    this.flush(watcher);
    watcher.notify(this.#next - 1);
  }

  request(watchId: number): Init<WatchCreateRequest> {
    const { key, rangeEnd } = this.span;
    // It resumes one revision early, because a member reports no progress until it has reached the start revision.
    const startRevision = this.hasStarted ? Math.max(1, this.#next - 1) : 0;
    return { key, rangeEnd, startRevision, prevKv: this.prevKv, progressNotify: true, watchId };
  }

  /** Called when the stream ends. Drops the buffered events, because the next stream may reach a restored cluster. */
  lost(): void {
    this.#createdAt = Number.POSITIVE_INFINITY;
    this.window.beginAt(this.#next);
  }

  created({ header }: WatchResponse): void {
    this.#createdAt = header?.revision ?? 0;
    if (this.hasStarted) return;
    // etcd may have started the watch before the revision that it confirms it with, but never after.
    const first = this.#createdAt + 1;
    const missed = [...this.watchers].filter(({ next }) => next < first);
    for (const watcher of missed) this.delete(watcher);
    this.#next = first;
    this.window.beginAt(first);
    this.#endWaits();
    this.#events.started(this, missed);
  }

  /** Takes a progress answer. A feed that resumes is created before its stream's first request. */
  progressed(revision: number): void {
    if (Number.isFinite(this.#createdAt)) this.#next = Math.max(this.#next, revision + 1);
  }

  receive(response: WatchResponse): void {
    this.#events.received(response);
    const { header } = response;
    if (response.events.length === 0) {
      this.progressed(header?.revision ?? 0);
      for (const watcher of this.watchers) this.notify(watcher);
      if (!this.#delivery.isRunning) this.#settle();
      return;
    }
    const events = response.events.filter(({ kv }) => (kv?.modRevision ?? 0) >= this.#next);
    if (events.length === 0) return;
    const batch = new EventBatch(events, header);
    this.#next = batch.last + 1;
    this.window.add(batch);
    this.#windows.joinedResponses += Math.max(0, this.watchers.size - 1);
    this.#delivery.add(batch, this.watchers.groupsFor(batch));
  }

  #settle(): void {
    this.window.release();
    this.#events.settled(this);
  }

  close(): void {
    this.window.clear();
    this.#endWaits();
  }

  #endWaits(): void {
    for (const resolve of this.#awaitingStart.splice(0)) resolve();
  }
}
