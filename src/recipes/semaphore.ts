/**
 * Semaphores: locks that allow a fixed number of concurrent holders.
 *
 * All clients join one wait queue, whose first `size` entries hold permits. The first waiter watches all holders. Every
 * other waiter watches only the key before its own, which its owner rewrites on acquiring a permit. A release therefore
 * wakes only two waiters, however long the queue is.
 */

import { randomUUID } from 'node:crypto';
import { checkNoOptions } from '../base/call-options.js';
import { blockersOfLock, permitValue } from '../base/keys/lock-keys.js';
import {
  LockEndedError,
  LockHandle,
  type LockOptions,
  type Namespace,
  type Pair,
  retry,
  untilChanged,
  WaitQueue,
  type WaitQueueEntry,
} from '../client/index.js';
import { withErrorContext } from './error-context.js';
import { checkedName } from './names.js';

/** A lock that up to `size` clients can hold at once, as returned by `semaphore`. */
export interface Semaphore {
  /**
   * Acquires a permit. Resolves when the semaphore has fewer than `size` other holders. Permits are granted in request
   * order.
   */
  acquire(options?: LockOptions): Promise<LockHandle>;
}

/**
 * Returns a semaphore that allows up to `size` concurrent holders. All clients must use the same size.
 *
 *     await using permit = await semaphore(etcd, 'crawlers', 5).acquire();
 */
export function semaphore(etcd: Namespace, name: string, size: number): Semaphore;
export function semaphore(etcd: Namespace, name: string, size: number, unexpected: object = {}): Semaphore {
  checkNoOptions(unexpected);
  checkedName(name, 'the name of a semaphore');
  if (!Number.isInteger(size) || size < 1)
    throw new RangeError(`semaphore '${name}': the size must be a whole number of at least 1, not ${size}`);
  return {
    async acquire(options = {}) {
      const waitQueue = new WaitQueue(etcd, name, { key: `${name}/${randomUUID()}` });
      const admit = (entry: WaitQueueEntry, signal: AbortSignal) => untilAdmitted(etcd, { name, size, entry }, signal);
      return new LockHandle(
        await withErrorContext(`semaphore '${name}'`, waitQueue.wait(permitValue.ofSize(size), options, admit)),
      );
    },
  };
}

const endsWithUuid = /\/[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

interface Waiter {
  readonly name: string;
  readonly size: number;
  readonly entry: WaitQueueEntry;
}

/** A waiter's position in the queue. */
interface Position {
  /** The number of entries ahead of the waiter. Counting may stop at `size + 1`. */
  readonly ahead: number;
  readonly predecessor: Pair | undefined;
  readonly isLast: boolean;
  readonly revision: number;
}

async function untilAdmitted(etcd: Namespace, waiter: Waiter, signal: AbortSignal): Promise<void> {
  const { name, size, entry } = waiter;
  const all = { prefix: `${name}/` };
  for (;;) {
    const { ahead, predecessor, isLast, revision } = await positionOf(etcd, waiter, signal);
    if (ahead < size) return isLast ? undefined : notifyNext(etcd, entry, signal);
    const next = { revision: revision + 1, signal };
    // Watch the predecessor only if it is a semaphore's key, because other keys are never rewritten.
    if (ahead > size && predecessor !== undefined && endsWithUuid.test(predecessor.key))
      await untilChanged(etcd, predecessor.keyBytes, next);
    else await untilChanged(etcd, all, { ...next, only: 'delete' });
  }
}

async function positionOf(etcd: Namespace, { name, size, entry }: Waiter, signal: AbortSignal): Promise<Position> {
  const all = etcd.at({ prefix: `${name}/` });
  const isOwn = blockersOfLock(name);
  const order = { sortBy: 'createRevision', keysOnly: true } as const;
  const older = { ...order, maxCreateRevision: entry.revision - 1 };
  const read = async (limits: { readonly first: number; readonly last: number }) => {
    const first = all.list({ ...order, limit: limits.first });
    const last = all.list({ ...older, order: 'descending', limit: limits.last });
    const txn = etcd.txn().if(entry.exists).then(first, last);
    const done = await retry(() => txn.commit({ signal }), signal);
    if (!done.succeeded) throw new LockEndedError('lost', `'${entry.key}' was deleted`);
    return done;
  };
  let found = await read({ first: size + 1, last: 1 });
  // If keys of a nested name are mixed in, read all keys to find ours.
  if (!found.results.every(({ pairs }) => pairs.every(({ key }) => isOwn(key))))
    found = await read({ first: 0, last: 0 });
  const [first, last] = found.results;
  const ahead = first.pairs.filter(({ key, createRevision }) => isOwn(key) && createRevision < entry.revision).length;
  const predecessor = last.pairs.find(({ key }) => isOwn(key));
  return { ahead, predecessor, isLast: first.count === ahead + 1, revision: found.revision };
}

async function notifyNext(etcd: Namespace, entry: WaitQueueEntry, signal: AbortSignal): Promise<void> {
  const put = etcd.at(entry.key).put(permitValue.holds, { lease: entry.lease });
  await retry(() => etcd.txn().if(entry.exists).then(put).commit({ signal }), signal);
}
