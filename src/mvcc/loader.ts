/**
 * Loads a store from its values, at start and after a snapshot has replaced them.
 *
 * The loader rebuilds the index from the stored revisions, in their order. The store's revision is then the newest
 * stored one, or the target of the last compaction if that is higher, since the compaction may have dropped everything
 * after the newest one left. An interrupted compaction is restarted. Keys are attached to their leases last, once it is
 * known which keys are alive.
 */

import { type Bytes, noBytes } from '../base/bytes.js';
import { check } from '../base/check.js';
import { noLease } from '../base/ids.js';
import { Budget, type Work } from '../base/tasks/work.js';
import { KeyValue } from '../wire/messages/key-value.js';
import { decodeFailure } from '../wire/proto/failure.js';
import { readCompactions } from './compaction.js';
import { KeyState, type KeyVisitor } from './key-index.js';
import { scanValues } from './sliced-scans.js';
import type { Store } from './store.js';

/** The budget counts revisions and attached keys. Every 4 KiB of their size costs one more step. */
const bytesPerStepLog2 = 12;

/** Loads the revisions after `indexedRevision`. The index must be empty, or up to date as of that revision. */
export function* loadStore(store: Store, budget = new Budget(), indexedRevision = 0): Work<void> {
  check(indexedRevision > 0 || store.index.liveKeys === 0, 'a store is loaded into an empty index');
  const newest = yield* indexValues(store, budget, indexedRevision);
  const { scheduled, finished } = readCompactions(store);
  store.compactedRevision = finished;
  if (finished >= 0) {
    store.log.info('restored last compact revision', {
      'meta-bucket-name-key': 'finishedCompactRev',
      'restored-compact-revision': finished,
    });
  }
  store.revision = Math.max(newest, scheduled, finished);
  yield* attachKeys(store, budget);
  if (scheduled > Math.max(finished, 0)) store.compactor.resume(scheduled);
}

/** Adds the stored revisions to the index, and returns the newest. */
function* indexValues({ index, values }: Store, budget: Budget, indexedRevision: number): Work<number> {
  const kv = new KeyValue();
  const state = new KeyState();
  let newest = Math.max(1, indexedRevision);
  const range = { main: indexedRevision === 0 ? 0 : indexedRevision + 1 };
  yield* scanValues(values, range, budget, (main, sub, tombstone, value, skippedBytes) => {
    budget.left -= 1 + ((value.length + skippedBytes) >>> bytesPerStepLog2);
    check(kv.decode(value, 0, value.length) === decodeFailure.none, 'a stored value is a KeyValue');
    check(main >= newest, 'revisions are stored in ascending order');
    state.main = main;
    state.sub = sub;
    state.create = kv.createRevision;
    state.version = kv.version;
    state.lease = kv.leaseLo === 0 && kv.leaseHi === 0 ? noLease : kv.lease;
    state.storedBytes = value.length;
    index.restore(kv.key, state, tombstone);
    newest = main;
  });
  return newest;
}

function* attachKeys({ index, leases }: Store, budget: Budget): Work<void> {
  let next: Bytes | undefined = noBytes;
  const attach: KeyVisitor = (key, { lease }) => {
    if (budget.left <= 0) next = key.slice();
    else if (lease !== noLease) leases.attach(lease, key);
    budget.left -= 1 + (key.length >>> bytesPerStepLog2);
    return next === undefined;
  };
  while (next !== undefined) {
    const from = next;
    next = undefined;
    index.scan(from, undefined, 0, attach);
    if (next !== undefined) yield;
  }
}
