/**
 * Creates a data directory from a snapshot file, for one of the first members of a new cluster.
 *
 * The log starts with one entry of term 1 per founder, followed by a snapshot. The values come from the file, with the
 * membership replaced by the founders. Each founder creates its own directory from the same file, with the same
 * resulting state. Source: etcd `snapshot.Restore`.
 */
import { rmSync, statSync } from 'node:fs';
import { isAbsolute, join, relative, resolve, sep } from 'node:path';
import { type Bytes, concatBytes, uint64Bytes, utf8 } from '../../base/bytes.js';
import { type ClusterId, idToHex } from '../../base/ids.js';
import type { Logger } from '../../base/logger.js';
import { quote } from '../../base/text/go-text.js';
import { clusterIdOf } from '../../cluster/ids.js';
import { encodeContext, encodeMember, type Member } from '../../cluster/member.js';
import { encodeSnapshotImage } from '../../cluster/snapshot-image.js';
import { MembershipStore } from '../../cluster/store.js';
import { BoltFile } from '../../formats/bolt/bolt-file.js';
import { makeDataDirectory } from '../../formats/wal/data-directory.js';
import { temporaryNames } from '../../formats/wal/directory.js';
import { segmentName } from '../../formats/wal/format.js';
import { createWal } from '../../formats/wal/open.js';
import { metadataBytes, type WalMetadata } from '../../formats/wal/records.js';
import { SnapDirectory } from '../../formats/wal/snap-directory.js';
import { WalWriter } from '../../formats/wal/writer.js';
import { encodeConfState } from '../../member/records/conf-state-record.js';
import { DatabaseImport } from '../../member/snapshot/database-import.js';
import { appliedKey, authEnabledKey, buckets, confStateKey, readRecordedNumber, termKey } from '../../mvcc/buckets.js';
import { bumpRevision } from '../../mvcc/revision-bump.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { encodeConfChange } from '../../raft/conf-change-codec.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { Records } from '../../v2/records.js';
import { confChangeType, type Entry, type Snapshot } from '../../wire/raftpb/types.js';
import { checksum } from '../checksum.js';
import { recordFormat } from '../data-dir/data-format.js';
import { createDataDir, isEmptyDir, removeEmptyFolders } from '../data-dir/new-directory.js';
import { inheritOwner } from '../os/file-owner.js';
import { makeFolders } from '../os/make-folders.js';
import { NodeDisk } from '../os/node-disk.js';
import { DatabaseFile } from '../snapshot/database-file.js';
import { importDatabase } from '../snapshot/restore-values.js';
import { checkDigest, digestOf } from '../snapshot/snapshot-digest.js';
import { rowHeaderBytes } from '../values/block-format.js';
import { freeBytesOf } from '../values/held-files.js';
import { committed, openStoredValues } from '../values/stored-values.js';
import { identityOf } from '../wal/member-log.js';
import { openStoppedLog } from './stopped-log.js';
import { onFatal, requireSpace } from './tool-failure.js';

export interface RestoreOptions {
  readonly file: string;
  readonly dataDir: string;
  readonly walDir: string;
  readonly own: Member;
  readonly founders: readonly Member[];
  readonly skipHashCheck: boolean;
  /** Disables authentication. Users and roles are kept. */
  readonly withoutAuth: boolean;
  /**
   * How far to raise the revision above the newest one in the file. Everything before the new revision is then
   * compacted. 0 for no change.
   */
  readonly bumpRevision: number;
  readonly log: Logger;
}

const term = 1;
const firstSegment = segmentName(0, 0);
const logFiles = [firstSegment, ...temporaryNames];

/** The first segment of a relative path. It is empty for the folder itself. */
const topOf = (path: string): string => (isAbsolute(path) ? '..' : (path.split(sep)[0] ?? ''));

/**
 * Creates the directory, or returns an error message if existing files prevent that. Rejects if the disk fails or the
 * file is damaged.
 */
export async function restoreDirectory(options: RestoreOptions): Promise<string | undefined> {
  const { file, dataDir, walDir, log } = options;
  // A log inside `member/` is created along with that folder. Any other log is created directly at its final path.
  const walPath = relative(dataDir, walDir);
  const top = topOf(walPath);
  const isInside = top === 'member';
  if (!isReadableAndEmpty(dataDir, isInside ? [] : top === '' ? logFiles : [top]))
    return `data-dir ${quote(dataDir)} not empty or could not be read`;
  // An interrupted restore may have left an unnamed segment, and a data directory that lies inside the log's folder.
  const tolerated = [...temporaryNames, topOf(relative(walDir, dataDir))];
  if (!isReadableAndEmpty(walDir, tolerated) && !isLeftoverLog(options)) return `wal-dir ${quote(walDir)} exists`;
  const fields = { path: file, 'wal-dir': walDir, 'data-dir': dataDir, 'snap-dir': `${dataDir}/member/snap` };
  log.info('restoring snapshot', fields);
  await createDataDir(dataDir, (path) => {
    const identity = identityFor(options);
    if (isInside) return populate({ ...options, dataDir: path, walDir: join(path, walPath) }, identity);
    return withNewLogFolder(walDir, () => populate({ ...options, dataDir: path }, identity));
  });
  log.info('restored snapshot', fields);
  return undefined;
}

/** Runs `write`, which creates a log in `walDir`. If it fails or is interrupted, removes only the files that it created. */
async function withNewLogFolder(walDir: string, write: () => Promise<void>): Promise<void> {
  const topmost = makeFolders(walDir);
  const removeLog = () => {
    for (const name of logFiles) rmSync(join(walDir, name), { force: true });
    if (topmost !== undefined) removeEmptyFolders(resolve(walDir), resolve(topmost));
  };
  process.prependListener('exit', removeLog);
  try {
    await write();
    if (topmost === undefined) inheritOwner(join(walDir, firstSegment));
    else inheritOwner(walDir, topmost);
  } catch (cause) {
    removeLog();
    throw cause;
  } finally {
    process.off('exit', removeLog);
  }
}

function isReadableAndEmpty(path: string, allowed: readonly string[]): boolean {
  try {
    return isEmptyDir(path, ...allowed);
  } catch {
    return false;
  }
}

/**
 * Whether the log was left by an interrupted restore. A member that had used it would have added entries, or at least
 * voted in a later term.
 */
function isLeftoverLog(options: RestoreOptions): boolean {
  if (!statSync(options.walDir).isDirectory()) return false;
  const log = openStoppedLog(options.walDir, undefined);
  if (typeof log === 'string' || log.tail.lastIndex > options.founders.length || log.hardState.term > term)
    return false;
  const [found, expected] = [identityOf(log), identityFor(options)];
  return found.memberId === expected.memberId && found.clusterId === expected.clusterId;
}

/** The ID of the cluster that a restore with these options creates. This reads the entire file. */
export const restoredClusterId = (options: RestoreOptions): ClusterId => identityFor(options).clusterId;

function identityFor(options: RestoreOptions): WalMetadata {
  const founders = options.founders.map(({ id }) => id);
  return { memberId: options.own.id, clusterId: clusterIdOf(founders, restoreFingerprintOf(options)) };
}

/**
 * Encodes every input that determines the restored data. The result goes into the cluster ID, so restored members
 * reject peers from the old cluster or from a different snapshot. etcd's tool does not detect this, and its members
 * then diverge permanently.
 */
function restoreFingerprintOf(options: RestoreOptions): Bytes {
  const digest = digestOf(options.file);
  const problem = options.skipHashCheck ? undefined : checkDigest(digest);
  if (problem !== undefined) throw new Error(problem);
  return concatBytes([digest.computed, utf8(`${options.bumpRevision} ${options.withoutAuth}`)]);
}

async function populate(options: RestoreOptions, identity: WalMetadata): Promise<void> {
  const { dataDir, walDir, founders, log } = options;
  requireSpaceFor(options.file, dataDir);
  const disk = new NodeDisk();
  const folders = makeDataDirectory(disk, dataDir);
  recordFormat(dataDir);
  const values = openStoredValues(folders.values, { onFatal });
  const voters = founders.map(({ id }) => id);
  const confState = { ...emptyConfState, voters };
  try {
    await importDatabase(options.file, values);
    removeMembers(values, log);
    if (options.withoutAuth) {
      values.setRecord(buckets.auth, authEnabledKey, Uint8Array.of(0));
      log.info('disabled authentication');
    }
    if (options.bumpRevision > 0) bumpNewestRevision(values, options.bumpRevision, log);
    addMembers(values, founders, { clusterId: identity.clusterId, log });
    new Records(values).checkUsable(readRecordedNumber(values, appliedKey));
    values.setRecord(buckets.meta, appliedKey, uint64Bytes(founders.length));
    values.setRecord(buckets.meta, termKey, uint64Bytes(term));
    values.setRecord(buckets.meta, confStateKey, encodeConfState(confState));
    await committed(values);
  } finally {
    // Close even after a failure, because Windows cannot delete open files.
    await values.close();
  }

  const store = new MembershipStore(1);
  for (const founder of founders) store.load(buckets.members, idToHex(founder.id), encodeMember(founder));
  const snapshot = { data: encodeSnapshotImage(store), metadata: { index: founders.length, term, confState } };
  const snaps = new SnapDirectory(disk, folders.snap, checksum, log);
  await new Promise<void>((resolve, reject) =>
    snaps.save(snapshot, (failure) => (failure === undefined ? resolve() : reject(failure))),
  );
  await writeLog(disk, walDir, metadataBytes(identity), founders, snapshot);
}

/** Throws if the data will not fit. If the file is too large, measures its contents, as it may be mostly free pages. */
function requireSpaceFor(file: string, dataDir: string): void {
  const source = new DatabaseFile(file);
  try {
    if (source.sizeBytes <= freeBytesOf(dataDir)) return;
    let bytes = 0;
    const importer = new DatabaseImport(new BoltFile(source), {
      append: (_main, _sub, _tombstone, value) => {
        bytes += rowHeaderBytes + value.length;
      },
      setRecord: (_bucket, key, value) => {
        bytes += key.length + value.length;
      },
    });
    while (!importer.step(Number.POSITIVE_INFINITY));
    requireSpace(dataDir, bytes);
  } finally {
    source.close();
  }
}

function removeMembers(values: ValueStore, log: Logger): void {
  log.info('Trimming membership information from the backend...');
  for (const bucket of [buckets.members, buckets.membersRemoved]) {
    const keys: Bytes[] = [];
    values.scanRecords(bucket, (key) => keys.push(key.slice()));
    for (const key of keys) values.deleteRecord(bucket, key);
  }
}

function addMembers(
  values: ValueStore,
  founders: readonly Member[],
  { clusterId, log }: { readonly clusterId: ClusterId; readonly log: Logger },
): void {
  for (const founder of founders) {
    values.setRecord(buckets.members, utf8(idToHex(founder.id)), encodeMember(founder));
    log.info('added member', {
      'cluster-id': idToHex(clusterId),
      'added-peer-id': idToHex(founder.id),
      'added-peer-peer-urls': founder.peerUrls,
      'added-peer-is-learner': false,
    });
  }
}

/** Revisions must stay below 2^53. This still allows trillions of writes. */
const bumpedRevisionMax = 9e15;

function bumpNewestRevision(values: ValueStore, amount: number, log: Logger): void {
  let latest = 0;
  values.scan(0, 0, Number.POSITIVE_INFINITY, (main) => {
    latest = main;
    return true;
  });
  if (latest + amount > bumpedRevisionMax)
    throw new Error(`--bump-revision is out of range: the new revision must not exceed ${bumpedRevisionMax}`);
  bumpRevision(values, latest, amount, log);
}

/** Writes the founders as committed entries, followed by the snapshot. */
function writeLog(
  disk: NodeDisk,
  directory: string,
  metadata: Bytes,
  founders: readonly Member[],
  snapshot: Snapshot,
): Promise<void> {
  const wal = createWal({ disk, directory, checksum }, metadata);
  const entries = founders.map((member, i): Entry => {
    const context = encodeContext({ member, isPromote: false });
    const change = { id: 0n, type: confChangeType.addNode, nodeId: member.id, context };
    return { term, index: i + 1, ...encodeConfChange(change) };
  });
  const [first] = founders;
  return new Promise((resolve, reject) => {
    const writer = new WalWriter(wal.tail, { disk, checksum, persisted: () => {}, failed: reject });
    const vote = (first as Member).id;
    const hardState = { term, vote, commit: founders.length };
    writer.append({ entries, hardState, snapshot: undefined, mustSync: true });
    writer.append({ entries: [], hardState: undefined, snapshot, mustSync: true });
    writer.close(resolve);
  });
}
