/** Applies the requests that concern leases. */
import type { LeaseId } from '../base/ids.js';
import { cost, type Work } from '../base/tasks/work.js';
import { compareVersions, parseVersion } from '../cluster/version.js';
import type { LeaseCheckpointRequest, LeaseGrantRequest, LeaseRevokeRequest } from '../gen/etcdserverpb/rpc_pb.js';
import type { ApplyDeps } from './apply-deps.js';
import { type Outcome, rejected } from './outcome.js';
import { leaseGrantCost } from './quota.js';

export function grantLease({ ID, TTL }: LeaseGrantRequest, { kv, leases, store }: ApplyDeps): Outcome {
  const hasSpace = kv.hasSpace(leaseGrantCost);
  const granted = leases.grant(ID as LeaseId, Number(TTL));
  if (!granted.ok) return rejected(granted.error, store.revision);
  if (!hasSpace) return rejected('noSpace', store.revision);
  return { kind: 'leaseGrant', revision: store.revision, id: ID as LeaseId, ttlSeconds: granted.ttlSeconds };
}

/** Deletes all keys of the lease in one transaction, in byte order. */
export function* revokeLease({ ID }: LeaseRevokeRequest, { kv, leases, store }: ApplyDeps): Work<Outcome> {
  const id = ID as LeaseId;
  const slot = leases.slotOf(id);
  if (slot < 0) return rejected('leaseNotFound', store.revision);
  const { budget } = kv;
  const txn = store.begin();
  const remove = (key: Uint8Array) => {
    txn.deleteKey(key);
    budget.left -= cost.change + key.length * cost.keyByte;
  };
  yield* leases.forEachKeyInOrder(slot, remove, budget);
  const revision = txn.end();
  leases.revoke(id);
  return { kind: 'leaseRevoke', revision };
}

/** Records the remaining TTL of leases. Before cluster version 3.6, etcd persists it only if configured to. */
export function checkpointLeases({ checkpoints }: LeaseCheckpointRequest, deps: ApplyDeps): Outcome {
  const { leases, members, store, persistCheckpoints = false } = deps;
  const persist = persistCheckpoints || persistsCheckpoints(members.version);
  for (const { ID, remainingTTL } of checkpoints) leases.checkpoint(ID as LeaseId, Number(remainingTTL), persist);
  return { kind: 'done', revision: store.revision };
}

/** True from version 3.6 on. */
function persistsCheckpoints(clusterVersion: string | undefined): boolean {
  const version = parseVersion(clusterVersion ?? '');
  return version !== undefined && compareVersions(version, { major: 3, minor: 6, patch: 0 }) >= 0;
}
