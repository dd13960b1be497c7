/**
 * Determines what a member starts from: the log of an earlier run, or the first members of its cluster.
 *
 *     the log has entries            the log says who the members are
 *     the log is empty               the flags say it, or the cluster that this member joins
 *     `--force-new-cluster`          the log is rewritten for a cluster of one
 */

import { setImmediate as nextTurn } from 'node:timers/promises';
import { idToHex } from '../../base/ids.js';
import { Unservable } from '../../base/storage/unservable.js';
import { shellCommand } from '../../base/text/shell-word.js';
import { initialMembers } from '../../cluster/initial.js';
import type { Member as ClusterMember } from '../../cluster/member.js';
import type { Identity, Storage } from '../../disk/storage.js';
import type { ForcedCluster } from '../../member/log/force-new.js';
import { isFromBackup, type RecoveredLog } from '../../member/log/recovered-log.js';
import type { RepairDirectory } from '../../repair/damage/directory.js';
import { ForeignLogError } from '../../repair/supervisor.js';
import type { Bootstrap } from './bootstrap.js';
import { type ForcedStartDeps, persistForcedStart, planForcedStart } from './forced-start.js';
import type { RecordFile } from './record-file.js';
import { requireOthersStopped, storedMembersOf } from './start-checks.js';
import { checkStoredStart, type StoredStartDeps } from './stored-start.js';

export interface StartState {
  readonly recovered: RecoveredLog;
  /** The first members of a new cluster. Empty if the log names the members, or if a leader will send the log. */
  readonly founders: () => readonly ClusterMember[];
  /** The members to contact until the log provides the membership. */
  readonly seedMembers: readonly ClusterMember[];
}

export interface StartStateDeps extends StoredStartDeps, ForcedStartDeps {
  readonly dataDir: string;
  readonly peerUrls: readonly string[];
  /** True with `--replace-lost-member`. The member's ID can then change between starts. */
  readonly isReplacing: boolean;
  readonly initialCluster: () => string;
  /** Undefined for an in-memory member. */
  readonly directory: RepairDirectory | undefined;
  /** Exists if the last start had `--force-new-cluster`. Undefined for an in-memory member. */
  readonly forcedRecord: RecordFile | undefined;
  /** Undefined for an in-memory member. */
  readonly displacedRecord: RecordFile | undefined;
  /** Determines this member's identity and its peers. Called only if the log does not contain them. */
  bootstrap(): Promise<Bootstrap>;
}

export async function startStateOf(storage: Storage, deps: StartStateDeps): Promise<StartState> {
  const { forceNewCluster, forcedRecord } = deps;
  if (!forceNewCluster) forcedRecord?.remove();
  const state = await determineStartState(storage, deps);
  // A start that was rejected has not used the flag.
  if (forceNewCluster && forcedRecord?.read() === undefined) forcedRecord?.write('');
  return state;
}

async function determineStartState(storage: Storage, deps: StartStateDeps): Promise<StartState> {
  const stored = storage.takeRecovered();
  const recovered = deps.directory?.onLogOpened(storage.identity, stored) ?? stored;
  if (isEmpty(recovered)) {
    if (deps.forceNewCluster)
      deps.log.warn('--force-new-cluster found no data, so the cluster starts empty', { 'data-dir': deps.dataDir });
    const bootstrap = await deps.bootstrap();
    rejectForeignLog(storage.identity, bootstrap, deps);
    return { recovered, founders: () => bootstrap.founders, seedMembers: bootstrap.members };
  }
  const named = initialMembers(deps.initialCluster(), '');
  const members = { stored: storedMembersOf(storage), configured: named.ok ? named.value : [] };
  const own = { ...storage.identity, advertisePeerUrls: deps.peerUrls, isRestored: isFromBackup(recovered) };
  await checkStoredStart({ ...own, ...members }, deps);
  const noBootstrap = { founders: () => [], seedMembers: [] };
  if (!deps.forceNewCluster) return { recovered, ...noBootstrap };
  const forced = planForcedStart(storage, recovered);
  rejectLeftoverFlag(forced, deps.forcedRecord);
  await requireOthersStopped(storage, deps);
  deps.directory?.forceNewCluster();
  return { recovered: await persistForcedStart(storage, forced, { ...deps, pause: nextTurn }), ...noBootstrap };
}

/** Whether the member has never persisted anything. */
export function isEmpty({ hardState, snapshot }: RecoveredLog): boolean {
  return hardState === undefined && snapshot.index === 0;
}

/** Rejects an empty log from an earlier start that was created for a member other than the configured one. */
function rejectForeignLog(stored: Identity, { identity, members }: Bootstrap, deps: StartStateDeps): void {
  const { memberId, clusterId } = stored;
  const { dataDir, isReplacing } = deps;
  const isSame = memberId === identity.memberId && clusterId === identity.clusterId;
  if (isReplacing ? isSame : members.some(({ id }) => id === memberId)) return;
  throw new ForeignLogError(
    `the log in ${dataDir} is empty and was created for member ${idToHex(memberId)}, which is not among the ` +
      'configured initial members: start it as before, or remove the data directory',
  );
}

/**
 * Rejects a `--force-new-cluster` that was left in the configuration while the cluster grew again. If this member came
 * up first after an outage, it would remove the others, and with them the writes that they took while it was down.
 */
function rejectLeftoverFlag({ batch }: ForcedCluster, record: RecordFile | undefined): void {
  if (record?.read() === undefined || batch.entries.length === 0) return;
  throw new Unservable(
    '--force-new-cluster was also set at the last start, and would now remove members that may have newer writes',
    `remove the flag, and start again. Only if a majority is lost for good, run ${shellCommand('rm', record.path)}, and see "Quorum lost" in docs/how-to/recovery.md`,
  );
}

/** Frees the recovered entries, which startup closures would retain forever. Raft has its own copy by now. */
export function releaseEntries({ entries }: RecoveredLog): void {
  Reflect.set(entries, 'length', 0);
}
