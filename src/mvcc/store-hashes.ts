/**
 * Hashes of the stored data, computed in slices, for comparing members.
 *
 * `HashKV(revision)` covers all history between the compacted revision and `revision`, plus those older revisions that
 * are still current at `revision`. Members therefore agree even when their compactions have progressed differently.
 */

import { equalBytes, utf8 } from '../base/bytes.js';
import { combineCrc32c, crc32c } from '../base/hashes/crc32c.js';
import { abandonIf, Budget, restartIfStale, type Work } from '../base/tasks/work.js';
import { appliedKey, buckets, etcdBuckets, storageVersionKey, termKey } from './buckets.js';
import type { KvHash } from './compaction-hashes.js';
import { KvHasher, RowChecksum } from './kv-hasher.js';
import { Pin } from './pins.js';
import { RevisionSet } from './revision-set.js';
import { isAnyAlive, packed, scanKeys, scanRecords, scanValues } from './sliced-scans.js';
import type { RevisionError, Store } from './store.js';
import type { BlockVisitor } from './value-store.js';

/** Fixed cost of visiting one row or key. Budgets in this file are in bytes. */
const visitCostBytes = 1000;

/**
 * Hashes the history up to `revision`; 0 means the newest revision. A negative one hashes nothing, as in etcd. Returns
 * undefined if its pin was invalidated. The caller must then retry.
 */
export function* hashKv(
  store: Store,
  revision: number,
  budget = new Budget(),
): Work<KvHash | RevisionError | undefined> {
  const known = store.hashes.at(revision) ?? store.checkRevision(revision);
  if (known !== undefined) return known;
  // Later revisions must not be compacted away while they are hashed. The compaction in progress may continue.
  const pin = new Pin(store.compactedRevision);
  store.pins.add(pin);
  try {
    return yield* abandonIf(() => pin.isInvalid, hashHistory(store, revision || store.revision, budget));
  } finally {
    store.pins.remove(pin);
  }
}

function* hashHistory(store: Store, revision: number, budget: Budget): Work<KvHash> {
  const { compactedRevision, index, values } = store;
  const keysMax = Math.ceil(budget.left / visitCostBytes);
  const anyAlive = yield* isAnyAlive(index, revision, keysMax);
  const kept = new RevisionSet();
  if (anyAlive && compactedRevision > 0)
    yield* scanKeys(index, revision, keysMax, (_, { main, sub }) => {
      if (main <= compactedRevision) kept.add(main, sub);
      return true;
    });
  const hasher = new KvHasher(values.checksum);
  hasher.begin(compactedRevision, revision, anyAlive);
  const blocks: BlockVisitor = {
    wants: (firstMain, lastMainMax) => budget.left > 0 && firstMain > compactedRevision && lastMainMax <= revision,
    add(checksum, bytes, readBytes) {
      budget.left -= readBytes + visitCostBytes;
      hasher.addBlock(checksum, bytes);
    },
  };
  yield* scanValues(
    packed(values, blocks),
    { endMain: revision + 1 },
    budget,
    (main, sub, tombstone, value, skippedBytes) => {
      budget.left -= value.length + skippedBytes + visitCostBytes;
      // When no key is alive, etcd skips nothing, because it treats an empty set of revisions to keep as no filter.
      if (main > compactedRevision || !anyAlive || kept.has(main, sub)) hasher.add(main, sub, tombstone, value);
    },
  );
  return hasher.end();
}

/** Records that are excluded from the hash, because they may legitimately differ between members. */
const memberLocalKeys = [appliedKey, termKey, storageVersionKey];

/** The `Hash` RPC: hashes everything stored. As in etcd, concurrent writes may or may not be included. */
export function hashAll(store: Store, budget = new Budget()): Work<number> {
  let { resets } = store;
  const attempt = () => {
    resets = store.resets;
    return hashBuckets(store, budget);
  };
  return restartIfStale(attempt, () => store.resets !== resets);
}

function* hashBuckets({ values }: Store, budget: Budget): Work<number> {
  const rows = new RowChecksum(values.checksum);
  let sum = 0;
  const blocks: BlockVisitor = {
    wants: () => budget.left > 0,
    add(checksum, bytes, readBytes) {
      budget.left -= readBytes + visitCostBytes;
      sum = combineCrc32c(sum, checksum, bytes);
    },
  };
  for (const name of etcdBuckets) {
    sum = crc32c(utf8(name), 0, name.length, sum);
    if (name === buckets.key) {
      yield* scanValues(packed(values, blocks), {}, budget, (main, sub, tombstone, value, skippedBytes) => {
        budget.left -= value.length + skippedBytes + visitCostBytes;
        sum = rows.extend(sum, main, sub, tombstone, value);
      });
    } else {
      yield* scanRecords(values, name, budget, (key, value) => {
        budget.left -= value.length + visitCostBytes;
        if (name === buckets.meta && memberLocalKeys.some((own) => equalBytes(own, key))) return;
        sum = crc32c(value, 0, value.length, crc32c(key, 0, key.length, sum));
      });
    }
  }
  return sum;
}
