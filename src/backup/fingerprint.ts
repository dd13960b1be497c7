/** What a verification compares between a running member and the state that was restored from the backup. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { ReplicatedState } from '../member/replicated-state.js';
import { HashKvJob } from '../mvcc/hash-job.js';
import { BackupError } from './errors.js';

export interface Fingerprint {
  readonly revision: number;
  readonly compactedRevision: number;
  /** `HashKV`. Without live keys it is 0, because it then depends on the progress of a compaction. */
  readonly hash: number;
  readonly keys: number;
  readonly leases: number;
  /** Counts all changes of users and roles. */
  readonly authRevision: number;
  /** Counts all changes of v2 keys. */
  readonly v2Index: number;
}

/** About a millisecond of work. */
const sliceBytes = 1 << 20;

/**
 * Describes the state as it is at this call, which must be between two entries. The hash is computed in slices.
 * `checkUsable` is called before each, and throws if the store must not be read any more.
 */
export async function fingerprintOf(
  { store, leases, auth, v2 }: Pick<ReplicatedState, 'store' | 'leases' | 'auth' | 'v2'>,
  checkUsable: () => void = () => {},
): Promise<Fingerprint> {
  const { revision, compactedRevision } = store;
  const counts = { keys: store.index.liveKeys, leases: leases.size, authRevision: auth.revision, v2Index: v2.index };
  const job = new HashKvJob(store);
  job.begin(0);
  try {
    do {
      await nextTurn();
      checkUsable();
    } while (!job.step(sliceBytes));
  } finally {
    job.close();
  }
  if (job.result === undefined) throw new BackupError('a compaction started while the KV hash was being computed');
  return { revision, compactedRevision, hash: job.result.ofNothing ? 0 : job.result.hash, ...counts };
}

/** Describes how the fingerprints differ, or returns undefined if they are equal. */
export function differenceOf(live: Fingerprint, restored: Fingerprint): string | undefined {
  const names = (Object.keys(live) as (keyof Fingerprint)[]).filter((name) => live[name] !== restored[name]);
  return names.map((name) => `${name} is ${restored[name]} instead of ${live[name]}`).join(', ') || undefined;
}
