/** Bugs to plant in counters, rate limiters and indexed collections. */
import { Attempt } from '../../client/commit/attempt.js';
import { ContendedKey } from '../../client/commit/claims.js';
import { Contender } from '../../client/commit/contender.js';
import { Collection } from '../../client/index.js';
import { Entries } from '../../client/indexes/entries.js';
import { Bucket } from '../../recipes/counters/bucket.js';
import type { Mistake } from './mistakes.js';
import { sleep } from './runtime.js';

const { rewrite } = Collection.prototype;
const { send } = Attempt.prototype;
const { noteRead } = ContendedKey.prototype;
const { take } = Bucket.prototype;
const { requireFree, recordsOf } = Entries.prototype;

export const collectionMistakes: Readonly<Record<string, Mistake>> = {
  'a counter writes its batch without a condition': {
    breaks: 'counter',
    workload: 'counters',
    plant: (runtime) =>
      runtime.replace(Collection.prototype, {
        async rewrite(...[key, plan, options]: Parameters<typeof rewrite>) {
          const put = await plan(await this.get(key, options));
          return rewrite.call(this, key, () => put, options);
        },
      }),
  },
  'a transaction does not guard the counter that it adds to': {
    breaks: 'oneTransaction',
    workload: 'signups',
    plant: (runtime) =>
      runtime.replace(Attempt.prototype, {
        send(...[txn]: Parameters<typeof send>) {
          const compare = txn.compare?.filter(({ key }) => `${Buffer.from(key ?? [])}` !== 'signups');
          return send.call(this, { ...txn, compare });
        },
      }),
  },
  'a writer does not wait for the claim of a starving one': {
    breaks: 'fairness',
    workload: 'distantWriters',
    plant: (runtime) => runtime.replace(Contender.prototype, { async yieldToClaims() {} }),
  },
  'a writer notices others only by its conflicts': {
    breaks: 'fairness',
    workload: 'slowFleets',
    plant: (runtime) =>
      runtime.replace(ContendedKey.prototype, {
        noteRead(_modRevision: number, isConflict: boolean) {
          noteRead.call(this, 0, isConflict);
        },
      }),
  },
  'a rate limiter takes one token whatever the cost': {
    breaks: 'rateLimiter',
    workload: 'rateLimiters',
    plant: (runtime) =>
      runtime.replace(Bucket.prototype, {
        take() {
          return take.call(this, 1);
        },
      }),
  },
  'a unique value is checked only before the transaction': {
    breaks: 'uniqueIndex',
    workload: 'indexedCollections',
    plant: (runtime) =>
      runtime.replace(Entries.prototype, {
        async requireFree(...args: Parameters<typeof requireFree>) {
          await requireFree.apply(this, args);
          return this.at('absent').version.equals(0);
        },
      }),
  },
  'a write leaves the index entries of the old value': {
    breaks: 'indexEntries',
    workload: 'indexedCollections',
    plant: (runtime) => runtime.replace(Entries.prototype, { deletions: () => [] }),
  },
  'a look-up reads the records at a later revision than the index': {
    breaks: 'indexLookup',
    workload: 'indexedCollections',
    plant: (runtime) =>
      runtime.replace(Entries.prototype, {
        async recordsOf(...[entries, { revision }, remaining]: Parameters<typeof recordsOf>) {
          if (revision !== undefined) await sleep(300);
          return recordsOf.call(this, entries, {}, remaining);
        },
      }),
  },
};
