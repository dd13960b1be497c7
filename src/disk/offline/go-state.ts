/** Reads a stopped Go etcd's state as etcd would at startup. Used by both `adopt` and the in-place conversion. */
import { uint64Bytes } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { Unservable } from '../../base/storage/unservable.js';
import { MembershipStore } from '../../cluster/store.js';
import { forceSingleMember } from '../../member/log/force-new.js';
import { migrateV2Store } from '../../member/log/old-v2-store.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import { type EtcdHistory, hasV2ClientData, reconcileMembers } from '../../member/records/etcd-membership.js';
import { loadMembers } from '../../member/records/recorded-members.js';
import { appliedKey, buckets, readRecordedNumber, termKey } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { databaseIn } from '../data-dir/go-data-dir.js';
import { snapFolderOf } from '../data-dir/layout.js';
import { importDatabase } from '../snapshot/restore-values.js';
import { committed } from '../values/stored-values.js';
import { snapshotAt } from './stopped-log.js';
import type { Progress } from './verify/findings.js';

function historyOf(dataDir: string, { snapshot, entries }: RecoveredLog): EtcdHistory {
  return {
    snapData: snapshot.index === 0 ? 'fresh' : snapshotAt(snapFolderOf(dataDir), snapshot.index)?.data,
    entries,
  };
}

export interface V2Options {
  /** `--enable-v2`. */
  readonly servesV2?: boolean | undefined;
  readonly forceNewCluster?: boolean | undefined;
}

/** Returns whether there are v2 keys or users to keep. If v2 is disabled, throws rather than dropping them. */
export function checkV2Data(dataDir: string, log: RecoveredLog, { servesV2 }: V2Options): boolean {
  if (!hasV2ClientData(historyOf(dataDir, log))) return false;
  if (servesV2 === true) return true;
  throw new Unservable(
    `${dataDir} has v2 keys or users; nothing was changed`,
    'add --enable-v2 to keep them, or discard them by restoring a snapshot, which omits v2 data; see docs/reference/v2.md',
  );
}

/** Adds the v2 store to values that `importGoState` has filled, and commits them. */
export async function importV2Data(
  { dataDir, log, self }: { readonly dataDir: string; readonly log: RecoveredLog; readonly self: MemberId },
  values: ValueStore,
  { forceNewCluster }: V2Options,
): Promise<void> {
  const index = readRecordedNumber(values, appliedKey);
  const members = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, members);
  const { discarded, unconfirmed, batch } = forceSingleMember(log, { index, members }, self);
  const needsOthers = batch.entries.length > 0 || unconfirmed > 0;
  if (index < log.snapshot.index || (needsOthers && forceNewCluster !== true)) {
    throw new Unservable(
      `${dataDir} has v2 keys or users, which only a single-member cluster can keep; nothing was changed`,
      'stop all members, start the one with the highest raft index with --force-new-cluster, and add the others again; see docs/reference/v2.md',
    );
  }
  const entries = log.entries.slice(0, log.entries.length - discarded);
  migrateV2Store(values, historyOf(dataDir, { ...log, entries }), entries.at(-1)?.index ?? index);
  await committed(values);
}

/** Fills an empty store from the database, and commits it. */
export async function importGoState(
  { dataDir, log }: { readonly dataDir: string; readonly log: RecoveredLog },
  values: ValueStore,
  progress?: Progress,
): Promise<void> {
  await importDatabase(databaseIn(dataDir), values, progress);
  // etcd 3.4 records no applied index before its first v3 request. Entry 1 only adds a member, so it can count as
  // applied.
  const isFirstCommitted = log.snapshot.index === 0 && (log.hardState?.commit ?? 0) > 0;
  const applied = Math.max(readRecordedNumber(values, appliedKey), isFirstCommitted ? 1 : 0);
  // This database is older than the log's snapshot, so the received `.snap.db` will replace it.
  if (applied < log.snapshot.index) return;
  const entries = log.entries.filter(({ index }) => index <= applied);
  // A member that has applied nothing yet gets its members from the log.
  if (applied > 0) reconcileMembers(values, historyOf(dataDir, { ...log, entries }));
  values.setRecord(buckets.meta, appliedKey, uint64Bytes(applied));
  // etcd 3.4 does not record the term, and a restore leaves the backup's term.
  values.setRecord(buckets.meta, termKey, uint64Bytes(entries.at(-1)?.term ?? log.snapshot.term));
  await committed(values);
}
