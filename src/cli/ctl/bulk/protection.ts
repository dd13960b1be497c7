/**
 * The keys that need care from a tool that changes many keys. `import`, `cp`, `mv`, `undo`, `backup restore` and the
 * dashboard share these rules, so this folder's modules must not use Node APIs.
 */
import type { Bytes } from '../../../base/bytes.js';
import { isIndexPair } from '../../../base/keys/index-keys.js';
import { lockKeyOf } from '../../../diagnosis/locks.js';

export type Protection =
  /** Derived from a collection's records. It is never written, because a copied mark would vouch for other records. */
  | 'index'
  /**
   * A holder or waiter of a lock, an election or a semaphore. It is never deleted, moved or overwritten, because the
   * next waiter would take over while the holder goes on working. It is never created, because nobody would release it.
   */
  | 'lock'
  /** Any other key with a lease belongs to a running client. A tool leaves it alone, or says what it does to it. */
  | 'leased';

export interface ProtectedPair {
  readonly key: Bytes;
  readonly value: Bytes;
  /** 0 if the key has none. */
  readonly lease: bigint;
}

export function protectionOf(pair: ProtectedPair | undefined): Protection | undefined {
  if (pair === undefined) return undefined;
  if (isIndexPair(pair)) return 'index';
  if (pair.lease === 0n) return undefined;
  return lockNameOf(pair) === undefined ? 'leased' : 'lock';
}

export const lockNameOf = ({ key, lease, value }: ProtectedPair): Bytes | undefined =>
  lockKeyOf(key, lease, () => value)?.name;
