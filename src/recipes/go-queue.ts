/**
 * The queues of Go's package `recipe`, for programs that share one with Go programs. Taking an item deletes it, so it is
 * lost if its worker dies. Ours, in `queue/`, hands it to somebody else then.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { anyOf } from '../base/any-of.js';
import {
  type LockOptions,
  type Namespace,
  type Pair,
  retry,
  signalOf,
  untilChanged,
  WaitQueue,
} from '../client/index.js';
import { explained } from './explained.js';

export interface GoQueue {
  /** If the connection breaks meanwhile, the item may be added twice, but it is not lost. */
  add(value: string | Uint8Array, options?: { readonly signal?: AbortSignal }): Promise<void>;
  /**
   * Removes the first item, and waits if there is none. If this rejects because the connection has broken, an item may be
   * lost.
   */
  take(options?: LockOptions): Promise<Pair>;
}

/** Workers that are in each other's way choose among so many items at most. */
const choiceMax = 32;

/**
 * Names a queue that Go programs use with `recipe.NewQueue`. Its order is that of the clocks of those who add.
 *
 *     await goQueue(etcd, 'jobs').add('42.png');
 */
export function goQueue(etcd: Namespace, name: string): GoQueue {
  const what = `queue '${name}'`;
  return {
    async add(value, { signal } = {}) {
      const spot = etcd.at(`${name}/${nanoseconds()}-${randomUUID()}`);
      const txn = etcd.txn().if(spot.version.equals(0)).then(spot.put(value));
      await explained(
        what,
        retry(() => txn.commit({ signal }), signal),
      );
    },
    take: (options = {}) => explained(what, takeFirst(etcd, name, options)),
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
  const limit = signalOf(options);
  const first = await takeNow(etcd, name, limit);
  if (typeof first === 'object') return first;
  // Only the first of all who wait watches the queue. Go takes each key that begins with the name, so this one must not.
  const line = `__${name}/idle`;
  const { place, leave } = await new WaitQueue(etcd, line, { key: `${line}/${randomUUID()}` }).wait('', {
    ...options,
    signal: limit,
  });
  const { lease } = place;
  const signal = anyOf(lease.signal, limit);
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

/** Resolves to the revision in which the queue was empty, if there is nothing to take. */
async function takeNow(etcd: Namespace, name: string, signal: AbortSignal | undefined): Promise<Pair | number> {
  for (let choice = 1; ; choice = Math.min(choice * 2, choiceMax)) {
    const list = () => etcd.list({ prefix: `${name}/` }, { limit: choice, signal });
    const { pairs, revision } = await retry(list, signal);
    const pair = pairs[randomInt(Math.max(pairs.length, 1))];
    if (pair === undefined) return revision;
    const spot = etcd.at(pair.keyBytes);
    // This is not repeated: if an answer was lost, nobody could tell whether the item is ours.
    const { succeeded } = await etcd.txn().if(spot.modRevision.equals(pair.modRevision)).then(spot.delete()).commit();
    if (succeeded) return pair;
  }
}
