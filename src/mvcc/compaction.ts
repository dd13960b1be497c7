/**
 * Compaction: dropping the history below a revision.
 *
 * A compaction takes effect immediately: `schedule` records it, and reads of older revisions then fail. The work
 * follows in slices, which the caller drives with `step`:
 *
 *     wait for readers pinned below      until they finish, or continue from a view (`pins.ts`)
 *     walk the index                     it drops old revisions and reports them
 *     search for any live key            the hash depends on it
 *     walk the values up to the target   drop what the index reported; compute the hash that `HashKV` would return
 *     write `finishedCompactRev`
 *
 * If `scheduledCompactRev` is above `finishedCompactRev` after a restart, the compaction starts again and finds less to
 * do. The two records need not be durable at once, because the value store commits in order.
 *
 * Compaction keeps up with writes in two ways. Requests that arrive while one compaction runs are merged into a single
 * one, so at most two are unfinished. And every write adds to its debt, see `CompactionDebt`.
 *
 * `index/compaction.ts` decides which revisions a key keeps, and has an example. The rule is etcd's, except in one
 * case: when a transaction at the target deletes a key and puts it again, etcd 3.7.5 drops the new value although the
 * key is alive. Here it stays.
 */

import type { Bytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import type { Work } from '../base/tasks/work.js';
import { printDuration } from '../base/text/go-text.js';
import type { ErrorName } from '../wire/errors.js';
import { buckets, finishedCompactionKey, scheduledCompactionKey } from './buckets.js';
import { CompactionDebt, rowCostBytes } from './compaction-debt.js';
import type { KvHash } from './compaction-hashes.js';
import type { DroppedVisitor } from './key-index.js';
import { KvHasher } from './kv-hasher.js';
import { decodeRevision, encodeRevision } from './revision-bytes.js';
import { RevisionSet } from './revision-set.js';
import { sizeFields } from './size-fields.js';
import { isAnyAlive, packed } from './sliced-scans.js';
import type { Store, StoreOptions } from './store.js';
import type { CompressedValue, ValueStore, ValueVisitor } from './value-store.js';

/** A slice ends after this many bytes, even within a batch. Decompressing them takes half a millisecond. */
const sliceBytesMax = 224 << 10;

export interface CompactionWaiter {
  /** Called when the compaction is finished. */
  compacted(): void;
}

interface Job {
  revision: number;
  readonly previous: number;
  /** The targets of earlier requests that were merged into this one. */
  readonly merged: number[];
  /** True when this compaction was interrupted and begins again. */
  readonly isResumed: boolean;
  readonly waiters: CompactionWaiter[];
}

/**
 * Resumed and merged compactions store no hash, because a wrong hash makes etcd raise CORRUPT. A resumed one would miss
 * the revisions already dropped, and a merged one would include revisions that other members have dropped.
 */
const computesHash = ({ isResumed, merged }: Job): boolean => !isResumed && merged.length === 0;

type Phase = 'wait' | 'index' | 'alive' | 'values';

export class Compactor {
  readonly #store: Store;
  readonly #batchLimit: number;
  readonly #sleepMs: number;
  /** The running compaction, and the one that follows it. */
  readonly #jobs: Job[] = [];
  readonly #debt: CompactionDebt;
  /** Waiters of the jobs that `reset` discarded. */
  readonly #orphanedWaiters: CompactionWaiter[] = [];

  /** Time of the next call to `step`. Infinite when there is nothing to do. */
  nextStepAtMs = Number.POSITIVE_INFINITY;
  /** Number of slices that have scanned values since startup. */
  slices = 0;
  /** Number of revisions dropped since the start. etcd's metrics and log lines call them keys. */
  droppedTotal = 0;

  #phase: Phase = 'wait';
  #isWaiting = false;
  #startedMs = 0;
  #droppedBefore = 0;
  #nextKey: Uint8Array | undefined;
  #dropped = new RevisionSet();
  #liveKeySearch: Work<boolean> | undefined;
  #anyKept = false;
  readonly #hasher: KvHasher;
  #nextMain = 0;
  #nextSub = 0;
  #sliceRows = 0;
  #sliceBytes = 0;
  #toDrop: number[] = [];
  readonly #onDropped: DroppedVisitor = (main, sub) => this.#dropped.add(main, sub);

  constructor(store: Store, options: StoreOptions) {
    this.#store = store;
    this.#hasher = new KvHasher(store.values.checksum);
    this.#batchLimit = options.compactionBatchLimit;
    this.#sleepMs = options.compactionSleepMs;
    this.#debt = new CompactionDebt(this.#batchLimit);
  }

  get idle(): boolean {
    return this.#jobs.length === 0;
  }

  /** See `History.keptRevision`. */
  get keptRevision(): number {
    const job = this.#jobs[0];
    if (job === undefined) return this.#store.compactedRevision;
    return this.#phase === 'wait' && !job.isResumed ? job.previous : job.revision;
  }

  /** True when the compaction lags behind the writes. The next slice is then due regardless of `nextStepAtMs`. */
  get isBehind(): boolean {
    return this.#debt.isDue && !this.#isWaiting;
  }

  /** Called for each revision that is written, with the length of its value. */
  recordWrite(bytes: number): void {
    if (this.#jobs.length === 0) return;
    const next = this.#jobs[1];
    this.#debt.recordWrite(bytes, next === undefined ? 1 : 2 + next.merged.length);
  }

  /** Schedules a compaction to `revision`. The work begins with the next step. */
  schedule(revision: number, nowMs = 0): ErrorName | undefined {
    const store = this.#store;
    if (revision <= store.compactedRevision) return 'compacted';
    if (revision > store.revision) return 'futureRevision';
    this.#add(revision, false, nowMs);
    return undefined;
  }

  /** Restarts a compaction that was interrupted when the process ended. */
  resume(revision: number): void {
    this.#add(revision, true, 0);
    this.#store.log.info('resume scheduled compaction', { 'scheduled-compact-revision': revision });
  }

  #add(revision: number, isResumed: boolean, nowMs: number): void {
    const store = this.#store;
    const next = this.#jobs[1];
    if (next === undefined)
      this.#jobs.push({ revision, previous: store.compactedRevision, merged: [], isResumed, waiters: [] });
    else {
      next.merged.push(next.revision);
      next.revision = revision;
    }
    store.compactedRevision = revision;
    scheduleCompaction(store.values, revision);
    this.nextStepAtMs = Math.min(this.nextStepAtMs, nowMs);
  }

  /** Notifies `waiter` when everything scheduled so far is done, or at once if nothing is scheduled. */
  whenDone(waiter: CompactionWaiter): void {
    const last = this.#jobs.at(-1);
    if (last === undefined) waiter.compacted();
    else last.waiters.push(waiter);
  }

  /** True when the next slice works on the index, and not on values. */
  get isScanningIndex(): boolean {
    return this.#phase === 'index' || this.#phase === 'alive';
  }

  /** Does one slice of work. */
  step(nowMs: number): void {
    const job = this.#jobs[0];
    if (job === undefined) return;
    if (this.#phase === 'wait') this.#wait(job, nowMs);
    else if (this.#phase === 'index') this.#walkIndex(job, nowMs);
    else if (this.#phase === 'alive') this.#findLiveKey(job, nowMs);
    else this.#walkValues(job, nowMs);
  }

  #wait(job: Job, nowMs: number): void {
    const detachment = this.#store.pins.detachReaders(this.keptRevision, job.revision, nowMs);
    this.#isWaiting = detachment === 'waiting';
    this.nextStepAtMs = this.#isWaiting ? nowMs + this.#sleepMs : nowMs;
    if (detachment !== 'done') return;
    this.#startedMs = nowMs;
    this.#droppedBefore = this.droppedTotal;
    this.#store.log.info('compact tree index', { revision: job.revision });
    this.#phase = 'index';
    this.#nextKey = undefined;
    this.#dropped = new RevisionSet();
  }

  #walkIndex(job: Job, nowMs: number): void {
    this.#nextKey = this.#store.index.compact(job.revision, this.#nextKey, this.#batchLimit, this.#onDropped);
    this.#debt.recordWork(this.#batchLimit * rowCostBytes);
    this.nextStepAtMs = nowMs;
    if (this.#nextKey !== undefined) return;
    this.#phase = 'alive';
    this.#liveKeySearch = isAnyAlive(this.#store.index, job.revision, this.#batchLimit);
  }

  #findLiveKey(job: Job, nowMs: number): void {
    this.nextStepAtMs = nowMs;
    const search = this.#liveKeySearch?.next();
    if (search?.done !== true) {
      this.#debt.recordWork(this.#batchLimit * rowCostBytes);
      return;
    }
    this.#phase = 'values';
    const found = search.value;
    this.#hasher.begin(job.previous, job.revision, found);
    this.#anyKept = found || this.#keepsTombstone(job.revision);
    this.#nextMain = this.#nextSub = 0;
  }

  /**
   * When no key is alive, a compaction can only keep a tombstone exactly at `revision`. etcd's hash skips dropped
   * revisions only if the compaction keeps anything, so check for such a tombstone.
   */
  #keepsTombstone(revision: number): boolean {
    let any = false;
    this.#store.values.scan(revision, 0, revision + 1, (_main, _sub, tombstone) => {
      any = tombstone;
      return !any;
    });
    return any;
  }

  readonly #visit: ValueVisitor<Bytes | CompressedValue> = (main, sub, tombstone, value, skippedBytes) => {
    if (this.#sliceRows === this.#batchLimit || this.#sliceBytes >= sliceBytesMax) {
      this.#nextMain = main;
      this.#nextSub = sub;
      return false;
    }
    this.#sliceRows++;
    this.#sliceBytes += value.length + skippedBytes;
    const job = this.#jobs[0] as Job;
    // Drop every tombstone below the target, even if the index does not report it. If a transaction at an earlier
    // target deleted and re-created a key, its tombstone remains only in the value store.
    const drop = tombstone ? main < job.revision : this.#dropped.has(main, sub);
    if (drop) this.#toDrop.push(main, sub, tombstone ? 1 : 0, value.length);
    if (computesHash(job) && (main > job.previous || !drop || !this.#anyKept))
      this.#hasher.add(main, sub, tombstone, value);
    return true;
  };

  #walkValues(job: Job, nowMs: number): void {
    const { values } = this.#store;
    this.slices++;
    this.#sliceRows = this.#sliceBytes = 0;
    this.#toDrop = [];
    const [main, sub] = [this.#nextMain, this.#nextSub];
    packed(values).scan(main, sub, job.revision + 1, this.#visit);
    this.#debt.recordWork(this.#sliceRows * rowCostBytes + this.#sliceBytes);
    const toDrop = this.#toDrop;
    for (let i = 0; i < toDrop.length; i += 4)
      values.drop(toDrop[i] as number, toDrop[i + 1] as number, toDrop[i + 2] === 1, toDrop[i + 3]);
    this.droppedTotal += toDrop.length / 4;
    const more = this.#nextMain !== main || this.#nextSub !== sub;
    if (!more) this.#finish(job, nowMs);
    // etcd sleeps after a full batch. A slice that ended early because of its bytes continues at once.
    else this.nextStepAtMs = this.#sliceRows === this.#batchLimit ? nowMs + this.#sleepMs : nowMs;
  }

  #finish(job: Job, nowMs: number): void {
    const store = this.#store;
    store.values.setRecord(buckets.meta, finishedCompactionKey, encodeRevision(job.revision));
    const hash = computesHash(job) ? this.#hasher.end() : undefined;
    this.#logFinished(job, hash, nowMs);
    if (hash !== undefined) store.hashes.add(hash);
    this.#dropped = new RevisionSet();
    this.#phase = 'wait';
    check(this.#jobs.shift() === job, 'compactions finish in the order in which they were scheduled');
    this.nextStepAtMs = this.#jobs.length > 0 ? nowMs : Number.POSITIVE_INFINITY;
    if (this.idle) this.#debt.clear();
    for (const waiter of job.waiters) waiter.compacted();
  }

  /** Logs a line for each request. If requests were merged, the last line reports all dropped revisions. */
  #logFinished({ revision, merged, isResumed }: Job, kvHash: KvHash | undefined, nowMs: number): void {
    const { log, values } = this.#store;
    const sizes = sizeFields(values);
    for (const target of [...merged, revision]) {
      log.info('finished scheduled compaction', {
        'compact-revision': target,
        took: printDuration(nowMs - this.#startedMs),
        'number-of-keys-compacted': target === revision ? this.droppedTotal - this.#droppedBefore : 0,
        // etcd always logs this field. 0 stands for a compaction that keeps no hash.
        hash: kvHash?.hash ?? 0,
        ...sizes,
      });
    }
    if (kvHash !== undefined)
      log.info('storing new hash', { hash: kvHash.hash, revision, 'compact-revision': kvHash.compactRevision });
    else if (isResumed) log.info('previous compaction was interrupted, skip storing compaction hash value');
  }

  /** Discards all jobs before the store is reloaded. Their waiters are kept until `restored`. */
  reset(): void {
    for (const { waiters } of this.#jobs.splice(0)) this.#orphanedWaiters.push(...waiters);
    this.#debt.clear();
    this.#liveKeySearch = undefined;
    this.#phase = 'wait';
    this.#isWaiting = false;
    this.#dropped = new RevisionSet();
    this.nextStepAtMs = Number.POSITIVE_INFINITY;
  }

  /** Called after a reload. Notifies the orphaned waiters, once any resumed compaction has finished. */
  restored(): void {
    for (const waiter of this.#orphanedWaiters.splice(0)) this.whenDone(waiter);
  }
}

/** Records a compaction to `revision`, which starts when these values are next loaded. */
export function scheduleCompaction(values: Pick<ValueStore, 'setRecord'>, revision: number): void {
  values.setRecord(buckets.meta, scheduledCompactionKey, encodeRevision(revision));
}

/** The newest scheduled and finished compactions in the `meta` bucket, -1 if there is none. */
export function readCompactions(store: Pick<Store, 'values'>): { scheduled: number; finished: number } {
  const scheduled = store.values.getRecord(buckets.meta, scheduledCompactionKey);
  const finished = store.values.getRecord(buckets.meta, finishedCompactionKey);
  return {
    scheduled: scheduled === undefined ? -1 : decodeRevision(scheduled),
    finished: finished === undefined ? -1 : decodeRevision(finished),
  };
}
