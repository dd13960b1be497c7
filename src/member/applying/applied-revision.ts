/**
 * Records the revision at the applied index. If a salvage finds an outdated applied index, this tells it which of the
 * stored revisions the log is going to create again.
 */
import { concatBytes, uint64Bytes, uint64Of } from '../../base/bytes.js';
import { appliedKey, appliedRevisionKey, buckets, readRecordedNumber } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';

export function recordAppliedRevision(values: Pick<ValueStore, 'setRecord'>, index: number, revision: number): void {
  values.setRecord(buckets.local, appliedRevisionKey, concatBytes([uint64Bytes(index), uint64Bytes(revision)]));
}

/** Undefined if the applied index was recorded without its revision, as by release 0.3.0. */
export function readAppliedRevision(values: Pick<ValueStore, 'getRecord'>): number | undefined {
  const record = values.getRecord(buckets.local, appliedRevisionKey);
  if (record?.length !== 16 || uint64Of(record.subarray(0, 8)) !== readRecordedNumber(values, appliedKey))
    return undefined;
  return uint64Of(record.subarray(8));
}
