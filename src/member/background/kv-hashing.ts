/**
 * Hashes this member's store in slices: for `HashKV` requests of clients, for other members, and for its own checks.
 */
import type { BackgroundTask, TaskQueue } from '../../base/task-queue.js';
import { HashKvJob } from '../../mvcc/hash-job.js';
import type { Store } from '../../mvcc/store.js';

/** Bytes to read in one slice, which takes about 2 ms. */
export const hashSliceBytes = 1 << 20;

export type HashKvAnswer =
  | {
      readonly ok: true;
      readonly hash: number;
      /** -1 before the first compaction. */
      readonly compactRevision: number;
      /** The revision that was hashed. */
      readonly revision: number;
      /** The store's revision when the hash was finished. */
      readonly current: number;
      /** See `KvHash`. */
      readonly ofNothing?: boolean;
    }
  | { readonly ok: false; readonly error: 'compacted' | 'futureRevision' };

export interface KvHashing {
  /** Hashes the store at `revision`; 0 means the newest one. Calls `done` in this turn or a later one. */
  hashKv(revision: number, done: (answer: HashKvAnswer) => void): void;
}

export function kvHashing(store: Store, taskQueue: TaskQueue, nowMs: () => number): KvHashing {
  const seconds = store.counters.hashRevSeconds;
  return {
    hashKv(revision, done) {
      const beganMs = nowMs();
      const timed = (answer: HashKvAnswer) => {
        seconds.observe((nowMs() - beganMs) / 1000);
        done(answer);
      };
      taskQueue.wake(new HashKv(store, revision, timed));
    },
  };
}

class HashKv implements BackgroundTask {
  #job: HashKvJob;
  #begun = false;

  constructor(
    private readonly store: Store,
    private readonly revision: number,
    private readonly done: (answer: HashKvAnswer) => void,
  ) {
    this.#job = new HashKvJob(store);
  }

  step(): number {
    const { store } = this;
    if (!this.#begun || this.#job.lost) {
      this.#job = new HashKvJob(store);
      const error = this.#job.begin(this.revision);
      if (error === 'compacted' || error === 'futureRevision') return this.#end({ ok: false, error });
      this.#begun = true;
    }
    if (!this.#job.step(hashSliceBytes)) return 0;
    const { result } = this.#job;
    if (result === undefined) return 0;
    return this.#end({ ok: true, ...result, current: store.revision });
  }

  #end(answer: HashKvAnswer): number {
    this.done(answer);
    return Number.POSITIVE_INFINITY;
  }
}
