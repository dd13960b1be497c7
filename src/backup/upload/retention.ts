/** Deletes expired files of the cluster's current chain and its predecessors, if they match our naming scheme. */
import { catchDamage, Damage, Unreadable } from '../errors.js';
import {
  changesFolder,
  checksumPath,
  clusterOf,
  encryptedSuffix,
  infoPath,
  type StoredChanges,
  type StoredFile,
  snapshotsFolder,
  subfolderOf,
  verifiedPath,
} from '../format/names.js';
import { backupFormat, type NamedChain, type Repository } from '../repository.js';
import { isSaveRequest } from '../save-request.js';
import { type RetentionPeriod, retentionBase } from '../uploader/retention-plan.js';

const concurrentRemovals = 8;
/**
 * Limits on consecutive failures. The first limit skips the rest of the folder. The second gives up, on the assumption
 * that the store rejects all deletions.
 */
const folderFailuresMax = 16;
const failuresMax = 4096;
/** An unfinished upload older than this is abandoned. */
const dayMs = 24 * 3_600_000;

export class Retention {
  readonly #repository: Repository;
  /** Files before this index are deleted. Listings skip them, as versioned buckets list deleted ranges slowly. */
  #swept = { chain: '', index: 0 };
  /** The last snapshot that was fully checked, and any damage found. */
  #checked: { readonly path: string; readonly damage: Damage | undefined } | undefined;

  constructor(repository: Repository) {
    this.#repository = repository;
  }

  /**
   * Deletes expired snapshots and change files, and returns their number. If one cannot be deleted, it throws after
   * trying the others.
   */
  async prune(current: string, period: RetentionPeriod): Promise<number> {
    const repository = this.#repository;
    const lineage: (NamedChain & { readonly snapshots: readonly StoredFile[] })[] = [];
    for (const chain of await lineageOf(repository, current)) {
      const snapshots = await repository.snapshots(chain.name).catch(catchDamage);
      if (!(snapshots instanceof Damage)) lineage.unshift({ ...chain, snapshots });
    }
    const base = retentionBase(
      lineage.flatMap(({ snapshots }) => snapshots),
      period,
    );
    const chain = base && lineage.find(({ snapshots }) => snapshots.includes(base));
    if (base === undefined || chain === undefined) return 0;
    const isOldestSnapshot =
      chain === lineage.find(({ snapshots }) => snapshots.length > 0) && base === chain.snapshots[0];
    // After the deletion, the oldest restore points depend on `base` alone. If it were truncated, or archived by a
    // lifecycle rule, we would have deleted the snapshots from which those points could still be restored.
    if (!isOldestSnapshot && !(await this.#isIntact(chain, base))) return 0;
    const deleter = new BatchDeleter(repository);
    // Delete the oldest chain first. Each chain is found through the `chain.json` of its successor, so if we deleted a
    // newer one and then crashed, no later run would find the older ones.
    for (const older of lineage.slice(0, lineage.indexOf(chain)))
      await deleter.deleteChain(older).catch((cause: unknown) => deleter.recordFailure(cause));
    await deleter.deleteSnapshots(chain.snapshots.slice(0, chain.snapshots.indexOf(base)));
    // An idle cluster keeps writing files that end at the index of `base` and only record that time has passed. By
    // index alone they would never expire, so they expire by age.
    const isExpired = ({ index, timeMs }: StoredChanges) =>
      index < base.index || (index === base.index && timeMs < period.keepFromMs - dayMs);
    const oldestIndex = chain.snapshots[0]?.index ?? 0;
    await deleter.deleteChanges(expiredFiles(repository.changes(chain, oldestIndex), isExpired));
    const sweptIndex = this.#swept.chain === chain.name ? this.#swept.index : 0;
    // Remove leftovers of an interrupted run. If the listing times out, they can wait until the next start.
    if (sweptIndex < oldestIndex)
      await deleter.deleteChanges(expiredFiles(repository.changes(chain, sweptIndex), isExpired)).catch(() => {});
    deleter.throwIfFailed();
    this.#swept = { chain: chain.name, index: base.index };
    return deleter.files;
  }

  /** Verifies a snapshot. Returns false if it is missing or archived, and throws if it is damaged. */
  async #isIntact({ info }: NamedChain, snapshot: StoredFile): Promise<boolean> {
    const repository = this.#repository;
    const { path } = snapshot;
    if ((await repository.probe(snapshot).catch(catchDamage)) instanceof Damage) return false;
    // The snapshot cannot be read with the current key, so it has to be enough that it exists.
    if (info?.keyId !== (repository.key?.id ?? '')) return true;
    const read = async (): Promise<undefined> => {
      for await (const _ of repository.readSnapshot(snapshot));
    };
    const damage = this.#checked?.path === path ? this.#checked.damage : await read().catch(catchDamage);
    if (!(damage instanceof Unreadable)) this.#checked = { path, damage };
    if (damage !== undefined) throw damage;
    return true;
  }
}

/**
 * Yields files up to the first one that has not expired. The newest file of a chain stays, because it has the anchor
 * and the coverage.
 */
async function* expiredFiles(files: AsyncIterable<StoredChanges>, isExpired: (file: StoredChanges) => boolean) {
  let previous: StoredChanges | undefined;
  for await (const file of files) {
    if (previous !== undefined) yield previous;
    if (!isExpired(file)) return;
    previous = file;
  }
}

/** Removes abandoned uploads. Ignores errors, because the permission is optional and stores deny it in many ways. */
export async function removeUnfinished(
  { store }: Repository,
  chain: string,
  index: number,
  nowMs: number,
): Promise<void> {
  for (const folder of [snapshotsFolder(chain), changesFolder(chain) + subfolderOf(index)])
    await store.removeUnfinished(folder, nowMs - dayMs).catch(() => {});
}

/** Returns a chain and its predecessors, newest first. Stops at any chain that this version may not understand. */
export async function lineageOf(repository: Repository, chain: string): Promise<NamedChain[]> {
  const lineage: NamedChain[] = [];
  for (let name = chain; clusterOf(name) === clusterOf(chain) && lineage.every((each) => each.name !== name);) {
    const info = await repository.info(name);
    if (info !== undefined && info.format > backupFormat) break;
    lineage.push({ name, info });
    name = info?.follows ?? '';
  }
  return lineage;
}

/** Deletes files, and continues if the store rejects a deletion. */
export class BatchDeleter {
  files = 0;
  readonly #repository: Repository;
  #failure: unknown;
  #failures = 0;
  readonly #consecutiveFailures = new Map<string, number>();

  constructor(repository: Repository) {
    this.#repository = repository;
  }

  async deleteChain(chain: NamedChain): Promise<void> {
    const repository = this.#repository;
    const { store } = repository;
    const { name } = chain;
    const records: string[] = [];
    for await (const entry of store.list(`${name}/`)) records.push(`${name}/${entry.name}`);
    // An earlier run may have deleted the chain. Its successor still names it, so later runs come here again.
    if (records.length === 0) return store.removeFolder(`${name}/`);
    const snapshots = await repository.snapshots(name);
    await this.deleteSnapshots(snapshots);
    for (const index of new Set([snapshots[0]?.index ?? 0, 0]))
      await this.deleteChanges(repository.changes(chain, index)).catch((cause: unknown) => this.recordFailure(cause));
    // After a failure, keep `chain.json`, whose link lets the next attempt find the remaining files.
    if (this.#failure !== undefined) return;
    await removeUnfinished(repository, name, 0, Infinity);
    for (const path of [...records.filter((each) => isSaveRequest(name, each)), verifiedPath(name), infoPath(name)])
      if (records.includes(path)) await this.#remove(path);
    for (const folder of [snapshotsFolder(name), changesFolder(name), `${name}/`]) await store.removeFolder(folder);
  }

  async deleteSnapshots(snapshots: readonly StoredFile[]): Promise<void> {
    for (const { path } of snapshots) {
      if (!path.endsWith(encryptedSuffix)) await this.#remove(checksumPath(path));
      if (await this.#remove(path)) this.files++;
    }
  }

  async deleteChanges(files: AsyncIterable<StoredFile>): Promise<void> {
    const batch: string[] = [];
    const subfolders = new Set<string>();
    const flush = async () => {
      const removed = await Promise.all(batch.splice(0).map((path) => this.#remove(path)));
      this.files += removed.filter(Boolean).length;
    };
    for await (const { path } of files) {
      for (const { index } of path.matchAll(/(?<=\/\d{16})\//g)) subfolders.add(path.slice(0, index + 1));
      if (batch.push(path) === concurrentRemovals) await flush();
    }
    await flush();
    for (const folder of [...subfolders].reverse())
      await this.#repository.store.removeFolder(folder).catch((cause: unknown) => this.recordFailure(cause));
  }

  throwIfFailed(): void {
    if (this.#failure !== undefined) throw this.#failure;
  }

  recordFailure(cause: unknown): void {
    this.#failure ??= cause;
    if (++this.#failures >= failuresMax) this.throwIfFailed();
  }

  async #remove(path: string): Promise<boolean> {
    const folder = path.slice(0, path.lastIndexOf('/'));
    const failureCount = () => this.#consecutiveFailures.get(folder) ?? 0;
    if (failureCount() >= folderFailuresMax) return false;
    try {
      await this.#repository.store.remove(path);
      this.#consecutiveFailures.delete(folder);
      return true;
    } catch (cause) {
      this.#consecutiveFailures.set(folder, failureCount() + 1);
      this.recordFailure(cause);
      return false;
    }
  }
}
