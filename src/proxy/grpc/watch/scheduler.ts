/**
 * Shares the proxy's time and memory among the watches of all tokens.
 *
 * The client that has been stalled longest is evicted first. If the budget is exceeded, it loses the events that are
 * held for it and its upstream stream. If another replay is starved, it loses only the stream. It fetches the rest when
 * it reads. gRPC clients within their share are not evicted, because the excess then belongs to JSON clients.
 */
import type { Bytes } from '../../../base/bytes.js';
import type { ClientWatches } from './client-watches.js';
import type { EventBatch } from './event-batch.js';
import type { Feed } from './feed.js';
import { Fifo } from './fifo.js';
import { MemoryBudget } from './memory-budget.js';
import type { Replay } from './replay.js';

/** All that the watches depend on, apart from their calls. */
export interface WatchDeps {
  nowMs(): number;
  /** Calls `callback` in the next turn. */
  defer(callback: () => void): void;
  budgetBytes(): number;
  /** Called with the keys of events, before clients are sent the events. */
  changed(keys: Iterable<Bytes>): void;
}

/** Keeps one event from filling thousands of buffers at once. Matches the size of the connections' buffer pool. */
const clientsPerTurn = 64;
/** A client that has read nothing for this long loses its upstream stream to a replay that has waited half as long. */
export const stalledMs = 1_000;
/** Socket buffers can hide a client's reading for seconds, so a call is ended only after this long. */
const abandonedMs = 10_000;
/** How long a feed without watchers waits for a client to reconnect, unless there are too many. */
const idleMs = 30_000;
const idleFeedsMax = 1_000;

export class Scheduler {
  readonly budget: MemoryBudget;
  /** The replays that have watchers. */
  readonly replays = new Set<Replay>();
  /** Since when each feed has had no watchers, longest first. */
  readonly idleFeeds = new Map<Feed, number>();
  /** When a replay or an idle feed last ended, and so freed some user's quota. */
  freedMs = Number.NEGATIVE_INFINITY;
  /** The number of client responses that reused an upstream response. */
  joinedResponses = 0;
  /** Clients with something to send, longest waiting first. */
  readonly #due = new Fifo<ClientWatches>();
  /** The size of the events that were cached since no client was due. */
  #dueBytes = 0;
  #isScheduled = false;
  /** The clients that have been served in this turn because they have read. */
  readonly #readers = new Set<ClientWatches>();
  /** When each client that cannot take more has last read, and what it had yet to read. Longest stalled first. */
  readonly #blocked = new Map<ClientWatches, { readonly readMs: number; queuedBytes: number }>();

  constructor(readonly deps: WatchDeps) {
    this.budget = new MemoryBudget(deps.budgetBytes);
  }

  cache(batch: EventBatch, feed: Feed): void {
    this.joinedResponses += Math.max(0, feed.watchers.size - 1);
    this.#dueBytes += this.budget.cache(batch, feed);
    if (!this.#isScheduled) this.deliver(clientsPerTurn);
    this.fitBudget();
  }

  fitBudget(): void {
    // No event leaves the cache before the clients that are reading have had their turn.
    if (this.#dueBytes > this.budget.trimmedBytes) this.deliver();
    for (const [client, { readMs }] of this.#blocked) {
      if (!this.budget.isExceeded) break;
      if (client.outbox.isGrpc && !this.budget.isGrpcShareExceeded) continue;
      client.release(this.deps.nowMs() - readMs >= abandonedMs);
    }
    this.budget.trim();
  }

  /** Gives the client a turn soon. */
  wake(client: ClientWatches): void {
    if (!client.isWoken) this.#due.push(client);
    client.isWoken = true;
  }

  /** Gives up to `count` clients their turn now, and the others later. */
  deliver(count = this.#due.size): void {
    for (let left = count; left > 0; left--) {
      const client = this.#due.shift();
      if (client === undefined) break;
      client.isWoken = false;
      client.pump();
    }
    if (this.#due.size === 0) this.#dueBytes = 0;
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

  /** Called when a client has read something. Output is written at the end of a turn, so only some get more at once. */
  hasRead(client: ClientWatches): void {
    this.#blocked.delete(client);
    if (this.#readers.size < clientsPerTurn) this.#readers.add(client);
    if (this.#readers.has(client)) client.pump();
    else this.wake(client);
    this.#schedule();
  }

  /** Called after each turn of a client. */
  pumped(client: ClientWatches): void {
    if (client.isClosed || client.outbox.isDrained) this.#blocked.delete(client);
    else if (!this.#blocked.has(client))
      this.#blocked.set(client, { readMs: this.deps.nowMs(), queuedBytes: client.call.queuedBytes });
  }

  /** Closes the feeds that nobody uses, because they count against their users' quotas. */
  closeIdleFeeds(): void {
    for (const feed of this.idleFeeds.keys()) {
      this.freedMs = this.deps.nowMs();
      feed.group.closeFeed(feed);
    }
  }

  /** `isAnyWaiting` says that a watcher waits for quota. */
  tick(nowMs: number, isAnyWaiting: boolean): void {
    for (const [feed, sinceMs] of this.idleFeeds) {
      if (nowMs - sinceMs < (this.idleFeeds.size > idleFeedsMax ? stalledMs : idleMs)) break;
      feed.group.closeFeed(feed);
    }
    this.#measureBlocked(nowMs);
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
    this.fitBudget();
    if (this.#due.size > 0) this.#schedule();
  }

  #measureBlocked(nowMs: number): void {
    this.budget.queuedBytes = 0;
    for (const [client, blocked] of [...this.#blocked]) {
      const { queuedBytes } = client.call;
      if (!client.outbox.isHeldByCall) this.budget.queuedBytes += queuedBytes;
      if (queuedBytes < blocked.queuedBytes && this.#blocked.delete(client))
        this.#blocked.set(client, { readMs: nowMs, queuedBytes });
      blocked.queuedBytes = queuedBytes;
    }
  }
}
