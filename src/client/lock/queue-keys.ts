/**
 * Distinguishes the entries of a wait queue from other keys with the same prefix.
 *
 * Every entry has a lease. A key without one is something else, for example a result that was written under
 * the name of a lock, and it would block the queue for ever.
 */
import { blockersOfLock } from '../../base/keys/lock-keys.js';
import type { CallOptions } from '../caller.js';
import { EtcdError } from '../errors.js';
import type { Pair } from '../kv/pair.js';
import type { FilterOptions } from '../kv/requests.js';
import type { Namespace } from '../namespace.js';

/** The keys of one wait queue. */
export interface QueueKeys {
  readonly prefix: string;
  /** False for keys with the prefix that belong to something else. */
  readonly filter: (key: string) => boolean;
}

/** The Go client's key layout, `NAME/LEASE_ID`. Keys with another slash belong to a nested name. */
export const queueKeysOf = (name: string): QueueKeys => ({ prefix: `${name}/`, filter: blockersOfLock(name) });

export const isEntry = ({ lease, key }: Pair, { filter }: QueueKeys): boolean => lease !== 0n && filter(key);

/** Returns the entry that was created first or last, or undefined if there is none. */
export async function findEntry(
  keys: Namespace,
  queue: QueueKeys,
  which: 'oldest' | 'newest',
  options: FilterOptions & CallOptions,
): Promise<Pair | undefined> {
  const sign = which === 'oldest' ? 1 : -1;
  for (;;) {
    try {
      let found: Pair | undefined;
      // Do not use `keysOnly`, because etcd 3.7 then omits the lease IDs too.
      for await (const pair of keys.range({ prefix: queue.prefix }, options)) {
        if (!isEntry(pair, queue)) continue;
        if (found === undefined || (pair.createRevision - found.createRevision) * sign < 0) found = pair.detached();
      }
      return found;
    } catch (cause) {
      // Start over if the revision was compacted during the listing.
      if (!(cause instanceof EtcdError && cause.is('compacted'))) throw cause;
    }
  }
}
