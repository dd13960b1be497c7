/**
 * Shares the proxy's time and memory among the watches of all tokens.
 *
 * The longest-stalled client is evicted first. If the memory budget is exceeded, it loses its buffered events and its
 * upstream stream. If another replay is starved, it loses only the stream. It refetches when it reads again.
 */
import type { Bytes } from '../../../base/bytes.js';
import type { ClientWatches } from './client-watches.js';
import type { EventBatch } from './event-batch.js';
import type { Feed } from './feed.js';
import { Fifo } from './fifo.js';
import { MemoryBudget } from './memory-budget.js';
import type { Replay } from './replay-stream.js';

/** The dependencies of the watch proxy, other than its upstream callers. */
export interface WatchDeps {
  nowMs(): number;
  /** Calls `callback` in the next turn. */
  defer(callback: () => void): void;
  budgetBytes(): number;
  /** Called with the keys of events before clients get them, so that no client reads an older value after an event. */
  invalidateCachedReads(keys: Iterable<Bytes>): void;
}

/** Limits fan-out, so that one event cannot fill thousands of buffers at once. Matches the buffer pool's size. */
const clientsPerTurn = 64;
/** A client that reads nothing for this long loses its upstream stream, if a replay has starved half as long. */
export const stalledMs = 1_000;
/** How long a feed without watchers waits for a client to reconnect, unless too many feeds are idle. */
const feedIdleMsMax = 30_000;
const idleFeedsMax = 1_000;

export class Scheduler {
  readonly budget: MemoryBudget;
  /** The replays that have watchers. */
  readonly replays = new Set<Replay>();
  /** The feeds without watchers, each with the time when it became idle. Oldest first. */
  readonly idleFeeds = new Map<Feed, number>();
  /** When a replay or an idle feed last ended, and so freed some user's quota. */
  quotaFreedMs = Number.NEGATIVE_INFINITY;
  /** The number of client responses that reused an upstream response. */
  joinedResponses = 0;
  /** Clients with something to send, longest waiting first. */
  readonly #readyClients = new Fifo<ClientWatches>();
  /** The size of the events cached since the queue of ready clients was last empty. */
  #undeliveredBytes = 0;
  #isScheduled = false;
  /** The clients that `onClientRead` has served in this turn. */
  readonly #readers = new Set<ClientWatches>();
  /** The clients under backpressure, each with its last read time and unread bytes. Longest stalled first. */
  readonly #blocked = new Map<ClientWatches, { readonly readMs: number; queuedBytes: number }>();

  constructor(readonly deps: WatchDeps) {
    this.budget = new MemoryBudget(deps.budgetBytes);
  }

  cache(batch: EventBatch, feed: Feed): void {
    this.joinedResponses += Math.max(0, feed.watchers.size - 1);
    this.#undeliveredBytes += this.budget.cache(batch, feed);
    if (!this.#isScheduled) this.deliver(clientsPerTurn);
    this.enforceBudget();
  }

  enforceBudget(): void {
    // Deliver to the ready clients first, if trimming the cache would evict events that they still need.
    if (this.#undeliveredBytes > this.budget.trimTargetBytes) this.deliver();
    for (const client of this.#blocked.keys()) {
      if (!this.budget.isExceeded) break;
      client.release();
    }
    this.budget.trim();
  }

  /** Gives the client a turn soon. */
  wake(client: ClientWatches): void {
    if (!client.isScheduled) this.#readyClients.push(client);
    client.isScheduled = true;
  }

  /** Gives up to `count` clients their turn now, and the others later. */
  deliver(count = this.#readyClients.size): void {
    for (let left = count; left > 0; left--) {
      const client = this.#readyClients.shift();
      if (client === undefined) break;
      client.isScheduled = false;
      client.pump();
    }
    if (this.#readyClients.size === 0) this.#undeliveredBytes = 0;
    else this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.deps.defer(() => {
      this.#isScheduled = false;
      this.#readers.clear();
      this.deliver(clientsPerTurn);
    });
  }

  /**
   * Sends more to a client that has read its data. Only `clientsPerTurn` clients are served at once, because output
   * stays in memory until the turn ends. A thousand clients that read in the same turn would each add a full buffer.
   */
  onClientRead(client: ClientWatches): void {
    this.#blocked.delete(client);
    if (this.#readers.size < clientsPerTurn) this.#readers.add(client);
    if (this.#readers.has(client)) client.pump();
    else this.wake(client);
    this.#schedule();
  }

  /** Records whether the client is under backpressure. Called after each `pump`. */
  updateBlocked(client: ClientWatches): void {
    if (client.isClosed || client.outbox.isDrained) this.#blocked.delete(client);
    else if (!this.#blocked.has(client))
      this.#blocked.set(client, { readMs: this.deps.nowMs(), queuedBytes: client.call.queuedBytes });
  }

  /** Closes the feeds that nobody uses, because they count against their users' quotas. */
  closeIdleFeeds(): void {
    for (const feed of this.idleFeeds.keys()) {
      this.quotaFreedMs = this.deps.nowMs();
      feed.group.closeFeed(feed);
    }
  }

  /** `isAnyWaiting` says that a watcher waits for quota. */
  tick(nowMs: number, isAnyWaiting: boolean): void {
    for (const [feed, sinceMs] of this.idleFeeds) {
      if (nowMs - sinceMs < (this.idleFeeds.size > idleFeedsMax ? stalledMs : feedIdleMsMax)) break;
      feed.group.closeFeed(feed);
    }
    this.#measureBlocked(nowMs);
    // A stalled client's replay keeps its upstream stream and its quota, which another replay or a waiting watcher may
    // need. For each of those, close one stalled replay. Its events stay, because a client that reads steadily can look
    // stalled for over a second behind its socket's buffers.
    let starved = Number(isAnyWaiting);
    for (const replay of this.replays) {
      if (replay.isEmpty) this.replays.delete(replay);
      else replay.tick(nowMs);
      if (replay.starvedMs >= stalledMs / 2) starved++;
    }
    for (const [client, { readMs }] of this.#blocked) {
      if (starved === 0 || nowMs - readMs < stalledMs) break;
      if (client.replay?.close()) starved--;
    }
    this.enforceBudget();
    if (this.#readyClients.size > 0) this.#schedule();
  }

  /** Totals the unread bytes of blocked clients. A client that has read some moves to the end of the eviction order. */
  #measureBlocked(nowMs: number): void {
    this.budget.queuedBytes = 0;
    for (const [client, blocked] of [...this.#blocked]) {
      const { queuedBytes } = client.call;
      this.budget.queuedBytes += queuedBytes;
      if (queuedBytes < blocked.queuedBytes && this.#blocked.delete(client))
        this.#blocked.set(client, { readMs: nowMs, queuedBytes });
      blocked.queuedBytes = queuedBytes;
    }
  }
}
