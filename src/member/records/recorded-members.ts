/** Loads the membership store from the records in the value store. */
import { text } from '../../base/bytes.js';
import type { MembershipStore } from '../../cluster/store.js';
import { buckets } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';

export function loadMembers(values: ValueStore, into: MembershipStore): void {
  for (const bucket of [buckets.members, buckets.membersRemoved, buckets.cluster]) {
    values.scanRecords(bucket, (key, value) => into.load(bucket, text(key), value));
  }
}
