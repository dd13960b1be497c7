/**
 * A feed is one upstream watch of current events, with a cache of them. It serves all watchers with the same selector.
 *
 * It starts at the member's current revision, whatever its watchers need. So the member never has to catch it up, and
 * every progress response is valid for it: one that predates the feed has a revision before the feed's first.
 */
import type { StreamWatch } from '../../../client/watch/stream.js';
import type { WatchResponse } from '../../../gen/api.js';
import { type ClientWatcher, createRequestOf, type WatchSelector } from './client-watcher.js';
import type { EventBatch, UpstreamResponse } from './event-batch.js';
import type { WatchGroup } from './watch-group.js';

export class Feed implements StreamWatch {
  /** Includes the watchers whose replays are about to join. */
  readonly watchers = new Set<ClientWatcher>();
  /** The cache has all events from revision `from` up to `next`. Both are 0 until the feed has started. */
  from = 0;
  next = 0;
  /** Whether the member has accepted the watch on the current stream. */
  isConfirmed = false;
  /** Callbacks to run once the feed has started or closed. */
  readonly awaitingStart: (() => void)[] = [];
  /** A feed never waits out a quota rejection, because only the clients know whether their watches can wait. */
  readonly waitsForRoom = false;
  readonly #batches: EventBatch[] = [];

  constructor(
    readonly group: WatchGroup,
    readonly selector: WatchSelector,
  ) {}

  get hasStarted(): boolean {
    return this.next > 0;
  }

  /** The revision of the newest event in the cache, or 0. */
  get lastCached(): number {
    return this.#batches.at(-1)?.last ?? 0;
  }

  get resumesAt() {
    return { key: this.selector.span.key, revision: this.next || Number.MAX_SAFE_INTEGER };
  }

  request(watchId: number) {
    // It resumes one revision early, because a member reports no progress until it has reached the start revision.
    const startRevision = this.hasStarted ? Math.max(1, this.next - 1) : 0;
    return { ...createRequestOf(this.selector), startRevision, progressNotify: true, watchId };
  }

  created({ header }: WatchResponse): void {
    this.isConfirmed = true;
    if (this.hasStarted) return;
    // etcd may start the watch before the revision in its `created` response, but never after.
    this.group.onFeedStarted(this, (header?.revision ?? 0) + 1);
  }

  /** Advances `next`. This is safe for a resumed feed, which is created before its stream's first progress request. */
  progressed(revision: number): void {
    if (this.isConfirmed) this.next = Math.max(this.next, revision + 1);
  }

  receive({ header, batch: received }: UpstreamResponse): void {
    const { scheduler } = this.group;
    this.group.header = header;
    if (received === undefined) {
      this.progressed(header?.revision ?? 0);
      for (const watcher of this.watchers)
        if (watcher.state === 'live') watcher.client.notifyProgress(watcher, this.next - 1);
      return;
    }
    const batch = received.since(this.next);
    if (batch.count === 0) return;
    scheduler.deps.changed(batch.keys());
    for (const watcher of this.watchers) {
      if (watcher.state !== 'live') continue;
      watcher.skipTo(batch.first);
      watcher.client.fellBehind(watcher);
    }
    this.next = batch.last + 1;
    this.#batches.push(batch);
    scheduler.cache(batch, this);
  }

  /** Up to `countMax` cached batches with events at `revision` or later. */
  since(revision: number, countMax: number): readonly EventBatch[] {
    let [low, high] = [0, this.#batches.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#batches[middle] as EventBatch).last < revision) low = middle + 1;
      else high = middle;
    }
    return this.#batches.slice(low, low + countMax);
  }

  dropOldest(count: number): void {
    this.from = (this.#batches.splice(0, count).at(-1)?.last ?? 0) + 1;
  }

  /** Called when its stream ends. Drops the cache, because the next stream may reach a restored cluster. */
  lost(): void {
    this.isConfirmed = false;
    for (const batch of this.#batches.splice(0)) this.group.scheduler.budget.uncache(batch);
    this.from = this.next;
  }
}
