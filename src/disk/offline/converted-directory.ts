/**
 * Converts a data directory from Go etcd to Quorate, or back. The member keeps its identity. Both programs use the
 * same log format, so only the state is converted.
 *
 *     adopt    member/snap/db      ->  member/snap/values    the log is copied
 *     export   member/snap/values  ->  member/snap/db        a new log holds the unapplied entries
 *
 * The original is not changed. No member starts on the result before it is complete and durable.
 */

import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { text, utf8 } from '../../base/bytes.js';
import { silentLogger } from '../../base/logger.js';
import { MembershipStore } from '../../cluster/store.js';
import { compareVersions, parseVersion, versionText } from '../../cluster/version.js';
import { type DataDirectory, makeDataDirectory } from '../../formats/wal/data-directory.js';
import { parseSegmentName } from '../../formats/wal/format.js';
import { createWal, type OpenedWal } from '../../formats/wal/open.js';
import type { WalMetadata } from '../../formats/wal/records.js';
import { withoutPayloads } from '../../formats/wal/replay.js';
import { SnapDirectory } from '../../formats/wal/snap-directory.js';
import { WalWriter } from '../../formats/wal/writer.js';
import { replayMembers } from '../../member/records/etcd-membership.js';
import { appliedKey, buckets, clusterVersionKey, readRecordedNumber, v2OpenKey } from '../../mvcc/buckets.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { Replay } from '../../server/offline-replay.js';
import type { Snapshot } from '../../wire/raftpb/types.js';
import { checksum } from '../checksum.js';
import { recordFormat } from '../data-dir/data-format.js';
import { blockEtcdStartup, isGoDataDir } from '../data-dir/go-data-dir.js';
import { logFolderOf, snapFolderOf } from '../data-dir/layout.js';
import { createDataDir, isEmptyDir } from '../data-dir/new-directory.js';
import { NodeDisk } from '../os/node-disk.js';
import { syncFolderNow } from '../platform.js';
import { writeDump } from '../snapshot/snapshot-file.js';
import { identityOf, recoveredOf } from '../wal/member-log.js';
import { logExists } from '../wal/wal.js';
import { copyDurably } from './durable-copy.js';
import { checkV2Data, importV2Data } from './go-state.js';
import { copyValues } from './scratch-values.js';
import { newestSnapshot, openStoppedLog } from './stopped-log.js';
import type { Progress } from './verify/findings.js';

export interface ConvertOptions {
  readonly from: string;
  /** The WAL directory of `from`. Empty if it is inside the data directory. */
  readonly walDir: string;
  /** The target directory, which must be missing or empty. */
  readonly to: string;
  readonly progress: Progress;
  /** If true, `adopt` keeps v2 keys and users. Otherwise it rejects a directory that has any. */
  readonly servesV2?: boolean;
}

export interface ConvertedDirectory {
  readonly identity: WalMetadata;
  /** The last entry applied to the values. The server applies the rest of the log at startup. */
  readonly applied: number;
  readonly last: number;
  /** The cluster version, such as `3.5.0`. Older servers cannot run on the converted directory. */
  readonly clusterVersion: string | undefined;
  readonly hasV2Store: boolean;
  readonly sizeBytes: number;
}

/** Converts an etcd directory for Quorate. On failure, it cleans up and rejects with a one-line reason. */
export async function adopt(options: ConvertOptions): Promise<ConvertedDirectory> {
  if (!isGoDataDir(options.from)) throw new Error(`${options.from} is not a Go etcd data directory`);
  return convertDirectory(options, async (log, folders, dataDir) => {
    const hasV2 = checkV2Data(options.from, recoveredOf(log), options);
    recordFormat(dataDir);
    blockEtcdStartup(dataDir);
    const paths = { dataDir: options.from, scratch: folders.values };
    const values = await copyValues(paths, recoveredOf(log), options.progress);
    try {
      const source = { dataDir: options.from, log: recoveredOf(log), self: identityOf(log).memberId };
      if (hasV2) await importV2Data(source, values, {});
      return summaryOf(values);
    } finally {
      await values.close();
    }
  });
}

/** Like `adopt`, but from Quorate to Go etcd. */
export async function exportDirectory(options: ConvertOptions): Promise<ConvertedDirectory> {
  if (isGoDataDir(options.from)) throw new Error(`${options.from} is already a Go etcd data directory`);
  return convertDirectory(options, async (log, folders) => {
    const values = await copyValues({ dataDir: options.from, scratch: folders.values }, recoveredOf(log));
    try {
      // Later entries stay in the log, and etcd applies them itself.
      const state = new Replay({ identity: identityOf(log), values, recovered: recoveredOf(log), log: silentLogger });
      const dump = state.dump();
      await writeDump(dump, join(folders.snap, 'db'), { progress: options.progress });
      dump.close();
      const { index, confState } = dump;
      const { term } = log.entries.find((entry) => entry.index === index) ?? log.snapshot;
      return {
        ...summaryOf(values),
        snapshot: { data: state.membershipSnapshot(), metadata: { index, term, confState } },
      };
    } finally {
      await values.close();
      rmSync(folders.values, { recursive: true });
    }
  });
}

type StateSummary = Pick<ConvertedDirectory, 'applied' | 'clusterVersion' | 'hasV2Store' | 'sizeBytes'> & {
  /** The snapshot at which the new directory's log starts. */
  readonly snapshot?: Snapshot;
};

function summaryOf(values: ValueStore): StateSummary {
  const version = values.getRecord(buckets.cluster, utf8(clusterVersionKey));
  return {
    applied: readRecordedNumber(values, appliedKey),
    clusterVersion: version && text(version),
    sizeBytes: values.sizeInUseBytes(),
    hasV2Store: values.getRecord(buckets.v2, v2OpenKey) !== undefined,
  };
}

type Convert = (log: OpenedWal, folders: DataDirectory, dataDir: string) => Promise<StateSummary>;

/** Creates the target directory. `convert` writes the state and returns a summary of it. */
async function convertDirectory({ from, walDir, to }: ConvertOptions, convert: Convert): Promise<ConvertedDirectory> {
  if (!isEmptyDir(to)) throw new Error(`${to} is not empty`);
  const directory = logFolderOf({ dataDir: from, walDir });
  if (!logExists(directory)) throw new Error(`there is no log in ${directory}: pass the member's --wal-dir`);
  const payloads = isGoDataDir(from) ? withoutPayloads : undefined;
  const log = openStoppedLog(directory, newestSnapshot(snapFolderOf(from)), false, payloads);
  if (typeof log === 'string') throw new Error(log);
  const fill = async (unfinished: string): Promise<StateSummary> => {
    const folders = makeDataDirectory(new NodeDisk(), unfinished);
    const state = await convert(log, folders, unfinished);
    const applied = state.applied;
    const last = lastIndexOf(log);
    if (applied < log.snapshot.index || applied > last)
      throw new Error(
        `the database is at entry ${applied}, which is outside the log's range of ${log.snapshot.index} to ${last}`,
      );
    copyFiles(snapFolderOf(from), folders.snap, (name) => name.endsWith('.snap'));
    if (state.snapshot !== undefined && applied > 0) await writeLogFrom(state.snapshot, log, folders);
    else copyFiles(directory, folders.wal, (name) => parseSegmentName(name) !== undefined);
    syncFolderNow(dirname(folders.wal));
    return state;
  };
  // Take the ownership from `member/`, because its parent may belong to another user.
  const state = await createDataDir(to, fill, join(from, 'member'));
  return { identity: identityOf(log), ...state, clusterVersion: highestVersion(state, log), last: lastIndexOf(log) };
}

/** Returns the highest cluster version, including any that an unapplied entry sets. */
function highestVersion({ applied, clusterVersion }: StateSummary, { entries }: OpenedWal): string | undefined {
  const later = new MembershipStore(Number.POSITIVE_INFINITY);
  let highest = parseVersion(clusterVersion ?? '');
  for (const entry of entries.filter(({ index }) => index > applied)) {
    replayMembers(later, [entry]);
    const version = parseVersion(later.version ?? '');
    if (version !== undefined && (highest === undefined || compareVersions(version, highest) > 0)) highest = version;
  }
  return highest && versionText(highest);
}

/**
 * Writes a new log that starts at `snapshot`. An older etcd replays from the last snapshot, and would panic on an entry
 * that sets a newer cluster version, even if the cluster was downgraded since.
 *
 * The old segments cannot be reused. etcd skips entries up to the snapshot, so if those overwrote a longer uncommitted
 * tail, it would mistake the rest of that stale tail for valid entries.
 */
async function writeLogFrom(snapshot: Snapshot, log: OpenedWal, folders: DataDirectory): Promise<void> {
  const disk = new NodeDisk();
  const { tail } = createWal({ disk, directory: folders.wal, checksum }, log.tail.metadata);
  const { index } = snapshot.metadata;
  const entries = log.entries.filter((entry) => entry.index > index);
  const hardState = { ...log.hardState, commit: Math.max(log.hardState.commit, index) };
  const snaps = new SnapDirectory(disk, folders.snap, checksum, silentLogger);
  await new Promise<void>((resolve, reject) =>
    snaps.save(snapshot, (failure) => (failure ? reject(failure) : resolve())),
  );
  await new Promise<void>((resolve, reject) => {
    const writer = new WalWriter(tail, { disk, checksum, persisted() {}, failed: reject });
    writer.append({ entries, hardState, snapshot, mustSync: true });
    writer.close(resolve);
  });
}

const lastIndexOf = ({ entries, snapshot }: OpenedWal): number => Math.max(entries.at(-1)?.index ?? 0, snapshot.index);

function copyFiles(from: string, to: string, shouldCopy: (name: string) => boolean): void {
  mkdirSync(to, { recursive: true, mode: 0o700 });
  for (const name of readdirSync(from).filter(shouldCopy)) {
    copyDurably(join(from, name), join(to, name));
  }
  syncFolderNow(to);
}
