/** Hashes this member's store in slices, for clients' `HashKV` requests, for peers and for its own checks. */

import type { Slices, TaskQueue } from '../../base/tasks/task-queue.js';
import { withBudget } from '../../base/tasks/work.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import type { RevisionError, Store } from '../../mvcc/store.js';
import { hashKv } from '../../mvcc/store-hashes.js';

export type HashKvResult =
  | {
      readonly ok: true;
      readonly hash: number;
      /** -1 before the first compaction. */
      readonly compactRevision: number;
      /** The revision that was hashed. */
      readonly revision: number;
      /** The store's revision when hashing began, as in etcd. */
      readonly current: number;
      /** See `KvHash`. */
      readonly hasNoKeys?: boolean;
    }
  | { readonly ok: false; readonly error: RevisionError };

export interface KvHasher {
  /** Hashes the store at `revision`; 0 means the newest one. Calls `done` in this turn or a later one. */
  hashKv(revision: number, done: (result: HashKvResult) => void): void;
}

export function kvHasher(store: Store, taskQueue: TaskQueue, nowMs: () => number): KvHasher {
  function* hash(revision: number, done: (result: HashKvResult) => void): Slices {
    const startedMs = nowMs();
    let result: KvHash | RevisionError | undefined;
    let current = 0;
    while (result === undefined) {
      yield;
      current = store.revision;
      result = yield* withBudget(workSizes.hashedBytes, (budget) => hashKv(store, revision, budget));
    }
    store.counters.hashRevSeconds.observe((nowMs() - startedMs) / 1000);
    done(typeof result === 'string' ? { ok: false, error: result } : { ok: true, ...result, current });
  }
  return { hashKv: (revision, done) => void taskQueue.start(hash(revision, done)) };
}
