/** Reads a stopped etcd member's files as the conversion would, but without writing or locking anything. */

import { statSync } from 'node:fs';
import { join } from 'node:path';
import { AlarmStore } from '../../apply/alarm-store.js';
import { quotaBytesOf } from '../../apply/quota.js';
import { AuthStore } from '../../auth/store.js';
import { text } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { idToHex } from '../../base/ids.js';
import { Unservable } from '../../base/storage/unservable.js';
import { printBytes } from '../../base/text/go-text.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { apiVersion, minClusterVersion } from '../../base/version.js';
import { MembershipStore } from '../../cluster/store.js';
import { shortVersion } from '../../cluster/version.js';
import { databaseIn, isGoDataDir } from '../../disk/data-dir/go-data-dir.js';
import { logFolderOf, snapFolderOf } from '../../disk/data-dir/layout.js';
import { newestSnapshot, openStoppedLog, snapshotAt } from '../../disk/offline/stopped-log.js';
import { verify } from '../../disk/offline/verify/verify.js';
import { DatabaseFile } from '../../disk/snapshot/database-file.js';
import { freeBytesOf } from '../../disk/values/held-files.js';
import { identityOf } from '../../disk/wal/member-log.js';
import { logExists } from '../../disk/wal/wal.js';
import { BoltFile } from '../../formats/bolt/bolt-file.js';
import type { OpenedWal } from '../../formats/wal/open.js';
import { AlarmType } from '../../gen/api.js';
import { migrateV2Store } from '../../member/log/old-v2-store.js';
import {
  type EtcdHistory,
  hasV2ClientData,
  reconcileMembers,
  replayMembers,
  withoutRejectedLearners,
} from '../../member/records/etcd-membership.js';
import { loadMembers } from '../../member/records/recorded-members.js';
import { appliedKey, buckets, readRecordedNumber } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { decodeRawText, hasRawBytes } from '../../wire/proto/raw-text.js';
import { dataDirError } from '../utl/stopped-directory.js';
import {
  accountFindings,
  type CheckResult,
  type Cluster,
  type Finding,
  isOlder,
  note,
  obstacle,
  quotaFindings,
  unchecked,
} from './findings.js';
import { invalidNameFinding, unappliedFindings, unknownPatchFindings } from './incompatibilities.js';

export interface StoppedMember {
  readonly dataDir: string;
  /** Empty if the WAL is inside the data directory. */
  readonly walDir: string;
  /** Undefined if the member's flags are not known. */
  readonly quotaBytes: number | undefined;
}

/** The disk space that must remain free after the conversion. */
const spareBytes = 8 << 20;

/** Limits the unapplied entries that are read. Only a member that was killed while catching up has more. */
const unappliedBytesMax = 64 << 20;

const findingsOnly = (...findings: Finding[]): CheckResult => ({ cluster: undefined, findings });

export async function examineMember(member: StoppedMember): Promise<CheckResult> {
  const { dataDir } = member;
  const error = await dataDirError(dataDir);
  if (error !== undefined) return findingsOnly(unchecked(`${error}.`));
  if (!isGoDataDir(dataDir)) {
    if (verify({ ...member, progress() {} }).values === undefined)
      return findingsOnly(unchecked(`${dataDir} contains neither an etcd database nor readable Quorate value files.`));
    return findingsOnly(note(`${dataDir} is already a Quorate data directory.`));
  }
  const walDir = logFolderOf(member);
  if (!logExists(walDir))
    return findingsOnly(obstacle(`There is no log in ${walDir}.`, 'Pass the same --wal-dir that etcd used.'));
  const damage = verify({ ...member, progress() {} }).findings.filter(({ severity }) => severity === 'damage');
  if (damage.length > 0) return findingsOnly(...damage.map(({ path, what }) => damageFinding(path, what)));
  const database = readDatabase(databaseIn(dataDir));
  const payloads = { applied: database.applied, appliedBytesMax: 0, unappliedBytesMax };
  const log = openStoppedLog(walDir, newestSnapshot(snapFolderOf(dataDir)), false, payloads);
  return typeof log === 'string' ? findingsOnly(damageFinding(walDir, log)) : examineFiles(member, log, database);
}

const damageFinding = (path: string, what: string) =>
  obstacle(`${path} is damaged: ${what}.`, 'Replace the member, or restore a backup: see docs/how-to/recovery.md');

function examineFiles({ dataDir, quotaBytes }: StoppedMember, log: OpenedWal, database: Database): CheckResult {
  const { records, contentBytes, applied } = database;
  const { snapshot, entries, hardState } = log;
  const image = snapshot.index === 0 ? 'fresh' : snapshotAt(snapFolderOf(dataDir), snapshot.index)?.data;
  const committed: EtcdHistory = { snapData: image, entries: entries.filter(({ index }) => index <= hardState.commit) };
  const store = membersOf(records, committed);
  const { memberId } = identityOf(log);
  const name = store.member(memberId)?.name || idToHex(memberId);
  const cluster: Cluster = {
    members: store.list().map(({ id, name, isLearner }) => ({
      id,
      name: name || idToHex(id),
      isLearner,
      isLeader: false,
      isMoved: false,
    })),
    version: store.version === minClusterVersion ? undefined : store.version,
    hasV2Data: hasV2ClientData({ snapData: image, entries }),
    downgradeTo: store.downgrade.enabled ? store.downgrade.targetVersion : undefined,
    stopped: { name, dataDir },
  };
  if (store.isRemoved(memberId))
    return findingsOnly(obstacle(`${dataDir} belongs to member ${name}, which was removed from its cluster.`));
  if (isOlder(apiVersion, cluster.version ?? ''))
    return findingsOnly(
      obstacle(`The cluster has version ${cluster.version}, which is newer than ${shortVersion(apiVersion)}.`),
    );
  const overQuota = quotaFindings(name, contentBytes, quotaBytesOf(quotaBytes ?? 0));
  const findings = [
    ...diskSpaceFindings(dataDir, contentBytes + copiedBytesOf(dataDir, log) + spareBytes),
    ...alarmFindings(records, store),
    ...(quotaBytes === undefined ? overQuota.map(({ text }) => note(text, unknownQuotaHint)) : overQuota),
    ...authFindings(records, cluster),
    ...unappliedFindings(entries.filter(({ index }) => index > applied)),
    ...(cluster.hasV2Data ? v2StoreFindings(committed) : []),
  ];
  return { cluster, findings };
}

const unknownQuotaHint = "That is the default quota. To check the member's actual quota, pass its flags after --.";

type Database = ReturnType<typeof readDatabase>;

/** Loads the database's metadata into memory. Keys and leases only count towards `contentBytes`. */
function readDatabase(path: string) {
  const source = new DatabaseFile(path);
  const records = new MemoryValues();
  let contentBytes = 0;
  try {
    for (const all = new BoltFile(source).buckets(); all.next();) {
      if (!all.isBucket) continue;
      const bucket = text(all.key());
      const isMetadata = bucket !== buckets.key && bucket !== buckets.lease;
      for (const cursor = all.open(); cursor.next();) {
        contentBytes += cursor.page.valueEnd - cursor.page.keyStart;
        if (isMetadata) records.setRecord(bucket, cursor.key().slice(), cursor.value().slice());
      }
    }
    return { records, contentBytes, applied: readRecordedNumber(records, appliedKey) };
  } finally {
    source.close();
  }
}

/** Loads the membership and replays the log on it, because the database may lag. Changes already applied are ignored. */
function membersOf(records: MemoryValues, history: EtcdHistory): MembershipStore {
  const store = new MembershipStore(Number.POSITIVE_INFINITY);
  reconcileMembers(records, history);
  loadMembers(records, store);
  replayMembers(store, withoutRejectedLearners(history.entries, records));
  return store;
}

/** The WAL bytes that the conversion must copy. Segments are hard-linked, except for the last one or across disks. */
function copiedBytesOf(dataDir: string, { tail }: OpenedWal): number {
  const segments = tail.segments.map(({ name }) => statSync(join(tail.directory, name)));
  const copied = statSync(tail.directory).dev === statSync(dataDir).dev ? segments.slice(-1) : segments;
  return copied.reduce((bytes, { size }) => bytes + size, 0);
}

function diskSpaceFindings(dataDir: string, neededBytes: number): Finding[] {
  const freeBytes = freeBytesOf(dataDir);
  if (freeBytes >= neededBytes) return [];
  const text = `The conversion needs ${printBytes(neededBytes)} of free space, but ${dataDir} has ${printBytes(freeBytes)}.`;
  return [
    obstacle(
      text,
      `Free up space, or convert onto another disk: ${shellCommand('quorateutl adopt', dataDir, { 'data-dir': 'NEW' })}`,
    ),
  ];
}

function alarmFindings(records: MemoryValues, store: MembershipStore): Finding[] {
  return new AlarmStore(records).list(AlarmType.NONE).map(({ memberId, alarm }) => {
    const name = store.list().find(({ id }) => id === memberId)?.name || idToHex(memberId);
    const text = `${name} has raised the alarm ${alarm === AlarmType.NOSPACE ? 'NOSPACE' : 'CORRUPT'}: the cluster refuses writes.`;
    return obstacle(text, 'Restart etcd, and follow the advice of: quoratectl doctor');
  });
}

/** Tries the v2 conversion in memory, to detect a store that is too large or too deeply nested. */
function v2StoreFindings(history: EtcdHistory): Finding[] {
  try {
    migrateV2Store(new MemoryValues(), history, history.entries.at(-1)?.index ?? 0);
    return [];
  } catch (cause) {
    if (!(cause instanceof Unservable)) throw cause;
    return [
      obstacle(`The member would not start: ${cause.message.replace(/; .*/, '')}.`, `Instead, ${cause.whatToDo}`),
    ];
  }
}

/** Loads the users and roles as at startup, and reports any problems. */
function authFindings(records: MemoryValues, { members, version }: Cluster): Finding[] {
  let auth: AuthStore;
  try {
    auth = new AuthStore(records, { revoke() {}, revokeAll() {} });
  } catch (cause) {
    return [
      obstacle(
        `Quorate cannot read the users and roles: ${errorText(cause)}.`,
        'Replace the member, or restore a backup: see docs/how-to/recovery.md',
      ),
    ];
  }
  return [...accountsFindings(records), ...(auth.isEnabled && members.length > 1 ? unknownPatchFindings(version) : [])];
}

function accountsFindings(records: MemoryValues): Finding[] {
  const findings: Finding[] = [];
  for (const kind of ['user', 'role'] as const) {
    records.scanRecords(kind === 'user' ? buckets.authUsers : buckets.authRoles, (key, value) => {
      if (hasRawBytes(decodeRawText(key))) findings.push(invalidNameFinding(kind, decodeRawText(key)));
      findings.push(...accountFindings({ kind, name: text(key), grantedBytes: value.length }));
    });
  }
  return findings;
}
