/**
 * Queues compatible with Go's `recipe` package. Taking an item deletes it, so it is lost if its worker dies. The queue
 * in `queue/` redelivers such items instead.
 */

import { randomInt, randomUUID } from 'node:crypto';
import { checkerFor, checkNoOptions, noToken } from '../base/call-options.js';
import { childOf } from '../base/keys/lock-keys.js';
import { anySignal } from '../base/timers/any-signal.js';
import { preciseWallClock } from '../base/timers/wall-clock.js';
import {
  abortable,
  EtcdError,
  LeaseEndedError,
  type Limits,
  type LockOptions,
  type Namespace,
  type Pair,
  QuotaExceededError,
  retry,
  signalOf,
  untilChanged,
  WaitQueue,
} from '../client/index.js';
import { markTimeoutAmbiguous, withErrorContext } from './error-context.js';
import { checkGoAddOptions } from './mistyped-options.js';
import { checkedName, firstOwnKeys } from './names.js';
import { retryOverQuota } from './retry-over-quota.js';

/** A queue that you can share with Go clients, as returned by `goQueue`. */
export interface GoQueue {
  /**
   * Adds an item. If the connection fails during the call, the call tries again, which may add the item twice. Once the
   * call has resolved, the item has been added at least once.
   */
  add(value: string | Uint8Array, limits?: Limits): Promise<void>;
  /**
   * Removes and returns the first item, waiting if the queue is empty. If the call rejects with `outcomeUnknown`, an
   * item may be lost: the cluster may have removed it, although you never received it. If you abort the call just as it
   * removes an item, it puts the item back, or returns it to you if a quota or a lack of space prevents that. If the
   * cluster is slow, the call rejects after a second, and the client puts the item back before it closes.
   */
  take(options?: LockOptions): Promise<Pair>;
}

const checkGoTakeOptions = checkerFor('take', ['ttlSeconds', 'lease'], noToken);

/** Under contention, a worker picks from up to this many items. */
const candidatesMax = 32;
/** How long an aborted caller waits to learn whether it has removed an item, so that an outage does not block it. */
const removalMsMax = 1000;

/**
 * Returns a queue that is compatible with Go's `recipe.NewQueue`. Items are ordered by the time at which they were
 * added, as read from each producer's own clock.
 *
 *     await goQueue(etcd, 'jobs').add('42.png');
 */
export function goQueue(etcd: Namespace, name: string): GoQueue;
export function goQueue(etcd: Namespace, name: string, unexpected: object = {}): GoQueue {
  checkNoOptions(unexpected);
  checkedName(name, 'the name of a queue');
  const what = `queue '${name}'`;
  return {
    async add(value, limits = {}) {
      checkGoAddOptions(limits);
      const signal = signalOf(limits);
      const ref = etcd.at(`${name}/${nextTimestampNs()}-${randomUUID()}`);
      const txn = etcd.txn().if(ref.version.equals(0)).then(ref.put(value));
      await withErrorContext(what, markTimeoutAmbiguous(retry(() => txn.commit({ signal }), signal)));
    },
    take: (options = {}) => withErrorContext(what, takeFirst(etcd, name, options)),
  };
}

const wallMs = preciseWallClock(Date, performance);
let lastNs = 0n;

/** Returns a strictly increasing Unix time in nanoseconds, the unit that Go uses in item keys. */
function nextTimestampNs(): bigint {
  const now = BigInt(Math.trunc(wallMs() * 1000)) * 1000n;
  lastNs = now > lastNs ? now : lastNs + 1n;
  return lastNs;
}

export async function takeFirst(etcd: Namespace, name: string, options: LockOptions): Promise<Pair> {
  checkGoTakeOptions(options);
  const signal = signalOf(options);
  for (;;) {
    const first = await tryTake(etcd, name, signal);
    if (typeof first === 'object') return first;
    try {
      return await waitAndTake(etcd, name, { ...options, signal });
    } catch (cause) {
      // Nothing is held yet, so the wait can restart with another lease.
      if (options.lease !== undefined || !(cause instanceof LeaseEndedError && cause.reason === 'lost')) throw cause;
    }
  }
}

/** Waits behind the other idle workers, so that only the first of them watches the queue. */
async function waitAndTake(etcd: Namespace, name: string, options: LockOptions): Promise<Pair> {
  // Keep this key outside the queue's prefix, because Go clients treat every key there as an item.
  const idle = `__${name}/idle`;
  const waiters = new WaitQueue(etcd, idle, { key: `${idle}/${randomUUID()}`, filter: childOf(`${idle}/`) });
  const acquired = await waiters.wait('', options).catch((cause: unknown) => {
    // If a quota rejects the waiter's key, this worker watches the queue itself.
    if (!(cause instanceof QuotaExceededError)) throw cause;
  });
  const lease = acquired?.entry.lease ?? options.lease;
  const signal = lease === undefined ? options.signal : anySignal(lease.signal, options.signal);
  try {
    for (;;) {
      // Check the lease only between removals. Interrupting a removal could lose an item silently.
      signal?.throwIfAborted();
      const found = await tryTake(etcd, name, options.signal);
      if (typeof found === 'object') return found;
      await untilChanged(etcd, { prefix: `${name}/` }, { revision: found + 1, only: 'put', signal });
    }
  } finally {
    acquired?.leave().catch(() => {});
  }
}

/**
 * Matches an item's key after the queue name: one segment, or a priority and a number. Other keys belong to nested
 * queues.
 */
const itemPattern = /^(?:[^/]*|\d{5}\/\d{16})$/;

/** Returns the part of a key that all items of one priority share. */
const priorityOf = (key: string) => key.slice(0, key.lastIndexOf('/'));

/** Takes an item without waiting. If the queue is empty, resolves to the revision of that read. */
async function tryTake(etcd: Namespace, name: string, signal: AbortSignal | undefined): Promise<Pair | number> {
  // `0` follows `/` in ASCII, so this range covers the prefix.
  const all = { from: `${name}/`, to: `${name}0` };
  const isOwn = (key: string) => itemPattern.test(key.slice(all.from.length));
  for (let limit = 1; ; limit = Math.min(limit * 2, candidatesMax)) {
    const { pairs, revision } = await firstOwnKeys(etcd, all, { isOwn, limit, signal });
    const candidates = pairs.filter(({ key }) => priorityOf(key) === priorityOf(pairs[0]?.key ?? ''));
    const pair = candidates[randomInt(Math.max(candidates.length, 1))];
    if (pair === undefined) return revision;
    if (await markTimeoutAmbiguous(remove(etcd, pair, signal))) return pair;
  }
}

/**
 * Deletes an item, or resolves to false if another worker took it first. If the caller aborts meanwhile, the item is
 * put back. It is returned to the caller instead (as true) in two cases: the cluster has no capacity for it, and the
 * process may be about to exit; or its key has been reused, since Go renumbers an emptied priority from 0.
 */
async function remove(etcd: Namespace, pair: Pair, signal: AbortSignal | undefined): Promise<boolean> {
  const item = etcd.at(pair.keyBytes);
  // Do not retry, because after a lost response we cannot tell which worker deleted the item.
  const removal = etcd.txn().if(item.modRevision.equals(pair.modRevision)).then(item.delete()).commit();
  const putBack = () => etcd.txn().if(item.version.equals(0)).then(item.put(pair.valueBytes)).commit();
  let latePutBack: Promise<unknown> | undefined;
  const taking = abortable(removal, signal).then(
    ({ succeeded }) => succeeded,
    async (cause: unknown) => {
      const result = await abortable(removal, signalOf({ timeoutMs: removalMsMax })).catch(() => {
        latePutBack = removal
          .then(async ({ succeeded }) => succeeded && retryOverQuota(putBack, undefined))
          .catch(() => {});
      });
      if (result?.succeeded && (await putBack().then(({ succeeded }) => !succeeded, lacksCapacity))) return true;
      throw cause;
    },
  );
  etcd.finishBeforeClose(taking.catch(() => latePutBack));
  return taking;
}

const lacksCapacity = (cause: unknown) =>
  cause instanceof EtcdError && cause.is('quotaExceeded', 'rateExceeded', 'noSpace');
