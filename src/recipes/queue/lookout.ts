/** What a worker sees of a queue: its next items, and whether there is something new. */
import { check } from '../../base/check.js';
import { timerMsMax } from '../../base/timer-limit.js';
import { type Namespace, type Pair, retry, WatchCompactedError } from '../../client/index.js';
import { type Shelves, togetherMax } from './shelves.js';

/** The keys of the next items. */
export interface Window {
  readonly from: string;
  readonly to: string;
}

/** What one look at a queue has found. */
export interface Look {
  readonly ready: readonly Pair[];
  readonly revision: number;
}

/** What a look at the whole queue has found. */
export interface WholeLook extends Look {
  readonly window: Window | undefined;
  /** Items whose time has come. */
  readonly due: readonly Pair[];
  /** Some items have lost their workers. */
  readonly hasOrphans: boolean;
}

/**
 * To answer with the first key of a range, etcd visits all of them, and also those that were deleted since the last
 * compaction. So a worker looks only where this many items were, until it has found all of them taken.
 */
const windowItems = 1_000;

export class Lookout {
  readonly #keys: Namespace;
  readonly #shelves: Shelves;

  constructor(keys: Namespace, shelves: Shelves) {
    this.#keys = keys;
    this.#shelves = shelves;
  }

  async lookAhead(window: Window, limit: number, signal: AbortSignal): Promise<Look> {
    const { pairs, revision } = await retry(() => this.#keys.list(window, { limit, signal }), signal);
    return { ready: pairs, revision };
  }

  /** Looks at everything that can come before `end`. Without it, looks at the whole queue, and finds a new window. */
  async lookAround(limit: number, nowMs: number, signal: AbortSignal, end?: string): Promise<WholeLook> {
    const keys = this.#keys;
    const all = end === undefined ? { prefix: this.#shelves.ready() } : { from: this.#shelves.ready(), to: end };
    const next = keys.at(all).list({ limit: windowItems, keysOnly: true });
    const due = keys
      .at({ from: this.#shelves.later(), to: this.#shelves.later(nowMs + 1) })
      .list({ limit: togetherMax });
    const count = (prefix: string) => keys.at({ prefix }).list({ limit: 1, keysOnly: true });
    const txn = keys
      .txn()
      .then(keys.at(all).list({ limit }), next, due, count(this.#shelves.taken()), count(this.#shelves.worker()));
    const done = await retry(() => txn.commit({ signal }), signal);
    check(done.succeeded, 'a transaction without conditions succeeds');
    const [first, { pairs }, soon, taken, workers] = done.results;
    const [from, to] = [pairs[0]?.key, end ?? pairs.at(-1)?.key];
    return {
      ready: first.pairs,
      revision: done.revision,
      window: from === undefined || to === undefined || from === to ? undefined : { from, to },
      due: soon.pairs,
      hasOrphans: taken.count > workers.count,
    };
  }

  /** Resolves when there may be something to take that was not there at `revision`. */
  async untilNews(revision: number, signal: AbortSignal): Promise<void> {
    const dueMs = await this.#nextDue(signal);
    // The shelves stand in this order. What comes before them, such as the line of workers, is no news.
    const watch = this.#keys.watch(
      { from: this.#shelves.later(), to: this.#shelves.worker('~') },
      { revision: revision + 1, signal },
    );
    const waitMs = Math.min(Math.max(dueMs - Date.now(), 0), timerMsMax);
    const timer = setTimeout(() => watch.close(), waitMs);
    try {
      let moved = '';
      for await (const { type, key } of watch) {
        const item = this.#shelves.itemOf(key);
        const isAdded = type === 'put' && (key === this.#shelves.ready(item) || key.startsWith(this.#shelves.later()));
        // An item that leaves together with its worker is done, or on its way to another shelf.
        const isOrphaned = type === 'delete' && key === this.#shelves.worker(item) && item !== moved;
        if (isAdded || isOrphaned) return;
        if (type === 'delete' && key === this.#shelves.taken(item)) moved = item;
      }
    } catch (cause) {
      if (!(cause instanceof WatchCompactedError)) throw cause;
    } finally {
      clearTimeout(timer);
    }
  }

  /** When the next item is due. */
  async #nextDue(signal: AbortSignal): Promise<number> {
    const options = { limit: 1, keysOnly: true, signal };
    const { pairs } = await retry(() => this.#keys.list({ prefix: this.#shelves.later() }, options), signal);
    const [dueMs] = pairs[0]?.key.slice(this.#shelves.later().length).split('/') ?? [];
    return dueMs === undefined ? Number.POSITIVE_INFINITY : Number(dueMs);
  }
}
