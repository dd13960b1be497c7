/**
 * A feed is one upstream watch of current events, with a cache of them. It serves all watchers with the same selector.
 *
 * A feed always starts at the member's current revision, even if its watchers need older events, because all feeds of a
 * stream share its progress responses. Suppose that we request progress at revision 9, and then create a feed from
 * revision 5. The response "9" could arrive before the events 5 to 9, and the feed would skip them. A feed that starts
 * at the current revision is already past any such response.
 */
import type { StreamWatch } from '../../../client/watch/stream.js';
import type { WatchResponse } from '../../../gen/api.js';
import { type ClientWatcher, createRequestOf, type WatchSelector } from './client-watcher.js';
import type { EventBatch, UpstreamResponse } from './event-batch.js';
import { UpstreamFilter } from './upstream-filter.js';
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
  /**
   * If a quota rejects the feed, the stream reports that instead of retrying. `WatchGroup` then decides per watcher.
   */
  readonly waitsForQuota = false;
  readonly #batches: EventBatch[] = [];
  readonly #filter: UpstreamFilter | undefined;

  constructor(
    readonly group: WatchGroup,
    readonly selector: WatchSelector,
  ) {
    this.#filter = selector.glob && new UpstreamFilter(selector.glob);
  }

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
    // Resume one revision early. If the cluster is idle at revision 12, a watch from 13 starts in the future, and the
    // member ignores the stream's progress requests until the next write. `receive` drops the repeated events.
    const startRevision = this.hasStarted ? Math.max(1, this.next - 1) : 0;
    return { ...createRequestOf(this.selector), startRevision, progressNotify: true, watchId };
  }

  created({ header }: WatchResponse): void {
    this.isConfirmed = true;
    if (this.hasStarted) return;
    // If the response has revision 12, etcd may or may not send the events of 12, but it sends all from 13 on.
    this.group.onFeedStarted(this, (header?.revision ?? 0) + 1);
  }

  /**
   * Handles a progress response: the feed has received all events up to `revision`.
   *
   * A resumed feed does start in the past, but no earlier request can overtake its events, because a new stream creates
   * all its feeds before it sends any progress request.
   */
  progressed(revision: number): void {
    if (this.isConfirmed) this.next = Math.max(this.next, revision + 1);
  }

  receive(response: UpstreamResponse): void {
    // A feed asks for no fragments, so the filter never holds a response back.
    const { header, batch: received, filtered } = this.#filter?.apply(response) ?? response;
    const { scheduler } = this.group;
    this.group.header = header;
    if (received === undefined) {
      this.progressed(header?.revision ?? 0);
      for (const watcher of this.watchers) {
        if (filtered) watcher.client.skipped(watcher);
        else if (watcher.state === 'live') watcher.client.notifyProgress(watcher, this.next - 1);
      }
      return;
    }
    const batch = received.since(this.next);
    if (batch.count === 0) return;
    scheduler.deps.invalidateCachedReads(batch.keys());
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

  /**
   * Called when the feed's stream ends. Drops the cache, because the next stream may reach a cluster that was restored
   * from a backup, where the same revisions hold other events.
   */
  lost(): void {
    this.isConfirmed = false;
    for (const batch of this.#batches.splice(0)) this.group.scheduler.budget.uncache(batch);
    this.from = this.next;
  }
}
