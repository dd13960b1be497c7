/**
 * Deletes what no restore within the retention needs. That is everything before the newest snapshot that is older than
 * the retention.
 *
 *     S-------S-------S-------S-------S--->
 *     deleted | kept    ^ now - retention
 *
 * Only files with our names are deleted, and only in the cluster's own chain and those that it follows.
 */
import {
  changesFolder,
  checksumPath,
  clusterOf,
  encryptedSuffix,
  infoPath,
  type StoredFile,
  snapshotsFolder,
  verifiedPath,
} from '../format/names.js';
import { backupFormat, type Repository } from '../repository.js';

const removalsAtOnce = 8;
/** No upload that is still running has begun this long ago. */
const unfinishedMs = 24 * 3_600_000;

/** Returns the number of snapshots and change files that it has deleted. */
export async function prune(repository: Repository, chain: string, keepFromMs: number): Promise<number> {
  const lineage = await lineageOf(repository, chain);
  for (const [at, name] of lineage.entries()) {
    const snapshots = await repository.snapshots(name);
    const base = snapshots.findLast(({ timeMs }) => timeMs <= keepFromMs);
    if (base === undefined) continue;
    let removed = 0;
    // The oldest goes first, so that an interruption leaves the links intact.
    for (const older of lineage.slice(at + 1).reverse()) removed += await removeChain(repository, older);
    removed += await removeSnapshots(repository, snapshots.slice(0, snapshots.indexOf(base)));
    return removed + (await removeAll(repository, changesBefore(repository, name, base.index)));
  }
  return 0;
}

export async function removeUnfinished({ store }: Repository, chain: string, nowMs: number): Promise<void> {
  for (const folder of [snapshotsFolder(chain), changesFolder(chain)])
    await store.removeUnfinished(folder, nowMs - unfinishedMs);
}

/** A chain and those before it, newest first. It ends before a chain that this version may not understand. */
export async function lineageOf(repository: Repository, chain: string): Promise<string[]> {
  const lineage: string[] = [];
  for (let name = chain; clusterOf(name) === clusterOf(chain) && !lineage.includes(name); ) {
    const info = await repository.info(name);
    if (info !== undefined && info.format !== backupFormat) break;
    lineage.push(name);
    name = info?.follows ?? '';
  }
  return lineage;
}

export async function removeChain(repository: Repository, chain: string): Promise<number> {
  const { store } = repository;
  const snapshots = await removeSnapshots(repository, await repository.snapshots(chain));
  const removed = snapshots + (await removeAll(repository, repository.changes(chain)));
  await removeUnfinished(repository, chain, Number.POSITIVE_INFINITY);
  for await (const { name } of store.list(`${chain}/`))
    if ([verifiedPath(chain), infoPath(chain)].includes(`${chain}/${name}`)) await store.remove(`${chain}/${name}`);
  for (const folder of [snapshotsFolder(chain), changesFolder(chain), `${chain}/`]) await store.removeFolder(folder);
  return removed;
}

async function removeSnapshots({ store }: Repository, snapshots: readonly StoredFile[]): Promise<number> {
  for (const { path } of snapshots) {
    if (!path.endsWith(encryptedSuffix)) await store.remove(checksumPath(path));
    await store.remove(path);
  }
  return snapshots.length;
}

/** The change files that end at `index` or before. The newest file of a chain stays, because it has the anchor. */
async function* changesBefore(repository: Repository, chain: string, index: number): AsyncIterable<StoredFile> {
  let previous: StoredFile | undefined;
  for await (const file of repository.changes(chain)) {
    if (previous !== undefined) yield previous;
    if (file.index > index) return;
    previous = file;
  }
}

async function removeAll({ store }: Repository, files: AsyncIterable<StoredFile>): Promise<number> {
  let count = 0;
  const batch: string[] = [];
  const flush = () => Promise.all(batch.splice(0).map((path) => store.remove(path)));
  for await (const { path } of files) {
    count++;
    if (batch.push(path) === removalsAtOnce) await flush();
  }
  await flush();
  return count;
}
