/** What the client must know of a method before it makes a call. */

/** Their duration depends on the size of the database, so the usual time limit does not apply. */
const long: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Compact',
  '/etcdserverpb.Maintenance/Defragment',
  '/etcdserverpb.Maintenance/Hash',
  '/etcdserverpb.Maintenance/HashKV',
]);

/** A member answers these by itself, so it needs no leader. */
const local: ReadonlySet<string> = new Set([
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/Defragment',
  '/etcdserverpb.Maintenance/Hash',
  '/etcdserverpb.Maintenance/HashKV',
  '/etcdserverpb.Maintenance/Snapshot',
  '/grpc.health.v1.Health/Check',
]);

/** Writes go to the leader, because any other member would only pass them on. */
const writes: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Put',
  '/etcdserverpb.KV/DeleteRange',
  '/etcdserverpb.KV/Txn',
  '/etcdserverpb.Lease/LeaseGrant',
  '/etcdserverpb.Lease/LeaseRevoke',
  '/etcdserverpb.Lease/LeaseTimeToLive',
  '/etcdserverpb.Lease/LeaseKeepAlive',
]);

export const login = '/etcdserverpb.Auth/Authenticate';

export interface MethodTraits {
  readonly path: string;
  readonly isLong: boolean;
  readonly isWrite: boolean;
  readonly isLocal: boolean;
  /** A user with a password logs in before the call. */
  readonly needsToken: boolean;
}

const known = new Map<string, MethodTraits>();

export function traitsOf(path: string): MethodTraits {
  let traits = known.get(path);
  if (traits === undefined) {
    traits = {
      path,
      isLong: long.has(path),
      isWrite: writes.has(path),
      isLocal: local.has(path),
      needsToken: path !== login,
    };
    known.set(path, traits);
  }
  return traits;
}

/** A request that reads the state of one member, which may be behind, says so. */
export function needsLeader({ path, isLocal }: MethodTraits, request: object): boolean {
  if (isLocal || ('serializable' in request && request.serializable === true)) return false;
  return !path.endsWith('.Cluster/MemberList') || ('linearizable' in request && request.linearizable === true);
}
