/**
 * Priority queues compatible with Go's `recipe` package. Items are numbered within each priority. Every addition also
 * updates a counter key, so that concurrent producers cannot pick the same number. Go leaves that key's value empty. We
 * store the last number in it, to avoid listing the items.
 */

import { randomUUID } from 'node:crypto';
import { checkNoOptions } from '../base/call-options.js';
import {
  EtcdError,
  type Limits,
  type LockOptions,
  type Namespace,
  type Pair,
  retry,
  signalOf,
  untilChanged,
} from '../client/index.js';
import { markTimeoutAmbiguous, withErrorContext } from './error-context.js';
import { takeFirst } from './go-queue.js';
import { checkGoAddOptions } from './mistyped-options.js';
import { checkedName, numericRange } from './names.js';

/** A priority queue that you can share with Go clients, as returned by `goPriorityQueue`. */
export interface GoPriorityQueue {
  /** Adds an item. Priorities range from 0 to 65,535, and lower numbers come first. */
  add(value: string | Uint8Array, priority: number, limits?: Limits): Promise<void>;
  /** Removes and returns the first item, waiting if the queue is empty. Failures and aborts are as in `GoQueue`. */
  take(options?: LockOptions): Promise<Pair>;
}

const priorityMax = 65_535;

/**
 * Returns a priority queue that is compatible with Go's `recipe.NewPriorityQueue`.
 *
 *     await goPriorityQueue(etcd, 'jobs').add('42.png', 5);
 */
export function goPriorityQueue(etcd: Namespace, name: string): GoPriorityQueue;
export function goPriorityQueue(etcd: Namespace, name: string, unexpected: object = {}): GoPriorityQueue {
  checkNoOptions(unexpected);
  checkedName(name, 'the name of a priority queue');
  const what = `priority queue '${name}'`;
  return {
    async add(value, priority, limits = {}) {
      checkGoAddOptions(limits);
      if (!Number.isInteger(priority) || priority < 0 || priority > priorityMax)
        throw new RangeError(`${what}: the priority must be a whole number from 0 to ${priorityMax}, not ${priority}`);
      const prefix = `${name}/${String(priority).padStart(5, '0')}`;
      await withErrorContext(what, addLast(etcd, prefix, value, signalOf(limits)));
    },
    take: (options = {}) => withErrorContext(what, takeFirst(etcd, name, options)),
  };
}

async function addLast(
  etcd: Namespace,
  prefix: string,
  value: string | Uint8Array,
  signal: AbortSignal | undefined,
): Promise<void> {
  const counter = etcd.at(`__${prefix}`);
  const id = randomUUID();
  const listing = await retry(() => etcd.list(`__${prefix}`, { signal }), signal);
  let [seen, seenRevision] = [listing.pairs[0], listing.revision];
  for (;;) {
    const number = 1 + (parseCounter(seen) ?? (await lastNumber(etcd, prefix, signal)));
    const txn = etcd
      .txn()
      .if(counter.modRevision.equals(seen?.modRevision ?? 0))
      .then(counter.put(`${number} ${id}`), etcd.at(`${prefix}/${String(number).padStart(16, '0')}`).put(value))
      .else(counter.get());
    let unknownOutcome: EtcdError | undefined;
    const commit = () =>
      txn.commit({ signal }).catch((cause: unknown) => {
        if (cause instanceof EtcdError && cause.is('outcomeUnknown')) unknownOutcome = cause;
        throw cause;
      });
    const done = await markTimeoutAmbiguous(retry(commit, signal));
    if (done.succeeded || done.results[0]?.text().endsWith(id)) return;
    if (unknownOutcome !== undefined) {
      // Check whether the ambiguous attempt was applied. If so, the counter's first change since then has our ID.
      const first = await markTimeoutAmbiguous(
        untilChanged(etcd, `__${prefix}`, { revision: seenRevision + 1, signal }),
      );
      if (first === undefined) throw unknownOutcome;
      if (first.pair?.text().endsWith(id)) return;
    }
    [seen, seenRevision] = [done.results[0], done.revision];
  }
}

/** Returns the last item number, or undefined if a Go client added the last item. */
function parseCounter(counter: Pair | undefined): number | undefined {
  return counter?.text() ? Number.parseInt(counter.text(), 10) : undefined;
}

async function lastNumber(etcd: Namespace, prefix: string, signal: AbortSignal | undefined): Promise<number> {
  const last = async (limit: number) => {
    const options = { sortBy: 'key', order: 'descending', limit, keysOnly: true, signal } as const;
    const { pairs } = await retry(() => etcd.list(numericRange(`${prefix}/`), options), signal);
    return pairs.map(({ key }) => key.slice(prefix.length + 1));
  };
  const isNumber = (rest: string) => /^\d{16}$/.test(rest);
  const found = await last(1);
  // If the last key belongs to a nested queue, read all keys to find ours.
  return Number((found.every(isNumber) ? found : await last(0)).find(isNumber) ?? -1);
}
