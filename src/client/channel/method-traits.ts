/** The properties of each gRPC method that affect routing, timeouts and authentication. */

/** Methods that are exempt from the default timeout, because their duration depends on the database size. */
const longRunning: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Compact',
  '/etcdserverpb.Maintenance/Defragment',
  '/etcdserverpb.Maintenance/Hash',
  '/etcdserverpb.Maintenance/HashKV',
]);

/** Methods that a member serves locally, without a leader. */
const local: ReadonlySet<string> = new Set([
  '/etcdserverpb.Maintenance/Status',
  '/etcdserverpb.Maintenance/Defragment',
  '/etcdserverpb.Maintenance/Hash',
  '/etcdserverpb.Maintenance/HashKV',
  '/etcdserverpb.Maintenance/Snapshot',
  '/grpc.health.v1.Health/Check',
]);

/** Writes go to the leader, because any other member would only forward them. */
const writes: ReadonlySet<string> = new Set([
  '/etcdserverpb.KV/Put',
  '/etcdserverpb.KV/DeleteRange',
  '/etcdserverpb.KV/Txn',
  '/etcdserverpb.Lease/LeaseGrant',
  '/etcdserverpb.Lease/LeaseRevoke',
  '/etcdserverpb.Lease/LeaseTimeToLive',
  '/etcdserverpb.Lease/LeaseKeepAlive',
]);

export const loginPath = '/etcdserverpb.Auth/Authenticate';

export interface MethodTraits {
  readonly path: string;
  readonly isLongRunning: boolean;
  readonly isWrite: boolean;
  readonly isLocal: boolean;
  readonly isRenewal: boolean;
  /** Whether the call must wait for a login, if the client has a password. */
  readonly needsToken: boolean;
}

const cache = new Map<string, MethodTraits>();

export function traitsOf(path: string): MethodTraits {
  let traits = cache.get(path);
  if (traits === undefined) {
    traits = {
      path,
      isLongRunning: longRunning.has(path),
      isWrite: writes.has(path),
      isLocal: local.has(path),
      isRenewal: path === '/etcdserverpb.Lease/LeaseKeepAlive',
      needsToken: path !== loginPath,
    };
    cache.set(path, traits);
  }
  return traits;
}

/** Whether a request needs a leader. Local methods and serializable reads do not. */
export function needsLeader({ path, isLocal }: MethodTraits, request: object): boolean {
  if (isLocal || ('serializable' in request && request.serializable === true)) return false;
  return !path.endsWith('.Cluster/MemberList') || ('linearizable' in request && request.linearizable === true);
}
