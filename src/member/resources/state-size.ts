/**
 * The memory that the replicated state needs. It is computed from the data structures, not from process memory, so it
 * excludes garbage and requests in flight, and drops right after a compaction.
 */

import { AuthStore } from '../../auth/store.js';
import { withBudget } from '../../base/tasks/work.js';
import { LeaseStore } from '../../lease/store.js';
import { PagedKeyIndex } from '../../mvcc/index/paged-key-index.js';
import { loadStore } from '../../mvcc/loader.js';
import { Store } from '../../mvcc/store.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import type { V2Store } from '../../v2/store.js';

export interface SizedState {
  readonly store: Store;
  readonly leases: LeaseStore;
  readonly auth?: AuthStore;
  readonly v2?: V2Store;
}

export function stateBytesOf({ store, leases, auth, v2 }: SizedState): number {
  return [store.index, store.values, leases, auth, v2].reduce((bytes, part) => bytes + (part?.memoryBytes ?? 0), 0);
}

/** No key or lease takes more memory than this multiple of its size on disk. */
const memoryPerStoredByte = 10;
const sliceRevisions = 1000;

/** Whether the keys, leases and users in `values` fit in `bytesMax`. Stops loading once the limit is exceeded. */
export function stateFits(values: ValueStore, bytesMax: number): boolean {
  if (values.sizeBytes() * memoryPerStoredByte < bytesMax) return true;
  const leases = new LeaseStore(values, 0);
  const store = new Store({ index: new PagedKeyIndex(), values, leases });
  const auth = new AuthStore(values, { revoke() {}, revokeAll() {} });
  const loading = withBudget(sliceRevisions, (budget) => loadStore(store, budget));
  const fits = () => stateBytesOf({ store, leases, auth }) < bytesMax;
  while (fits() && !leases.load(4000));
  while (fits() && !loading.next().done);
  return fits();
}

/** Allows for recent values that are not on disk yet, which in a small database would look like compression. */
const unwrittenBytes = 8 << 20;

/** Extrapolates the size of `values` at which the state would take `stateBytesMax`, or the disk would be low. */
export function estimateSizeLimit(values: ValueStore, stateBytes: number, stateBytesMax: number): number {
  const sizeBytes = Math.max(1, values.sizeBytes());
  const perMemoryByte = Math.max(sizeBytes / Math.max(1, stateBytes), 1 / memoryPerStoredByte);
  const perDiskByte = Math.max(1, (sizeBytes + unwrittenBytes) / ((values.diskBytes ?? sizeBytes) + unwrittenBytes));
  const byMemory = Math.max(0, stateBytesMax - stateBytes) * perMemoryByte;
  const byDisk = (values.space?.growthBytes ?? Number.POSITIVE_INFINITY) * perDiskByte;
  return Math.min(Math.floor(sizeBytes + Math.min(byMemory, byDisk)), Number.MAX_SAFE_INTEGER);
}
