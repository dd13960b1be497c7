/** A summary of the state. Verification compares the running member's with that of the restored backup. */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { withBudget } from '../base/tasks/work.js';
import type { ReplicatedState } from '../member/state/replicated-state.js';
import { hashKv } from '../mvcc/store-hashes.js';
import { BackupError } from './errors.js';

export interface Fingerprint {
  readonly revision: number;
  readonly compactedRevision: number;
  /** The `HashKV` result, or 0 without live keys, because the hash would then depend on compaction progress. */
  readonly hash: number;
  readonly keys: number;
  readonly leases: number;
  /** Counts all changes of users and roles. */
  readonly authRevision: number;
  /** Counts all changes of v2 keys. */
  readonly v2Index: number;
}

/** The bytes hashed per slice: about a millisecond of work. */
const sliceBytes = 1 << 20;

/**
 * Fingerprints the current state. Call it only between entries. The hash is computed in slices, and `checkUsable` runs
 * before each one and throws if the store is no longer readable.
 */
export async function fingerprintOf(
  { store, leases, auth, v2 }: Pick<ReplicatedState, 'store' | 'leases' | 'auth' | 'v2'>,
  checkUsable: () => void = () => {},
): Promise<Fingerprint> {
  const { revision, compactedRevision } = store;
  const counts = { keys: store.index.liveKeys, leases: leases.size, authRevision: auth.revision, v2Index: v2.index };
  const hashing = withBudget(sliceBytes, (budget) => hashKv(store, 0, budget));
  try {
    for (; ; await nextTurn()) {
      checkUsable();
      const { done, value } = hashing.next();
      if (done !== true) continue;
      if (typeof value !== 'object') throw new BackupError('a compaction started while the KV hash was being computed');
      return { revision, compactedRevision, hash: value.hasNoKeys ? 0 : value.hash, ...counts };
    }
  } finally {
    hashing.return(undefined);
  }
}

/** Describes how the fingerprints differ, or returns undefined if they are equal. */
export function differenceOf(live: Fingerprint, restored: Fingerprint): string | undefined {
  const names = (Object.keys(live) as (keyof Fingerprint)[]).filter((name) => live[name] !== restored[name]);
  return names.map((name) => `${name} is ${restored[name]} instead of ${live[name]}`).join(', ') || undefined;
}
