// Proves: every method asks the guard what its row in the table says, on behalf of the calling user. A rejection has
// etcd's text and changes nothing.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { methodDemands, type Requirement } from '../auth/demands.js';
import { noBytes, utf8 } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import { PermissionSchema } from '../gen/authpb/auth_pb.js';
import * as pb from '../gen/etcdserverpb/rpc_pb.js';
import { HealthCheckRequestSchema, HealthListRequestSchema } from '../gen/grpc/health/v1/health_pb.js';
import { RevisionAtRequestSchema, WritesRequestSchema } from '../gen/quoratepb/history_pb.js';
import { CoveringRequestSchema } from '../gen/quoratepb/indexes_pb.js';
import * as election from '../gen/v3electionpb/v3election_pb.js';
import { LockRequestSchema, UnlockRequestSchema } from '../gen/v3lockpb/v3lock_pb.js';
import { backgroundContext, requestField } from '../member/ports/member-api.js';
import { MemoryCluster } from '../server/fixtures/memory-cluster.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { RecordingGuard } from '../server/fixtures/recording-guard.js';
import { errors, statusText } from '../wire/errors.js';

const lease = 0x5n;
const range = { key: utf8('a'), rangeEnd: utf8('c') };
const leader = { name: utf8('e'), key: utf8('e/5'), rev: 1n, lease };
const ofLease = ['root', 'write held'];

function requestOf<Schema extends DescMessage>(
  schema: Schema,
  fields: MessageInitShape<Schema>,
  questions: readonly string[],
) {
  return { message: toBinary(schema, create(schema, fields)), questions };
}
const noChecks = { message: noBytes, questions: [] };
const rootCheck = { message: noBytes, questions: ['root'] };
/** Root is checked at admission, after each wait, when the request is proposed, and for users and roles when it is applied. */
const rootChecks = (count: number) => new Array<string>(count).fill('root');

/** One request for each method, and the questions that the guard gets about it for a user without the role root. */
const requests: Readonly<Record<string, { readonly message: Uint8Array; readonly questions: readonly string[] }>> = {
  'etcdserverpb.KV/Range': requestOf(pb.RangeRequestSchema, range, ['read a..c']),
  'etcdserverpb.KV/RangeStream': requestOf(pb.RangeRequestSchema, range, ['read a..c']),
  'etcdserverpb.KV/Put': requestOf(pb.PutRequestSchema, { key: utf8('a'), lease, prevKv: true }, [
    'write a',
    ...ofLease,
    'read a',
  ]),
  'etcdserverpb.KV/DeleteRange': requestOf(pb.DeleteRangeRequestSchema, { ...range, prevKv: true }, [
    'write a..c',
    'read a..c',
  ]),
  'etcdserverpb.KV/Txn': requestOf(
    pb.TxnRequestSchema,
    {
      compare: [{ key: utf8('x'), rangeEnd: utf8('y') }],
      success: [{ request: { case: 'requestRange', value: range } }],
      failure: [
        {
          request: {
            case: 'requestTxn',
            value: {
              compare: [{ key: utf8('z') }],
              success: [{ request: { case: 'requestPut', value: { key: utf8('p'), lease } } }],
              failure: [{ request: { case: 'requestDeleteRange', value: { key: utf8('d') } } }],
            },
          },
        },
      ],
    },
    ['read x..y', 'read a..c', 'read z', 'write p', ...ofLease, 'write d'],
  ),
  'etcdserverpb.KV/Compact': requestOf(pb.CompactionRequestSchema, { revision: 1n }, ['root']),
  'etcdserverpb.Watch/Watch': requestOf(
    pb.WatchRequestSchema,
    { requestUnion: { case: 'createRequest', value: { key: utf8('a'), rangeEnd: Uint8Array.of(0) } } },
    ['read a..\0'],
  ),
  'etcdserverpb.Lease/LeaseGrant': requestOf(pb.LeaseGrantRequestSchema, { TTL: 60n }, ['user']),
  'etcdserverpb.Lease/LeaseRevoke': requestOf(pb.LeaseRevokeRequestSchema, { ID: lease }, ['user', ...ofLease]),
  'etcdserverpb.Lease/LeaseKeepAlive': requestOf(pb.LeaseKeepAliveRequestSchema, { ID: lease }, ['user', ...ofLease]),
  'etcdserverpb.Lease/LeaseTimeToLive': requestOf(pb.LeaseTimeToLiveRequestSchema, { ID: lease, keys: true }, [
    'user',
    'root',
    'read held',
  ]),
  'etcdserverpb.Lease/LeaseLeases': requestOf(pb.LeaseLeasesRequestSchema, {}, ['user', 'root', 'read held']),
  'etcdserverpb.Cluster/MemberList': requestOf(pb.MemberListRequestSchema, {}, ['user']),
  'etcdserverpb.Cluster/MemberAdd': requestOf(
    pb.MemberAddRequestSchema,
    { peerURLs: ['http://1:1'], isLearner: true },
    rootChecks(5),
  ),
  'etcdserverpb.Cluster/MemberRemove': requestOf(pb.MemberRemoveRequestSchema, { ID: 99n }, rootChecks(5)),
  'etcdserverpb.Cluster/MemberUpdate': requestOf(
    pb.MemberUpdateRequestSchema,
    { ID: 99n, peerURLs: ['http://other:2380'] },
    rootChecks(3),
  ),
  'etcdserverpb.Cluster/MemberPromote': requestOf(pb.MemberPromoteRequestSchema, { ID: 99n }, rootChecks(2)),
  'etcdserverpb.Maintenance/Status': { message: noBytes, questions: ['user'] },
  'etcdserverpb.Maintenance/Alarm': requestOf(pb.AlarmRequestSchema, { action: 2, alarm: 1 }, rootChecks(2)),
  'etcdserverpb.Maintenance/Defragment': rootCheck,
  'etcdserverpb.Maintenance/Hash': rootCheck,
  'etcdserverpb.Maintenance/HashKV': rootCheck,
  'etcdserverpb.Maintenance/Snapshot': rootCheck,
  // It is checked again after the leader has asked the other member whether it is fit to lead.
  'etcdserverpb.Maintenance/MoveLeader': { message: noBytes, questions: rootChecks(2) },
  'etcdserverpb.Maintenance/Downgrade': rootCheck,
  'etcdserverpb.Auth/AuthEnable': requestOf(pb.AuthEnableRequestSchema, {}, rootChecks(3)),
  'etcdserverpb.Auth/AuthDisable': requestOf(pb.AuthDisableRequestSchema, {}, rootChecks(3)),
  'etcdserverpb.Auth/AuthStatus': requestOf(pb.AuthStatusRequestSchema, {}, []),
  'quorate.Auth/AuthenticateLocally': requestOf(pb.AuthenticateRequestSchema, { name: 'ada', password: 'p' }, []),
  'etcdserverpb.Auth/Authenticate': requestOf(pb.AuthenticateRequestSchema, { name: 'ada', password: 'p' }, []),
  'etcdserverpb.Auth/UserAdd': requestOf(pb.AuthUserAddRequestSchema, { name: 'ada', password: 'p' }, rootChecks(5)),
  'etcdserverpb.Auth/UserGet': requestOf(pb.AuthUserGetRequestSchema, { name: 'ada' }, ['root']),
  'etcdserverpb.Auth/UserList': rootCheck,
  'etcdserverpb.Auth/UserDelete': requestOf(pb.AuthUserDeleteRequestSchema, { name: 'bob' }, rootChecks(3)),
  'etcdserverpb.Auth/UserChangePassword': requestOf(
    pb.AuthUserChangePasswordRequestSchema,
    { name: 'bob', password: 'q' },
    rootChecks(5),
  ),
  'etcdserverpb.Auth/UserGrantRole': requestOf(
    pb.AuthUserGrantRoleRequestSchema,
    { user: 'bob', role: 'root' },
    rootChecks(3),
  ),
  'etcdserverpb.Auth/UserRevokeRole': requestOf(
    pb.AuthUserRevokeRoleRequestSchema,
    { name: 'bob', role: 'reader' },
    rootChecks(3),
  ),
  'etcdserverpb.Auth/RoleAdd': requestOf(pb.AuthRoleAddRequestSchema, { name: 'writer' }, rootChecks(3)),
  'etcdserverpb.Auth/RoleGet': requestOf(pb.AuthRoleGetRequestSchema, { role: 'reader' }, ['root']),
  'etcdserverpb.Auth/RoleList': rootCheck,
  'etcdserverpb.Auth/RoleDelete': requestOf(pb.AuthRoleDeleteRequestSchema, { role: 'reader' }, rootChecks(3)),
  'etcdserverpb.Auth/RoleGrantPermission': requestOf(
    pb.AuthRoleGrantPermissionRequestSchema,
    { name: 'reader', perm: { key: utf8('z') } },
    rootChecks(3),
  ),
  'etcdserverpb.Auth/RoleRevokePermission': requestOf(
    pb.AuthRoleRevokePermissionRequestSchema,
    { role: 'reader', key: utf8('a') },
    rootChecks(3),
  ),
  'v3lockpb.Lock/Lock': requestOf(LockRequestSchema, { name: utf8('n'), lease }, [
    'read n/5',
    'write n/5',
    ...ofLease,
    'read n/..n0',
    'read n/5',
    'read n/..n0',
  ]),
  'v3lockpb.Lock/Unlock': requestOf(UnlockRequestSchema, { key: utf8('a') }, ['write a']),
  'v3electionpb.Election/Campaign': requestOf(
    election.CampaignRequestSchema,
    { name: utf8('e'), lease, value: utf8('v') },
    ['read e/5', 'write e/5', ...ofLease, 'read e/5', 'read e/..e0'],
  ),
  'v3electionpb.Election/Proclaim': requestOf(election.ProclaimRequestSchema, { leader }, [
    'read e/5',
    'write e/5',
    ...ofLease,
  ]),
  'v3electionpb.Election/Leader': requestOf(election.LeaderRequestSchema, { name: utf8('e') }, ['read e/..e0']),
  'v3electionpb.Election/Observe': requestOf(election.LeaderRequestSchema, { name: utf8('e') }, ['read e/..e0']),
  'v3electionpb.Election/Resign': requestOf(election.ResignRequestSchema, { leader }, ['read e/5', 'write e/5']),
  'quorate.History/Writes': requestOf(WritesRequestSchema, { writes: [{ revision: 2n }] }, ['user', 'root']),
  'quorate.History/RevisionAt': requestOf(RevisionAtRequestSchema, {}, ['user']),
  'quorate.Indexes/Covering': requestOf(CoveringRequestSchema, { keys: [utf8('a'), utf8('b')] }, [
    'user',
    'write a',
    'write b',
  ]),
  'grpc.health.v1.Health/Check': requestOf(HealthCheckRequestSchema, {}, []),
  'grpc.health.v1.Health/List': requestOf(HealthListRequestSchema, {}, []),
  'grpc.health.v1.Health/Watch': noChecks,
};

class Server {
  readonly guard = new RecordingGuard();
  readonly cluster = new MemoryCluster(1, {}, undefined, { guard: this.guard });
  readonly services;

  constructor() {
    const { assembled, localMember, server } = this.cluster.untilLeader();
    this.services = server.services.methods;
    this.guard.allowsAll = true;
    const grant = toBinary(pb.LeaseGrantRequestSchema, create(pb.LeaseGrantRequestSchema, { ID: lease, TTL: 60n }));
    localMember.propose(requestField.leaseGrant, grant, 0, grant.length, {
      context: backgroundContext,
      applied() {},
      failed() {},
    });
    const put = toBinary(pb.PutRequestSchema, create(pb.PutRequestSchema, { key: utf8('held'), lease }));
    localMember.propose(requestField.put, put, 0, put.length, {
      context: backgroundContext,
      applied() {},
      failed() {},
    });
    const { auth } = assembled;
    auth.addUser('bob', utf8('hash'));
    auth.addRole('reader');
    auth.grantPermission('reader', create(PermissionSchema, { key: utf8('a') }));
    auth.grantRole('bob', 'reader');
    this.cluster.settle();
    this.guard.allowsAll = false;
  }

  /** `denied` lists the questions that the guard answers with a rejection. */
  call(path: string, token: string, denied: readonly string[] = []): RecordingCall {
    this.guard.checks = [];
    this.guard.rejections.clear();
    for (const question of denied) this.guard.rejections.set(question, 'permissionDenied');
    const method = this.services.get(`/${path}`);
    const request = requests[path];
    if (method === undefined || request === undefined) throw new Error(`there is no ${path}`);
    const call = new RecordingCall(method, `/${path}`, { token });
    call.write(request.message);
    for (let turns = 0; turns < 30; turns++) this.cluster.turn();
    if (!call.ended) call.cancel();
    return call;
  }

  /** All state that a request could change. */
  get state() {
    const { store, leases, alarms, members, auth } = (this.cluster.leader ?? this.cluster.member(1)).assembled;
    return [
      store.revision,
      store.compactedRevision,
      leases.slotOf(lease as LeaseId),
      leases.size,
      alarms.list(0),
      members.list(),
      auth.revision,
      auth.isEnabled,
    ];
  }
}

/** The demand that these questions amount to. */
function requirementOf(questions: readonly string[], needsToken: boolean): Requirement {
  const reads = questions.some((question) => question.startsWith('read'));
  const writes = questions.some((question) => question.startsWith('write'));
  if (reads && writes) return 'readWrite';
  if (reads || writes) return reads ? 'read' : 'write';
  // A method for any user may also ask for root, to decide what it shows.
  if (questions.includes('user')) return 'user';
  if (questions.includes('root')) return 'root';
  return needsToken ? 'token' : 'nothing';
}

const isAcquisition = (path: string) => path.startsWith('v3');

/** The status of a call, or the cancel reason of a watch. */
function endOf(path: string, { status, sent }: RecordingCall): string {
  if (path !== 'etcdserverpb.Watch/Watch') return `${status?.code} ${status?.text}`;
  return fromBinary(pb.WatchResponseSchema, sent[0] as Uint8Array).cancelReason;
}

function errorOf(path: string, name: 'permissionDenied' | 'invalidAuthToken'): string {
  const { code, text } = errors[name];
  // In etcd, an observer's stream just ends when the caller may not read.
  if (path.endsWith('Observe')) return '0 ';
  if (path === 'etcdserverpb.Watch/Watch') return statusText(errors[name]);
  return isAcquisition(path) ? `2 ${text}` : `${code} ${text}`;
}

test('every served method has a row, every row a method, and each is tested here', () => {
  const served = [...new Server().services.keys()].sort();
  deepEqual(served, Object.keys(methodDemands).sort());
  deepEqual(
    served,
    Object.keys(requests)
      .map((path) => `/${path}`)
      .sort(),
  );
});

/** A campaign puts its key before it looks for others. etcd, too, leaves that key until its lease ends. */
const isLate = (path: string, question: string) => path.endsWith('Campaign') && question === 'read e/..e0';

for (const [path, { questions }] of Object.entries(requests)) {
  test(path, () => {
    const isForRoot = questions.length > 0 && questions.every((question) => question === 'root');
    // A caller with the role root is not checked for each key of a lease.
    const common = isForRoot ? [] : ['root'];
    const permitted = new Server();
    permitted.call(path, 'alice', common);
    deepEqual(
      // One key of a lease may be checked twice.
      permitted.guard.checks.filter((question, i, all) => !question.endsWith(' held') || question !== all[i - 1]),
      questions.map((question) => `alice@7 ${question}`),
    );
    const server = new Server();
    const before = server.state;
    for (const question of new Set(questions)) {
      if ((question === 'root' && !isForRoot) || isLate(path, question)) continue;
      equal(
        endOf(path, server.call(path, 'alice', [...common, question])),
        errorOf(path, 'permissionDenied'),
        question,
      );
      deepEqual(server.state, before);
    }
    const needsToken = methodDemands[`/${path}`] !== 'nothing';
    const call = server.call(path, 'bad');
    if (needsToken) equal(endOf(path, call), errorOf(path, 'invalidAuthToken'));
    deepEqual([server.guard.checks, server.state], [[], before]);
    equal(requirementOf(questions, needsToken), methodDemands[`/${path}`]);
  });
}

test('a signed token from before a change of users gives no access to keys', () => {
  const server = new Server();
  server.guard.revision++;
  const reads = ['etcdserverpb.KV/Range', 'etcdserverpb.KV/RangeStream'];
  const acquisitions = Object.keys(requests).filter((path) => isAcquisition(path) && !path.endsWith('Observe'));
  const { code, text } = errors.authOldRevision;
  for (const path of reads) equal(endOf(path, server.call(path, 'alice')), `${code} ${text}`, path);
  for (const path of acquisitions) equal(endOf(path, server.call(path, 'alice')), `2 ${text}`, path);
});
