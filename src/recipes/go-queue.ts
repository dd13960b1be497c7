/**
 * The queues of Go's package `recipe`, for programs that share one with Go programs. Taking an item deletes it, so it is
 * lost if its worker dies. Ours, in `queue/`, hands it to somebody else then.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { anyOf } from '../base/any-of.js';
import {
  abortable,
  LeaseEndedError,
  type Limits,
  type LockOptions,
  type Namespace,
  type Pair,
  retry,
  signalOf,
  untilChanged,
  WaitQueue,
} from '../client/index.js';
import { withErrorContext } from './error-context.js';
import { checkedName, childOf, firstOwn } from './names.js';

export interface GoQueue {
  /** Adds an item. If the connection fails during the call, the item may be added twice, but it is never lost. */
  add(value: string | Uint8Array, limits?: Limits): Promise<void>;
  /**
   * Removes and returns the first item, waiting if the queue is empty. If the call rejects because the connection
   * failed, an item may be lost.
   */
  take(options?: LockOptions): Promise<Pair>;
}

/** Workers that are in each other's way choose among so many items at most. */
const choiceMax = 32;

/**
 * Returns a queue that is compatible with Go's `recipe.NewQueue`. Items are ordered by the clocks of their producers.
 *
 *     await goQueue(etcd, 'jobs').add('42.png');
 */
export function goQueue(etcd: Namespace, name: string): GoQueue {
  checkedName(name, 'the name of a queue');
  const what = `queue '${name}'`;
  return {
    async add(value, limits = {}) {
      const signal = signalOf(limits);
      const ref = etcd.at(`${name}/${nanoseconds()}-${randomUUID()}`);
      const txn = etcd.txn().if(ref.version.equals(0)).then(ref.put(value));
      await withErrorContext(
        what,
        retry(() => txn.commit({ signal }), signal),
      );
    },
    take: (options = {}) => withErrorContext(what, takeFirst(etcd, name, options)),
  };
}

let last = 0n;

/** The time as Go writes it. It rises with each call. */
function nanoseconds(): bigint {
  const now = BigInt(Math.trunc((performance.timeOrigin + performance.now()) * 1000)) * 1000n;
  last = now > last ? now : last + 1n;
  return last;
}

export async function takeFirst(etcd: Namespace, name: string, options: LockOptions): Promise<Pair> {
  const signal = signalOf(options);
  for (;;) {
    const first = await takeNow(etcd, name, signal);
    if (typeof first === 'object') return first;
    try {
      return await takeInTurn(etcd, name, { ...options, signal });
    } catch (cause) {
      // Nothing is held yet, so the wait can begin again with another lease.
      if (options.lease !== undefined || !(cause instanceof LeaseEndedError && cause.reason === 'lost')) throw cause;
    }
  }
}

/** Only the first of all who wait watches the queue. */
async function takeInTurn(etcd: Namespace, name: string, options: LockOptions): Promise<Pair> {
  // Go takes each key that begins with the name, so this one must not.
  const idle = `__${name}/idle`;
  const waiters = new WaitQueue(etcd, idle, { key: `${idle}/${randomUUID()}`, filter: childOf(`${idle}/`) });
  const { entry, leave } = await waiters.wait('', options);
  const signal = anyOf(entry.lease.signal, options.signal);
  try {
    for (;;) {
      const found = await takeNow(etcd, name, signal);
      if (typeof found === 'object') return found;
      await untilChanged(etcd, { prefix: `${name}/` }, { revision: found + 1, only: 'put', signal });
    }
  } finally {
    leave().catch(() => {});
  }
}

/** What follows the name in the key of an item: one segment, or a priority and a number. Others belong to longer names. */
const itemShape = /^(?:[^/]*|\d{5}\/\d{16})$/;

/** Resolves to the revision in which the queue was empty, if there is nothing to take. */
async function takeNow(etcd: Namespace, name: string, signal: AbortSignal | undefined): Promise<Pair | number> {
  // A zero follows the slash in ASCII.
  const all = { from: `${name}/`, to: `${name}0` };
  const isOwn = (key: string) => itemShape.test(key.slice(all.from.length));
  for (let limit = 1; ; limit = Math.min(limit * 2, choiceMax)) {
    const { pairs, revision } = await firstOwn(etcd, all, { isOwn, limit, signal });
    const pair = pairs[randomInt(Math.max(pairs.length, 1))];
    if (pair === undefined) return revision;
    if (await remove(etcd, pair, signal)) return pair;
  }
}

/** Resolves to false if somebody else was faster. If the caller gives up meanwhile, the item is put back. */
async function remove(etcd: Namespace, pair: Pair, signal: AbortSignal | undefined): Promise<boolean> {
  const item = etcd.at(pair.keyBytes);
  // This is not repeated: if an answer was lost, nobody could tell whether the item is ours.
  const removal = etcd.txn().if(item.modRevision.equals(pair.modRevision)).then(item.delete()).commit();
  const putBack = async ({ succeeded }: { readonly succeeded: boolean }) => {
    if (succeeded) await etcd.txn().if(item.version.equals(0)).then(item.put(pair.valueBytes)).commit();
  };
  return (await abortable(removal, signal, putBack)).succeeded;
}
