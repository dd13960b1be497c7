/** Reads the state of a stopped Go etcd as that etcd would at its next start. `adopt` and a first start share this. */
import { uint64Bytes } from '../base/bytes.js';
import { Unservable } from '../base/unservable.js';
import type { RecoveredLog } from '../member/recovered-log.js';
import { type History, hasOldClientData, trustMembers } from '../member/trusted-members.js';
import { appliedKey, buckets, readRecordedNumber, termKey } from '../mvcc/buckets.js';
import type { ValueStore } from '../mvcc/value-store.js';
import { databaseIn } from './go-data-dir.js';
import { snapFolderOf } from './member-folders.js';
import { importDatabase } from './restore-values.js';
import { snapshotAt } from './stopped-log.js';
import { committed } from './values/stored-values.js';
import type { Progress } from './verify/findings.js';

function historyOf(dataDir: string, { snapshot, entries }: RecoveredLog): History {
  return { image: snapshot.index === 0 ? 'fresh' : snapshotAt(snapFolderOf(dataDir), snapshot.index)?.data, entries };
}

/** Throws if a conversion would drop something. */
export function refuseV2Data(dataDir: string, log: RecoveredLog): void {
  if (!hasOldClientData(historyOf(dataDir, log))) return;
  throw new Unservable(
    `${dataDir} has keys or users of the v2 API, which cannot be converted; nothing was changed`,
    'copy them while the old etcd runs, or leave them behind by restoring a backup, which has none; see docs/v2.md',
  );
}

/** Fills an empty store from the database, and commits it. */
export async function importGoState(
  { dataDir, log }: { readonly dataDir: string; readonly log: RecoveredLog },
  values: ValueStore,
  progress?: Progress,
): Promise<void> {
  await importDatabase(databaseIn(dataDir), values, progress);
  const applied = readRecordedNumber(values, appliedKey);
  // A database that was received with the snapshot replaces this one.
  if (applied < log.snapshot.index) return;
  const entries = log.entries.filter(({ index }) => index <= applied);
  // A member that has applied nothing yet gets its members from the log.
  if (applied > 0) trustMembers(values, historyOf(dataDir, { ...log, entries }));
  // etcd 3.4 does not record the term, and a restore leaves that of the backup.
  values.setRecord(buckets.meta, termKey, uint64Bytes(entries.at(-1)?.term ?? log.snapshot.term));
  await committed(values);
}
