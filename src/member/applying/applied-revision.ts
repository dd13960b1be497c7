/**
 * Records the revision at the applied index. If salvage finds a stale applied index, this record tells it which stored
 * revisions the log replay will recreate.
 */
import { concatBytes, uint64Bytes, uint64Of } from '../../base/bytes.js';
import { appliedKey, appliedRevisionKey, buckets, readRecordedNumber } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';

export function recordAppliedRevision(values: Pick<ValueStore, 'setRecord'>, index: number, revision: number): void {
  values.setRecord(buckets.local, appliedRevisionKey, concatBytes([uint64Bytes(index), uint64Bytes(revision)]));
}

/** Returns the revision at the applied index, or undefined if it was not recorded, as in release 0.3.0. */
export function readAppliedRevision(values: Pick<ValueStore, 'getRecord'>): number | undefined {
  const record = values.getRecord(buckets.local, appliedRevisionKey);
  if (record?.length !== 16 || uint64Of(record.subarray(0, 8)) !== readRecordedNumber(values, appliedKey))
    return undefined;
  return uint64Of(record.subarray(8));
}
