/** Scans a queue for its next items, and waits for new ones. */
import { setTimeout as sleep } from 'node:timers/promises';
import { check } from '../../base/check.js';
import { timerMsMax } from '../../base/timers/timer-limit.js';
import {
  type CallOptions,
  type Listing,
  type Namespace,
  type Pair,
  QuotaExceededError,
  retry,
  signalOf,
  WatchCompactedError,
} from '../../client/index.js';
import { firstOwnKeys, numericRange, type Range } from '../names.js';
import { batchSizeMax, type QueueLayout } from './layout.js';

/** The polling interval while a quota rejects the watch. Waiting for quota would delay the items. */
const pollMs = 500;

/** The number of a queue's items in each state. */
export interface QueueCounts {
  /** Items that a worker can take now, including those that are due or whose worker has died. */
  readonly ready: number;
  /** Items that wait for their `delayMs` or their backoff. */
  readonly delayed: number;
  /** Items that a worker holds. */
  readonly running: number;
  /** Items that have used their attempts, or that `Item.fail` has given up. */
  readonly failed: number;
}

/** The key range that holds the next items. */
export type Window = Range;

/** The result of scanning for ready items. */
export interface Scan {
  readonly ready: readonly Pair[];
  readonly revision: number;
}

/** The result of scanning all sections of the queue. */
export interface FullScan extends Scan {
  readonly window: Window | undefined;
  /** Delayed items that are now due. */
  readonly due: readonly Pair[];
  /** True if some taken items may have lost their workers. */
  readonly mayHaveOrphans: boolean;
}

/**
 * The number of items in a scan window. To return the first key of a range, etcd visits all its keys, including those
 * deleted since the last compaction. A worker therefore scans only its window until that is empty.
 */
const windowItems = 1_000;
/** A count is trusted if a sample of this many keys all belong to the queue. */
const sampleKeys = 32;

export class QueueMonitor {
  readonly #keys: Namespace;
  readonly #layout: QueueLayout;

  constructor(keys: Namespace, layout: QueueLayout) {
    this.#keys = keys;
    this.#layout = layout;
  }

  async scanWindow(window: Window, limit: number, signal: AbortSignal): Promise<Scan> {
    const { pairs, revision } = await firstOwnKeys(this.#keys, window, { isOwn: this.#layout.isOwn, limit, signal });
    return { ready: pairs, revision };
  }

  /** Scans for items that could precede `end`. Without `end`, scans the whole queue and picks a new window. */
  async scanAll(limit: number, nowMs: number, signal: AbortSignal, end?: string): Promise<FullScan> {
    const [keys, layout] = [this.#keys, this.#layout];
    const ready = { ...numericRange(layout.ready()), ...(end !== undefined && { to: end }) };
    const due = { ...numericRange(layout.later()), to: layout.later(nowMs + 1) };
    const sample = (section: string) => keys.at(numericRange(section)).list({ limit: sampleKeys, keysOnly: true });
    const txn = keys
      .txn()
      .then(
        keys.at(ready).list({ limit }),
        keys.at(ready).list({ limit: windowItems, keysOnly: true }),
        keys.at(due).list({ limit: batchSizeMax }),
        sample(layout.taken()),
        sample(layout.worker()),
      );
    const done = await retry(() => txn.commit({ signal }), signal);
    check(done.succeeded, 'a transaction without conditions succeeds');
    const [first, next, delayed, taken, workers] = done.results;
    const pairs = next.pairs.filter(({ key }) => layout.isOwn(key));
    const [from, to] = [pairs[0]?.key, end ?? pairs.at(-1)?.key];
    return {
      ready: await this.#ownPairs(first, ready, signal),
      revision: done.revision,
      window: from === undefined || to === undefined || from === to ? undefined : { from, to },
      due: await this.#ownPairs(delayed, due, signal),
      mayHaveOrphans: taken.count !== workers.count || !this.#areOwn(taken) || !this.#areOwn(workers),
    };
  }

  /** The number of items that are ready. */
  async size(options: CallOptions): Promise<number> {
    const ready = numericRange(this.#layout.ready());
    const signal = signalOf(options);
    const sample = await this.#keys.list(ready, { ...options, limit: sampleKeys, keysOnly: true });
    return this.#countOwn(ready, sample, { ...options, signal });
  }

  /** Counts the items in each state, at one revision. Default: the latest. */
  async counts(options: CallOptions, revision?: number): Promise<QueueCounts> {
    const [keys, layout] = [this.#keys, this.#layout];
    const signal = signalOf(options);
    const [later, firstNotDue] = [numericRange(layout.later()), layout.later(Date.now() + 1)];
    const sections = [layout.ready(), layout.taken(), layout.worker(), layout.failed()].map(numericRange);
    const ranges = [...sections, { ...later, to: firstNotDue }, { ...later, from: firstNotDue }];
    const samples = ranges.map((range) => keys.at(range).list({ limit: sampleKeys, keysOnly: true, revision }));
    const { results } = await keys
      .txn()
      .then(...samples)
      .commit(options);
    const [ready = 0, taken = 0, running = 0, failed = 0, due = 0, delayed = 0] = await Promise.all(
      results.map((sample, at) =>
        this.#countOwn(
          ranges[at] as Range,
          { ...sample, revision: revision ?? sample.revision },
          { ...options, signal },
        ),
      ),
    );
    // Due items and orphans move to `ready` only when a worker looks for its next item.
    return { ready: ready + due + taken - running, delayed, running, failed };
  }

  /** Counts this queue's keys in a range, at the revision of its sample. */
  async #countOwn(range: Range, sample: Listing<Uint8Array>, options: CallOptions): Promise<number> {
    if (this.#areOwn(sample)) return sample.count;
    let count = 0;
    for await (const { key } of this.#keys.range(range, { ...options, revision: sample.revision, keysOnly: true }))
      if (this.#layout.isOwn(key)) count++;
    return count;
  }

  #areOwn({ pairs }: Listing<Uint8Array>): boolean {
    return pairs.every(({ key }) => this.#layout.isOwn(key));
  }

  /** Returns this queue's pairs from a listing. Rereads the range if a nested queue's keys may have displaced them. */
  async #ownPairs(listing: Listing<Uint8Array>, range: Range, signal: AbortSignal): Promise<readonly Pair[]> {
    if (this.#areOwn(listing)) return listing.pairs;
    const options = { isOwn: this.#layout.isOwn, limit: listing.pairs.length, signal };
    return (await firstOwnKeys(this.#keys, range, options)).pairs;
  }

  /** Resolves when an item may have become available since `revision`. */
  async untilAvailable(revision: number, signal: AbortSignal): Promise<void> {
    const dueMs = await this.#nextDue(signal);
    // This range spans the sections from `later` to `worker`, and excludes the keys of idle workers.
    const watch = this.#keys.watch(
      { from: this.#layout.later(), to: this.#layout.worker('~') },
      { revision: revision + 1, signal, waitsForQuota: false },
    );
    const waitMs = Math.min(Math.max(dueMs - Date.now(), 0), timerMsMax);
    const timer = setTimeout(() => watch.close(), waitMs);
    try {
      let moved = '';
      for await (const { type, key } of watch) {
        if (!this.#layout.isOwn(key)) continue;
        const item = this.#layout.itemNameOf(key);
        const isAdded = type === 'put' && (key === this.#layout.ready(item) || key.startsWith(this.#layout.later()));
        // An item that is deleted together with its worker key is not orphaned: it is done, or has moved.
        const isOrphaned = type === 'delete' && key === this.#layout.worker(item) && item !== moved;
        if (isAdded || isOrphaned) return;
        if (type === 'delete' && key === this.#layout.taken(item)) moved = item;
      }
    } catch (cause) {
      if (cause instanceof QuotaExceededError)
        await sleep(pollMs, undefined, { signal }).catch(() => signal.throwIfAborted());
      else if (!(cause instanceof WatchCompactedError)) throw cause;
    } finally {
      clearTimeout(timer);
    }
  }

  /** When the next item is due. */
  async #nextDue(signal: AbortSignal): Promise<number> {
    const options = { isOwn: this.#layout.isOwn, limit: 1, keysOnly: true, signal };
    const { pairs } = await firstOwnKeys(this.#keys, numericRange(this.#layout.later()), options);
    return this.#layout.dueMsOf(pairs[0]?.key ?? '') ?? Number.POSITIVE_INFINITY;
  }
}
