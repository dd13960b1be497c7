/** Bugs to plant in the client and the recipes, to prove that the check of each property can fail. */
import { Router } from '../../client/channel/router.js';
import { UnaryCall } from '../../client/channel/unary-call.js';
import { Collection, Lease, retry } from '../../client/index.js';
import { Stm } from '../../client/kv/stm.js';
import { Txn } from '../../client/kv/txn.js';
import { Renewals, type RenewalWaiter } from '../../client/lease/renewals.js';
import { Position } from '../../client/watch/position.js';
import { Feed } from '../../proxy/grpc/watch/feed.js';
import { ResumingStream } from '../../proxy/grpc/watch/resuming-stream.js';
import { Finder } from '../../recipes/queue/finder.js';
import { IdRecords } from '../../recipes/queue/ids.js';
import { Item } from '../../recipes/queue/item.js';
import { QueueLayout } from '../../recipes/queue/layout.js';
import { QueueMonitor } from '../../recipes/queue/monitor.js';
import { Producer } from '../../recipes/queue/producer.js';
import { QueueWorker } from '../../recipes/queue/queue-worker.js';
import { Worker } from '../../recipes/queue/worker.js';
import { WorkerLease } from '../../recipes/queue/worker-lease.js';
import { firstDetectingSeed } from '../faults/detection.js';
import { collectionMistakes } from './collection-mistakes.js';
import type { Property } from './properties.js';
import { type RunOptions, simulateApplications } from './random-run.js';
import { sleep } from './runtime.js';

export interface Mistake extends Required<Pick<RunOptions, 'workload' | 'plant'>> {
  readonly breaks: Property;
}

const { renewed } = Lease.prototype;
const { renew } = Renewals.prototype;
const { take } = Position.prototype;
const { request } = Feed.prototype;
const { getMany } = Collection.prototype;
const { put: stmPut } = Stm.prototype;
const { commit } = Txn.prototype;
const { isAbsent, settle } = QueueLayout.prototype;
const { counts } = QueueMonitor.prototype;
const { cancel, get } = Finder.prototype;
const { emit } = QueueWorker.prototype;
const { isFree } = IdRecords.prototype;
const { operation } = Producer.prototype;

export const mistakes: Readonly<Record<string, Mistake>> = {
  'a lease is trusted for two TTLs': {
    breaks: 'leaseTrust',
    workload: 'leases',
    plant: (runtime) =>
      runtime.replace(Lease.prototype, {
        renewed(sentMs: number, ttlSeconds: number) {
          renewed.call(this, sentMs, 2 * ttlSeconds);
        },
      }),
  },
  'a TTL is counted from the answer': {
    breaks: 'leaseTrust',
    workload: 'leases',
    plant: (runtime) =>
      runtime.replace(Lease.prototype, {
        renewed(_sentMs: number, ttlSeconds: number) {
          renewed.call(this, runtime.schedule.nowMs, ttlSeconds);
        },
      }),
  },
  "a lease's signal never aborts": {
    breaks: 'leaseAborts',
    workload: 'leases',
    plant: (runtime) => runtime.replace(Lease.prototype, { end() {} }),
  },
  'each renewal is sent twice': {
    breaks: 'renewalLoad',
    workload: 'leases',
    plant: (runtime) =>
      runtime.replace(Renewals.prototype, {
        // Duplicate here, not in the stream, or the client would match the extra response to the next request.
        renew(id: bigint, waiter: RenewalWaiter, ttlSeconds: number | undefined, nowMs: number) {
          const copy = { isCanceled: false, renewed() {}, failed() {} };
          for (const each of [waiter, copy]) renew.call(this, id, each, ttlSeconds, nowMs);
        },
      }),
  },
  'no endpoint ever fails': {
    breaks: 'callsMove',
    workload: 'calls',
    plant: (runtime) => runtime.replace(Router.prototype, { failed() {} }),
  },
  'an error does not say that its write may have been applied': {
    breaks: 'writeOutcome',
    workload: 'calls',
    plant: (runtime) => runtime.replace(UnaryCall.prototype, { context: () => ({}) }),
  },
  'replace checks only that its key exists': {
    breaks: 'conditionalWrite',
    workload: 'conditionalWrites',
    plant: (runtime) =>
      runtime.replace(Collection.prototype, {
        replace({ key }: { key: string }, value: string) {
          return this.update(key, (old) => old && value);
        },
      }),
  },
  'a put in an stm drops the lease': {
    breaks: 'expiringWrite',
    workload: 'expiringWrites',
    plant: (runtime) =>
      runtime.replace(Stm.prototype, {
        put(...[ref, value]: Parameters<typeof stmPut>) {
          stmPut.call(this, ref, value, { ignoreLease: false });
        },
      }),
  },
  'getMany reads each batch at the latest revision': {
    breaks: 'namedReads',
    workload: 'namedReads',
    plant: (runtime) =>
      runtime.replace(Collection.prototype, {
        async getMany(keys: string[]) {
          const { pairs, revision } = await getMany.call(this, keys.slice(0, 128));
          return { pairs: [...pairs, ...(await getMany.call(this, keys.slice(128))).pairs], revision };
        },
      }),
  },
  'a watch resumes one revision late': {
    breaks: 'watchOrder',
    workload: 'watches',
    plant: (runtime) =>
      runtime.replace(Position.prototype, {
        restart() {
          Reflect.apply(take, this, [{ events: [], header: { revision: this.next } }]);
        },
      }),
  },
  "the proxy's feeds replay their history": {
    breaks: 'watchesApart',
    workload: 'sharedWatches',
    plant: (runtime) => {
      // Limit the bug to 5 s: the property applies only before the first fault, and a lasting bug would break others.
      const endMs = runtime.schedule.nowMs + 5000;
      runtime.replace(Feed.prototype, {
        request(watchId: number) {
          return { ...request.call(this, watchId), ...(runtime.schedule.nowMs < endMs && { startRevision: 1 }) };
        },
      });
    },
  },
  'the proxy applies a progress answer to a replay that began after the request': {
    breaks: 'progressTrue',
    workload: 'sharedWatches',
    plant: (runtime) => runtime.replace(ResumingStream.prototype, { hasRequestedProgress: false }),
  },
  'a barrier repeats its write instead of reading first': {
    breaks: 'barrier',
    workload: 'barriers',
    plant: (runtime) =>
      runtime.replace(Txn.prototype, {
        async commit(options: { signal?: AbortSignal }) {
          const isRead = this.request.requestTxn?.compare?.length === 0;
          return isRead ? undefined : retry(() => commit.call(this, options), options.signal);
        },
      }),
  },
  'a queue forgets the items of a lost worker': {
    breaks: 'queue',
    workload: 'queues',
    plant: (runtime) => runtime.replace(QueueLayout.prototype, { moveOrphans: async () => false }),
  },
  'adding sends its item ahead of the transaction': {
    breaks: 'jobAdding',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(Producer.prototype, {
        operation(...[addition, delayMs]: Parameters<typeof operation>) {
          this.add({ ...addition, dueMs: undefined }, undefined).catch(() => {});
          return operation.call(this, addition, delayMs);
        },
      }),
  },
  'an ID counts as free while its first attempt runs': {
    breaks: 'jobIds',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(QueueLayout.prototype, {
        isAbsent(key: string) {
          return isAbsent
            .call(this, key)
            .filter(({ compare }) => !`${Buffer.from(compare.key ?? [])}`.includes('/taken/'));
        },
      }),
  },
  'an ID stays in use after a worker of 0.8.0 has finished its item': {
    breaks: 'jobIds',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(IdRecords.prototype, {
        isFree(id: string) {
          return isFree.call(this, id, undefined);
        },
      }),
  },
  'an item is dropped after its last attempt': {
    breaks: 'jobAttempts',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(QueueLayout.prototype, {
        settle(...[claim, outcome]: Parameters<typeof settle>) {
          return settle.call(this, claim, 'failure' in outcome ? { also: [] } : outcome);
        },
      }),
  },
  'a postponement counts as an attempt': {
    breaks: 'jobPostponing',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(QueueLayout.prototype, {
        settle(...[claim, outcome]: Parameters<typeof settle>) {
          return settle.call(this, claim, 'isUncounted' in outcome ? { dueMs: outcome.dueMs } : outcome);
        },
      }),
  },
  'a time limit only stops the wait for the handler': {
    breaks: 'jobTimeLimit',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(Item.prototype, {
        runWithin: (limitMs: number, run: () => unknown) => Promise.race([run(), sleep(2 * limitMs)]),
      }),
  },
  'a look-up misses an item that has returned with a delay': {
    breaks: 'jobLookup',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(Finder.prototype, {
        async get(...args: Parameters<typeof get>) {
          const found = await get.apply(this, args);
          return found?.state === 'delayed' && found.attempts > 0 ? undefined : found;
        },
      }),
  },
  'a worker does not report the last attempt of an item': {
    breaks: 'jobReports',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(QueueWorker.prototype, {
        emit(...event: Parameters<typeof emit>) {
          return (event[0] === 'attemptFailed' && Reflect.get(Object(event[1]), 'isFinal')) || emit.apply(this, event);
        },
      }),
  },
  'a cancellation reports success for an item that runs or has failed': {
    breaks: 'jobCanceling',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(Finder.prototype, {
        async cancel(...args: Parameters<typeof cancel>) {
          return (await cancel.apply(this, args)) || (await this.get(...args)) !== undefined;
        },
      }),
  },
  'a worker that closes revokes the lease of its running items': {
    breaks: 'jobWorker',
    workload: 'jobs',
    plant: (runtime) => runtime.replace(WorkerLease.prototype, { retain: () => async () => {} }),
  },
  'a worker does not expect to lose its lease': {
    breaks: 'jobWorker',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(Worker.prototype, {
        hasLostLease: (cause: unknown) => cause instanceof Error && cause.name === 'EtcdError',
      }),
  },
  'a queue counts its running items in a second read': {
    breaks: 'jobCounts',
    workload: 'jobs',
    plant: (runtime) =>
      runtime.replace(QueueMonitor.prototype, {
        async counts() {
          const first = await counts.call(this, {});
          await sleep(200);
          return { ...first, running: (await counts.call(this, {})).running };
        },
      }),
  },
  ...collectionMistakes,
};

/** Resolves to the first seed that detects the planted bug as a violation of `mistake.breaks`. */
export const seedThatFinds = (mistake: Mistake, seeds: Iterable<number>): Promise<number | undefined> =>
  firstDetectingSeed([new RegExp(`^${mistake.breaks}:`)], seeds, async (seed) => {
    await simulateApplications(seed, mistake);
  });
