/**
 * The keys that need care from a tool that changes many keys. `import`, `cp`, `mv`, `undo`, `backup restore` and the
 * dashboard share these rules, so this folder's modules must not use Node APIs.
 */
import type { Bytes } from '../../../base/bytes.js';
import { IndexKeys, rolesOf } from '../../../diagnosis/indexes.js';
import { lockKeyOf } from '../../../diagnosis/locks.js';

export type Protection =
  /** Known to be derived from a collection's records. It is never written, because a copied mark would vouch for other records. */
  | 'index'
  /**
   * A holder or waiter of a lock, an election or a semaphore. It is never deleted, moved or overwritten, because the
   * next waiter would take over while the holder goes on working. It is never created, because nobody would release it.
   */
  | 'lock'
  /**
   * Any other key with a lease belongs to a running client, and may be a lock of one key, as Patroni's is. It is deleted,
   * moved or overwritten only if the user asks for that.
   */
  | 'leased';

export interface ProtectedPair {
  readonly key: Bytes;
  readonly value: Bytes;
  /** 0 if the key has none. */
  readonly lease: bigint;
}

const noEvidence = new IndexKeys();

/** `indexKeys` has the evidence from where the pair was found. Without it, only a token counts as a key of an index. */
export function protectionOf(pair: ProtectedPair | undefined, indexKeys = noEvidence): Protection | undefined {
  if (pair === undefined) return undefined;
  if (indexKeys.has(pair)) return 'index';
  if (pair.lease === 0n) return undefined;
  return lockNameOf(pair) === undefined ? 'leased' : 'lock';
}

type Pairs = AsyncIterable<ProtectedPair> | Iterable<ProtectedPair>;

/**
 * Returns a function that gives the evidence for judging some pairs of these sources. It reads the sources once, and
 * only when a pair has the name of an index key.
 */
export function lazyIndexKeys(sources: () => readonly Pairs[]) {
  let evidence: IndexKeys | undefined;
  return async (...pairs: readonly (ProtectedPair | undefined)[]): Promise<IndexKeys | undefined> => {
    if (evidence !== undefined || !pairs.some((pair) => pair && rolesOf(pair).length > 0)) return evidence;
    const found = new IndexKeys();
    for (const source of sources()) for await (const pair of source) found.add(pair);
    evidence = found;
    return found;
  };
}

export const lockNameOf = ({ key, lease, value }: ProtectedPair): Bytes | undefined =>
  lockKeyOf(key, lease, () => value)?.name;
