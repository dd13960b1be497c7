/** The proxy's `Watch`. It coalesces the watches of all clients into a few upstream watches. */
import type { Bytes } from '../../../base/bytes.js';
import { errors } from '../../../wire/errors.js';
import type { Call, Method } from '../../../wire/grpc/service.js';
import { WatchRequest } from '../../../wire/messages/watch-request.js';
import { decodeFailure, streamDecodeError } from '../../../wire/proto/failure.js';
import { tokenOf } from '../identity.js';
import type { Namespace } from '../namespace.js';
import { PerTokenPool, TokenCaller } from '../per-token-pool.js';
import { ClientWatches, streamBytes } from './client-watches.js';
import { Scheduler, type WatchDeps } from './scheduler.js';
import { WatchCaller } from './watch-caller.js';
import { WatchGroup } from './watch-group.js';
import { WatcherMemory } from './watcher-memory.js';

/** How often the memory of the watchers is counted. */
const countMs = 500;

export interface WatchStats {
  /** The number of client watches. */
  readonly watchers: number;
  /** The number of upstream watches. */
  readonly feeds: number;
  /** The number of client watches that share another's upstream watch. */
  readonly joinedWatchers: number;
  /** The number of client responses that reused an upstream response. */
  readonly joinedResponses: number;
  /** The memory used by the cache, and by the events that are held for clients. */
  readonly windowBytes: number;
}

export class WatchProxy implements Method {
  readonly kind = 'bidi';
  readonly isLongLived = true;
  readonly #scheduler: Scheduler;
  readonly #groups: PerTokenPool<WatchGroup>;
  readonly #request = new WatchRequest();
  readonly #memory: WatcherMemory;
  #countedMs = 0;

  constructor(callers: WatchGroup['callers'], deps: WatchDeps, namespace?: Namespace, memory = new WatcherMemory()) {
    this.#memory = memory;
    this.#scheduler = new Scheduler(deps);
    this.#groups = new PerTokenPool(new WatchCaller(callers.shared, namespace), (shared, token) => {
      const replays = new TokenCaller(new WatchCaller(callers.replays, namespace), token);
      return new WatchGroup({ shared, replays }, this.#scheduler);
    });
  }

  open(call: Call): void {
    if (this.#memory.admit(streamBytes)) call.state = new ClientWatches(call, this.#groups.of(tokenOf(call)));
    else call.fail(errors.tooManyWatchers.code, errors.tooManyWatchers.text);
  }

  #count(nowMs: number): void {
    this.#countedMs = nowMs;
    let bytes = 0;
    for (const { clients } of this.#groups.all()) for (const each of clients) bytes += each.memoryBytes;
    this.#memory.usedBytes = bytes;
  }

  message(call: Call, bytes: Bytes, start: number, end: number): void {
    const client = call.state;
    if (!(client instanceof ClientWatches)) return;
    const failure = this.#request.decode(bytes, start, end);
    if (failure !== decodeFailure.none) return client.fail(streamDecodeError(failure));
    const { union } = this.#request;
    if (union.kind === 'create') client.create(union, (bytes) => this.#memory.admit(bytes));
    else if (union.kind === 'cancel') client.cancel(union.watchId);
    else if (union.kind === 'progress') client.requestProgress();
  }

  canceled(call: Call): void {
    if (call.state instanceof ClientWatches) call.state.close();
  }

  drained(call: Call): void {
    if (call.state instanceof ClientWatches) this.#scheduler.onClientRead(call.state);
  }

  isBehind(call: Call): boolean {
    return call.state instanceof ClientWatches && call.state.isBehind;
  }

  beforeEnd(call: Call): void {
    if (call.state instanceof ClientWatches) call.state.sendPositions();
  }

  /** Called when the cluster has been restored from a backup. */
  restored(): void {
    for (const group of this.#groups.all()) group.restored();
  }

  tick(nowMs: number): void {
    if (nowMs - this.#countedMs >= countMs) this.#count(nowMs);
    this.#groups.tick(nowMs);
    const isAnyWaiting = [...this.#groups.all()].some(({ waiting }) => waiting.size > 0);
    this.#scheduler.tick(nowMs, isAnyWaiting);
  }

  stats(): WatchStats {
    const { replays, joinedResponses, budget } = this.#scheduler;
    const all = [...this.#groups.all()];
    const feeds = all.flatMap((group) => [...group.feeds.values()]);
    const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);
    const served = feeds.map(({ watchers }) => [...watchers].filter(({ state }) => state !== 'replaying').length);
    return {
      watchers: sum(all.flatMap(({ clients }) => [...clients].map(({ watchers }) => watchers.size))),
      feeds: feeds.length + sum([...replays].map(({ upstreamWatches }) => upstreamWatches)),
      joinedWatchers: sum(served.map((count) => Math.max(0, count - 1))),
      joinedResponses,
      windowBytes: budget.cachedBytes + budget.heldBytes,
    };
  }

  close(): void {
    this.#groups.close();
  }
}
