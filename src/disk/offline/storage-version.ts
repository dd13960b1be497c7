/**
 * Changes the storage version of a stopped member, so that an older or a newer server accepts it. All supported
 * versions store their data in the same form, so only the record of the version changes.
 *
 *     3.5    no record
 *     3.6    `3.6.0`
 *
 * A server rejects a cluster version newer than its own, whatever this record says, so the migration rejects it too.
 */
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import type { Logger } from '../../base/logger.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { compareVersions, parseVersion, type Version, versionText } from '../../cluster/version.js';
import { buckets, clusterVersionKey, storageVersionKey, termKey } from '../../mvcc/buckets.js';
import { databaseIn, isGoDataDir } from '../data-dir/go-data-dir.js';
import { committed } from '../values/stored-values.js';
import { readBoltRecord, rewriteDatabase } from './rewritten-database.js';
import { openStoppedValues } from './scratch-values.js';

const newestStorage: Version = { major: 3, minor: 7, patch: 0 };
const firstVersionWithRecord: Version = { major: 3, minor: 6, patch: 0 };
export const oldestStorage: Version = { major: 3, minor: 5, patch: 0 };

export interface Migration {
  readonly dataDir: string;
  readonly target: Version;
  /** Records the target version even if there is no migration path to it. */
  readonly force: boolean;
  readonly log: Logger;
}

/** Changes the storage version. Returns an error message on failure. */
export async function migrateStorage(migration: Migration): Promise<string | undefined> {
  const { dataDir, target, force, log } = migration;
  const current = await readStorageVersion(dataDir);
  if (current === undefined) {
    log.error('failed to detect storage version. Please make sure you are using data dir from etcd v3.5 and older');
    return 'missing term information';
  }
  if (compareVersions(current, target) === 0) {
    log.info('storage version up-to-date', { 'storage-version': `${target.major}.${target.minor}` });
    return undefined;
  }
  const problem = checkMigration(current, target, log) ?? checkClusterVersion(await clusterVersionIn(dataDir), target);
  if (problem !== undefined && !force) return problem;
  if (problem !== undefined) log.info('normal migrate failed, trying with force', { error: problem });
  await writeStorageVersion(dataDir, target);
  if (problem === undefined) {
    for (const step of stepsTo(current, target))
      log.info('updated storage version', { 'new-storage-version': versionText(step) });
  } else log.warn('forcefully set storage version', { 'storage-version': `${target.major}.${target.minor}` });
  return undefined;
}

function checkMigration(current: Version, target: Version, log: Logger): string | undefined {
  if (current.major !== target.major) {
    const versions = { 'storage-version': versionText(current), 'target-storage-version': versionText(target) };
    log.error('Changing major storage version is not supported', versions);
    return 'cannot create migration plan: changing major storage version is not supported';
  }
  if (Math.max(current.minor, target.minor) <= newestStorage.minor) return undefined;
  // The first unsupported version on the migration path.
  const unknown = current.minor > newestStorage.minor ? current : { ...newestStorage, minor: newestStorage.minor + 1 };
  return `cannot create migration plan: version "${versionText(unknown)}" is not supported`;
}

function checkClusterVersion(cluster: Version | undefined, target: Version): string | undefined {
  if (cluster === undefined || compareVersions(cluster, target) <= 0) return undefined;
  const [from, to] = [`${cluster.major}.${cluster.minor}`, `${target.major}.${target.minor}`];
  const first = `${cluster.major}.${cluster.minor - 1}`;
  return `the cluster has version ${from}, so etcd ${to} would crash on this data: run "${shellCommand('quoratectl --endpoints=URL downgrade enable', first)}" while it runs`;
}

async function clusterVersionIn(dataDir: string): Promise<Version | undefined> {
  const key = utf8(clusterVersionKey);
  const read = (record: Bytes | undefined) => record && parseVersion(text(record));
  if (isGoDataDir(dataDir)) return read(readBoltRecord(databaseIn(dataDir), key, buckets.cluster));
  const values = openStoppedValues(dataDir);
  try {
    return read(values.getRecord(buckets.cluster, key));
  } finally {
    await values.close();
  }
}

function stepsTo(current: Version, target: Version): Version[] {
  const step = current.minor < target.minor ? 1 : -1;
  return Array.from({ length: Math.abs(target.minor - current.minor) }, (_, i) => ({
    ...current,
    minor: current.minor + (i + 1) * step,
    patch: 0,
  }));
}

/** The recorded storage version. Undefined if the data predates 3.5, or no term has been recorded yet. */
async function readStorageVersion(dataDir: string): Promise<Version | undefined> {
  if (isGoDataDir(dataDir)) {
    const path = databaseIn(dataDir);
    return versionIn(readBoltRecord(path, storageVersionKey), readBoltRecord(path, termKey));
  }
  const values = openStoppedValues(dataDir);
  try {
    return versionIn(values.getRecord(buckets.meta, storageVersionKey), values.getRecord(buckets.meta, termKey));
  } finally {
    await values.close();
  }
}

function versionIn(version: Bytes | undefined, term: Bytes | undefined): Version | undefined {
  if (version !== undefined) return parseVersion(text(version));
  return term?.some((byte) => byte !== 0) ? oldestStorage : undefined;
}

async function writeStorageVersion(dataDir: string, target: Version): Promise<void> {
  const value = compareVersions(target, firstVersionWithRecord) < 0 ? undefined : utf8(versionText(target));
  if (isGoDataDir(dataDir)) {
    rewriteDatabase(databaseIn(dataDir), () => {}, { key: storageVersionKey, value });
    return;
  }
  const values = openStoppedValues(dataDir);
  if (value === undefined) values.deleteRecord(buckets.meta, storageVersionKey);
  else values.setRecord(buckets.meta, storageVersionKey, value);
  await committed(values);
  await values.close();
}
