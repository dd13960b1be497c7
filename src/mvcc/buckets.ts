/**
 * The names of all records in the value store, and of the buckets that group them.
 *
 * The names and the encodings are etcd's. Records can therefore be copied unchanged from and to a database of etcd.
 * Numbers are 8 bytes, big-endian. Names in quotes are stored literally.
 *
 *     bucket             key                      value                        read and written by
 *     ─────────────────  ───────────────────────  ───────────────────────────  ─────────────────────────────────
 *     alarm              AlarmMember              empty                        apply/alarm-store.ts
 *     auth               "authEnabled"            1 byte, 0 or 1               auth/store.ts
 *                        "authRevision"           number                       auth/store.ts
 *     authRoles          name of a role           authpb.Role                  auth/store.ts
 *     authUsers          name of a user           authpb.User                  auth/store.ts
 *     cluster            "clusterVersion"         text, such as 3.7.0          cluster/store.ts
 *                        "downgrade"              JSON: target and "enabled"   cluster/store.ts
 *     key                revision                 KeyValue                     (see below)
 *     lease              id of a lease, a number  leasepb.Lease                lease/record.ts
 *     members            id of a member, in hex   JSON: name, URLs, isLearner  cluster/store.ts
 *     members_removed    id of a member, in hex   "removed"                    cluster/store.ts
 *     meta               "consistent_index"       number: the applied index    member/applying/applier.ts
 *                        "term"                   number: the applied term     member/applying/applier.ts
 *                        "confState"              JSON: voters and learners    member/records/conf-state-record.ts
 *                        "scheduledCompactRev"    revision                     mvcc/compaction.ts
 *                        "finishedCompactRev"     revision                     mvcc/compaction.ts
 *                        "storageVersion"         text, such as 3.7.0          member/state/storage-version.ts
 *     ─────────────────  ───────────────────────  ───────────────────────────  ─────────────────────────────────
 *     v2                 (see v2/records.ts)      events and nodes             v2/records.ts
 *     local              "skippedEntries"         text: marks of log entries   member/applying/skipped-entries.ts
 *                        "carriedV2"              number: an index of the log  member/log/old-v2-store.ts
 *                        "appliedRevision"        an index and its revision    member/applying/applied-revision.ts
 *                        "compactionSamples"      ages and revisions           member/state/auto-compaction.ts
 *                        "writeAuthors/" number   users of revisions           member/history/write-history.ts
 *                        "writeTimes/" number     times of revisions           member/history/write-history.ts
 *                        "indexCheckpoint"        checksum                     unused since format 4
 *
 * The bucket `key` exists only in databases in etcd's format, which are snapshots and backups. The value store keeps
 * revisions apart from the records (`append`, `scan`). `revision-bytes.ts` encodes revisions.
 *
 * The last two buckets are not etcd's. A cluster has records in `v2` only if it serves the v2 API; then snapshots and
 * backups contain them. Records in `local` concern one member, so snapshots and backups do not contain them.
 */
import { type Bytes, uint64Of, utf8 } from '../base/bytes.js';
import type { ValueStore } from './value-store.js';

export const buckets = {
  alarm: 'alarm',
  auth: 'auth',
  authRoles: 'authRoles',
  authUsers: 'authUsers',
  cluster: 'cluster',
  key: 'key',
  lease: 'lease',
  members: 'members',
  membersRemoved: 'members_removed',
  meta: 'meta',
  v2: 'v2',
  local: 'local',
} as const;

type Bucket = (typeof buckets)[keyof typeof buckets];
export type EtcdBucket = Exclude<Bucket, typeof buckets.local | typeof buckets.v2>;

/** The buckets of a database in etcd's format, in the order in which it stores and hashes them: sorted by name. */
export const etcdBuckets: readonly EtcdBucket[] = [
  buckets.alarm,
  buckets.auth,
  buckets.authRoles,
  buckets.authUsers,
  buckets.cluster,
  buckets.key,
  buckets.lease,
  buckets.members,
  buckets.membersRemoved,
  buckets.meta,
];

// Keys in `meta`.
export const appliedKey = utf8('consistent_index');
export const termKey = utf8('term');
export const confStateKey = utf8('confState');
export const scheduledCompactionKey = utf8('scheduledCompactRev');
export const finishedCompactionKey = utf8('finishedCompactRev');
export const storageVersionKey = utf8('storageVersion');

// Keys in `auth`.
export const authEnabledKey = utf8('authEnabled');
export const authRevisionKey = utf8('authRevision');

// Keys in `cluster`. They are text, like the ids that `MembershipStore` uses as keys.
export const clusterVersionKey = 'clusterVersion';
export const downgradeKey = 'downgrade';

// Keys in `v2`.
export const v2OpenKey = utf8('open');
export const v2TakenKey = utf8('taken');

// Keys in `local`.
export const skippedEntriesKey = utf8('skippedEntries');
export const pastLearnersKey = utf8('pastLearners');
export const carriedV2Key = utf8('carriedV2');
export const appliedRevisionKey = utf8('appliedRevision');
export const compactionSamplesKey = utf8('compactionSamples');
export const authorsPrefix = utf8('writeAuthors/');
export const timesPrefix = utf8('writeTimes/');
export const savedIndexKey = utf8('indexCheckpoint');

/** Reads a record that is a number. Returns 0 if there is none. */
export function readRecordedNumber(values: Pick<ValueStore, 'getRecord'>, key: Bytes, bucket: Bucket = 'meta'): number {
  const bytes = values.getRecord(bucket, key);
  return bytes === undefined ? 0 : uint64Of(bytes);
}
