/**
 * The permission that each method and route requires. gRPC methods are listed by path, HTTP routes by port. A method or
 * route that is not listed is not served.
 *
 *     nothing     the caller is not identified
 *     token       no user is needed, but a token must be valid if there is one
 *     user        any user
 *     root        a user with the role root
 *     read        a user who may read the keys that the request names
 *     write       a user who may write them
 *     readWrite   both, each for the keys that the request reads or writes
 *
 * While only the v2 API has users, most of root's methods need its root: see v2/root-access.ts.
 *
 * For a lease, these are the keys attached to it. Source: etcd's `api/v3rpc`, `v3_server.go` and `apply/auth.go`.
 */
export type Requirement = 'nothing' | 'token' | 'user' | 'root' | 'read' | 'write' | 'readWrite';
type Requirements = Readonly<Record<string, Requirement>>;

export const methodDemands: Requirements = {
  '/etcdserverpb.KV/Range': 'read',
  '/etcdserverpb.KV/RangeStream': 'read',
  // Writes need read permission if they ask for previous values.
  '/etcdserverpb.KV/Put': 'readWrite',
  '/etcdserverpb.KV/DeleteRange': 'readWrite',
  '/etcdserverpb.KV/Txn': 'readWrite',
  '/etcdserverpb.KV/Compact': 'root',

  '/etcdserverpb.Watch/Watch': 'read',

  '/etcdserverpb.Lease/LeaseGrant': 'user',
  '/etcdserverpb.Lease/LeaseRevoke': 'write',
  '/etcdserverpb.Lease/LeaseKeepAlive': 'write',
  // Without the option `keys`, any user may call it.
  '/etcdserverpb.Lease/LeaseTimeToLive': 'read',
  '/etcdserverpb.Lease/LeaseLeases': 'read',

  '/etcdserverpb.Cluster/MemberList': 'user',
  '/etcdserverpb.Cluster/MemberAdd': 'root',
  '/etcdserverpb.Cluster/MemberRemove': 'root',
  '/etcdserverpb.Cluster/MemberUpdate': 'root',
  '/etcdserverpb.Cluster/MemberPromote': 'root',

  '/etcdserverpb.Maintenance/Status': 'user',
  // Any user may list the alarms.
  '/etcdserverpb.Maintenance/Alarm': 'root',
  '/etcdserverpb.Maintenance/Defragment': 'root',
  '/etcdserverpb.Maintenance/Hash': 'root',
  '/etcdserverpb.Maintenance/HashKV': 'root',
  '/etcdserverpb.Maintenance/Snapshot': 'root',
  '/etcdserverpb.Maintenance/MoveLeader': 'root',
  '/etcdserverpb.Maintenance/Downgrade': 'root',

  '/etcdserverpb.Auth/AuthEnable': 'root',
  '/etcdserverpb.Auth/AuthDisable': 'root',
  '/etcdserverpb.Auth/AuthStatus': 'token',
  '/etcdserverpb.Auth/Authenticate': 'nothing',
  '/quorate.Auth/AuthenticateLocally': 'nothing',
  '/etcdserverpb.Auth/UserAdd': 'root',
  // Users may also look up themselves and their own roles.
  '/etcdserverpb.Auth/UserGet': 'root',
  '/etcdserverpb.Auth/UserList': 'root',
  '/etcdserverpb.Auth/UserDelete': 'root',
  '/etcdserverpb.Auth/UserChangePassword': 'root',
  '/etcdserverpb.Auth/UserGrantRole': 'root',
  '/etcdserverpb.Auth/UserRevokeRole': 'root',
  '/etcdserverpb.Auth/RoleAdd': 'root',
  '/etcdserverpb.Auth/RoleGet': 'root',
  '/etcdserverpb.Auth/RoleList': 'root',
  '/etcdserverpb.Auth/RoleDelete': 'root',
  '/etcdserverpb.Auth/RoleGrantPermission': 'root',
  '/etcdserverpb.Auth/RoleRevokePermission': 'root',

  // These permissions apply to the keys under the name of the lock or election.
  '/v3lockpb.Lock/Lock': 'readWrite',
  '/v3lockpb.Lock/Unlock': 'write',
  '/v3electionpb.Election/Campaign': 'readWrite',
  '/v3electionpb.Election/Proclaim': 'readWrite',
  '/v3electionpb.Election/Leader': 'read',
  '/v3electionpb.Election/Observe': 'read',
  '/v3electionpb.Election/Resign': 'readWrite',

  // Only root sees the authors.
  '/quorate.History/Writes': 'user',
  '/quorate.History/RevisionAt': 'user',

  '/quorate.Indexes/Covering': 'write',

  '/grpc.health.v1.Health/Check': 'nothing',
  '/grpc.health.v1.Health/List': 'nothing',
  '/grpc.health.v1.Health/Watch': 'nothing',
};

const metricsRoutes: Requirements = {
  '/metrics': 'nothing',
  '/health': 'nothing',
  '/livez': 'nothing',
  '/livez/serializable_read': 'nothing',
  '/readyz': 'nothing',
  '/readyz/data_corruption': 'nothing',
  '/readyz/serializable_read': 'nothing',
  '/readyz/linearizable_read': 'nothing',
  '/readyz/non_learner': 'nothing',
};

const debugRoutes: Requirements = {
  '/debug/vars': 'nothing',
  '/debug/pprof/': 'nothing',
  '/debug/pprof/cmdline': 'nothing',
  '/debug/pprof/profile': 'nothing',
  '/debug/pprof/cpu.cpuprofile': 'nothing',
  '/debug/pprof/heap': 'nothing',
  '/debug/pprof/heap.heapprofile': 'nothing',
  // A heap snapshot exposes every string in memory.
  '/debug/pprof/heap.heapsnapshot': 'root',
};

/** A route that ends with a slash includes everything below it. */
export const routeDemands = {
  client: {
    ...metricsRoutes,
    ...debugRoutes,
    '/version': 'nothing',
    '/config/local/log': 'root',
    // The JSON gateway. Each of its paths has the requirement of the gRPC method that it calls.
    '/v3/': 'nothing',
    '/quorate/cluster': 'user',
    '/quorate/events': 'user',
    // Lists only the keys that the user may read.
    '/quorate/keys': 'user',
    '/quorate/size': 'user',
    '/quorate/du': 'user',
    '/quorate/quota-room': 'user',
    '/quorate/history': 'user',
    '/quorate/locks': 'user',
    '/quorate/backups': 'root',
    '/quorate/backups/chain': 'user',
    '/quorate/backups/snapshot': 'root',
    '/quorate/usage': 'root',
    '/quorate/clients': 'root',
    '/quorate/connections': 'root',
    '/quorate/connections/close': 'root',
    '/quorate/connections/drain': 'root',
    '/quorate/connections/undrain': 'root',
    '/quorate/connections/rebalance': 'root',
    '/quorate/quotas': 'root',
    '/quorate/lease-clients': 'root',
    '/quorate/slow': 'root',
    '/quorate/configuration': 'root',
    '/quorate/configuration/changes': 'root',
    // The page itself holds no data.
    '/ui': 'nothing',
    '/ui/': 'nothing',
    // The v2 API, if it is served. Its own users may replace these requirements: see http/v2/access.ts.
    '/v2/keys': 'root',
    '/v2/keys/': 'root',
    '/v2/members': 'root',
    '/v2/members/': 'root',
    '/v2/auth/enable': 'root',
    '/v2/auth/users': 'root',
    '/v2/auth/users/': 'root',
    '/v2/auth/roles': 'root',
    '/v2/auth/roles/': 'root',
    '/v2/machines': 'root',
    '/v2/stats/self': 'nothing',
    '/v2/stats/leader': 'nothing',
    '/v2/stats/store': 'nothing',
  },
  metrics: metricsRoutes,
  // Other members are not users. They are authenticated by their certificates and the id of the cluster. With users,
  // Raft's requests and those in http/members-only.ts also need proof that they come from a member.
  peer: {
    '/version': 'nothing',
    '/members': 'nothing',
    '/members/hashkv': 'nothing',
    '/members/pressure/': 'nothing',
    '/members/no-quota': 'nothing',
    '/members/progress': 'nothing',
    // Another member forwards this on behalf of a user, together with the user's token.
    '/members/promote/': 'root',
    '/downgrade/enabled': 'nothing',
    '/leases': 'nothing',
    '/leases/internal': 'nothing',
    '/leases/batch': 'nothing',
    // The database is sent only to the peer URL of a member.
    '/quorate/repair': 'nothing',
    // Serves stored values to a damaged member.
    '/quorate/revisions': 'nothing',
    // Fill the gaps in another member's history of writes.
    '/quorate/history/writes': 'nothing',
    '/quorate/history/revision-at': 'nothing',
    // Only triggers an early hash check, and is rate-limited.
    '/quorate/check-hash': 'nothing',
    // Metrics like those of /metrics. It names no keys, users or paths.
    '/quorate/member': 'nothing',
    '/quorate/backup': 'nothing',
    // These come with the token of the user who called the other member, or its name: see http/forwarded-user.ts.
    '/quorate/member/backups': 'root',
    '/quorate/member/usage': 'root',
    '/quorate/member/clients': 'root',
    '/quorate/member/quotas': 'root',
    '/quorate/member/lease-clients': 'root',
    '/quorate/member/slow': 'root',
    '/quorate/member/configuration': 'root',
    '/raft': 'nothing',
    '/raft/probing': 'nothing',
    '/raft/snapshot': 'nothing',
    '/raft/snapshot/chunk': 'nothing',
    '/raft/snapshot/files': 'nothing',
    '/raft/snapshot/records': 'nothing',
    '/raft/stream/': 'nothing',
    '/raft/vouch/': 'nothing',
  },
} as const satisfies Record<string, Requirements>;
export type Port = keyof typeof routeDemands;
