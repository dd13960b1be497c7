/**
 * Carries out `--force-new-cluster`, as `member/log/force-new.ts` has decided.
 *
 * A member that has every acknowledged write only appends the removals to its log. Any other member also raises its
 * revision. No log entry can do that, so the member builds a snapshot, and installs it as if a leader had sent it:
 *
 *     apply the log and the removals -> raise the revision -> `.snap.db` -> `.snap` -> WAL record -> replace the values
 *
 * Rule: the WAL record alone makes the change. A crash before it leaves the old log and values, because the removals
 * are never logged and the applied state is never committed. After it, every start completes the installation.
 *
 * The log then has a gap before the snapshot. New members, backups and salvages therefore never replay across it.
 */
import type { Logger } from '../../base/logger.js';
import { Unservable } from '../../base/storage/unservable.js';
import { workSizes } from '../../base/tasks/work-sizes.js';
import { MembershipStore } from '../../cluster/store.js';
import type { DatabaseReceiver, Storage } from '../../disk/storage.js';
import type { WalBatch } from '../../formats/wal/batch.js';
import { type ForcedCluster, forceSingleMember } from '../../member/log/force-new.js';
import type { RecoveredLog } from '../../member/log/recovered-log.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import { loadMembers } from '../../member/records/recorded-members.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import { bumpStep } from '../../mvcc/revision-bump.js';
import { Replay, type ReplayOptions } from '../../server/offline-replay.js';

export type ForcedStorage = Pick<
  Storage,
  'values' | 'identity' | 'loadIndex' | 'append' | 'onPersisted' | 'receiveDatabase' | 'saveSnapshot' | 'restore'
>;

export interface ForcedStartDeps {
  readonly member: ReplayOptions;
  readonly log: Logger;
  /** Lets the peer port respond between steps. Another member with the flag would take silence for a stopped member. */
  pause?(): Promise<void>;
}

const pieceBytes = 1 << 20;

export function planForcedStart({ values, identity }: ForcedStorage, recovered: RecoveredLog): ForcedCluster {
  const members = new MembershipStore(Number.POSITIVE_INFINITY);
  loadMembers(values, members);
  return forceSingleMember(recovered, { index: readRecordedNumber(values, appliedKey), members }, identity.memberId);
}

/** Makes the member a cluster of one, and returns its log once that is durable. */
export async function persistForcedStart(
  storage: ForcedStorage,
  forced: ForcedCluster,
  deps: ForcedStartDeps,
): Promise<RecoveredLog> {
  const { log } = deps;
  if (forced.unconfirmed > 0) {
    log.info('keeping WAL entries that may have been committed', { 'number-of-kept-entries': forced.unconfirmed });
  }
  if (forced.discarded > 0) {
    log.warn('discarding uncommitted WAL entries', { 'number-of-discarded-entries': forced.discarded });
  }
  if (forced.mayLackWrites) return installWithRaisedRevision(storage, forced.recovered, deps);
  await persist(storage, forced.batch);
  return forced.recovered;
}

async function installWithRaisedRevision(
  storage: ForcedStorage,
  recovered: RecoveredLog,
  deps: ForcedStartDeps,
): Promise<RecoveredLog> {
  deps.log.warn('raising the revision and compacting the history, because this member may lack acknowledged writes', {
    'bump-amount': bumpStep,
  });
  const { dump, data } = await raisedState(storage, recovered, deps);
  const { index, term, confState } = dump;
  const snapshot = { data, metadata: { index, term, confState } };
  await storeDatabase(dump, storage.receiveDatabase(index), deps).finally(() => dump.close());
  await new Promise<void>((resolve) => storage.saveSnapshot(snapshot, resolve));
  await persist(storage, { snapshot, entries: [], hardState: recovered.hardState, mustSync: true });
  await new Promise<void>((resolve) => storage.restore(index, resolve));
  return { ...recovered, snapshot: snapshot.metadata, entries: [] };
}

/** Applies the forced log and raises the revision, without a commit. Returns the resulting database and membership. */
async function raisedState(storage: ForcedStorage, recovered: RecoveredLog, deps: ForcedStartDeps) {
  const { member: options, log, pause } = deps;
  const { identity, values } = storage;
  const loadIndex = () => storage.loadIndex();
  const replay = new Replay({ identity, values, recovered, log, options, loadIndex, isTentative: true });
  while (!replay.step()) await pause?.();
  if (replay.error !== undefined) throw new Error(replay.error);
  replay.raiseRevision(bumpStep, log);
  return { dump: replay.dump(), data: replay.membershipSnapshot() };
}

async function storeDatabase(
  dump: DatabaseDump,
  receiver: DatabaseReceiver,
  { pause }: ForcedStartDeps,
): Promise<void> {
  let error: string | undefined;
  dump.onAborted(() => {
    error = 'the disk is nearly full';
  });
  while (error === undefined && !dump.plan(workSizes.plannedDumpBytes)) await pause?.();
  while (error === undefined) {
    const piece = dump.next(pieceBytes);
    const failure = await new Promise<string | undefined>((resolve) =>
      piece === undefined ? receiver.finish(resolve) : receiver.write(piece, resolve),
    );
    if (piece === undefined && failure === undefined) return;
    error ??= failure;
  }
  receiver.abort();
  throw new Unservable(
    `--force-new-cluster cannot write the database with the raised revision: ${error}; nothing was changed`,
    'make sure that the disk has free space for twice the database, and start again',
  );
}

function persist(storage: ForcedStorage, batch: WalBatch): Promise<void> {
  return new Promise((resolve) => {
    storage.onPersisted(() => resolve());
    storage.append(batch);
  });
}
