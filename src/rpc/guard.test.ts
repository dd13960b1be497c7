// Proves: every method asks the guard what its row in the table says, on behalf of the calling user. A refusal has
// etcd's text and changes nothing.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { type Demand, methodDemands } from '../auth/demands.js';
import { noBytes, utf8 } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import { PermissionSchema } from '../gen/authpb/auth_pb.js';
import * as pb from '../gen/etcdserverpb/rpc_pb.js';
import { HealthCheckRequestSchema, HealthListRequestSchema } from '../gen/grpc/health/v1/health_pb.js';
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

function asked<Schema extends DescMessage>(
  schema: Schema,
  fields: MessageInitShape<Schema>,
  questions: readonly string[],
) {
  return { message: toBinary(schema, create(schema, fields)), questions };
}
const nobodyIsAsked = { message: noBytes, questions: [] };
const rootIsAsked = { message: noBytes, questions: ['root'] };
/** Root is checked at admission, after each wait, when the request is proposed, and for users and roles when it is applied. */
const rootIsAskedTimes = (count: number) => new Array<string>(count).fill('root');

/** One request for each method, and the questions that the guard gets about it for a user without the role root. */
const requests: Readonly<Record<string, { readonly message: Uint8Array; readonly questions: readonly string[] }>> = {
  'etcdserverpb.KV/Range': asked(pb.RangeRequestSchema, range, ['read a..c']),
  'etcdserverpb.KV/RangeStream': asked(pb.RangeRequestSchema, range, ['read a..c']),
  'etcdserverpb.KV/Put': asked(pb.PutRequestSchema, { key: utf8('a'), lease, prevKv: true }, [
    'write a',
    ...ofLease,
    'read a',
  ]),
  'etcdserverpb.KV/DeleteRange': asked(pb.DeleteRangeRequestSchema, { ...range, prevKv: true }, [
    'write a..c',
    'read a..c',
  ]),
  'etcdserverpb.KV/Txn': asked(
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
  'etcdserverpb.KV/Compact': asked(pb.CompactionRequestSchema, { revision: 1n }, ['root']),
  'etcdserverpb.Watch/Watch': asked(
    pb.WatchRequestSchema,
    { requestUnion: { case: 'createRequest', value: { key: utf8('a'), rangeEnd: Uint8Array.of(0) } } },
    ['read a..\0'],
  ),
  'etcdserverpb.Lease/LeaseGrant': asked(pb.LeaseGrantRequestSchema, { TTL: 60n }, ['user']),
  'etcdserverpb.Lease/LeaseRevoke': asked(pb.LeaseRevokeRequestSchema, { ID: lease }, ['user', ...ofLease]),
  'etcdserverpb.Lease/LeaseKeepAlive': asked(pb.LeaseKeepAliveRequestSchema, { ID: lease }, ['user', ...ofLease]),
  'etcdserverpb.Lease/LeaseTimeToLive': asked(pb.LeaseTimeToLiveRequestSchema, { ID: lease, keys: true }, [
    'user',
    'root',
    'read held',
  ]),
  'etcdserverpb.Lease/LeaseLeases': asked(pb.LeaseLeasesRequestSchema, {}, ['user', 'root', 'read held']),
  'etcdserverpb.Cluster/MemberList': asked(pb.MemberListRequestSchema, {}, ['user']),
  'etcdserverpb.Cluster/MemberAdd': asked(
    pb.MemberAddRequestSchema,
    { peerURLs: ['http://1:1'], isLearner: true },
    rootIsAskedTimes(5),
  ),
  'etcdserverpb.Cluster/MemberRemove': asked(pb.MemberRemoveRequestSchema, { ID: 99n }, rootIsAskedTimes(5)),
  'etcdserverpb.Cluster/MemberUpdate': asked(pb.MemberUpdateRequestSchema, { ID: 99n }, rootIsAskedTimes(3)),
  'etcdserverpb.Cluster/MemberPromote': asked(pb.MemberPromoteRequestSchema, { ID: 99n }, rootIsAskedTimes(2)),
  'etcdserverpb.Maintenance/Status': { message: noBytes, questions: ['user'] },
  'etcdserverpb.Maintenance/Alarm': asked(pb.AlarmRequestSchema, { action: 2, alarm: 1 }, rootIsAskedTimes(2)),
  'etcdserverpb.Maintenance/Defragment': rootIsAsked,
  'etcdserverpb.Maintenance/Hash': rootIsAsked,
  'etcdserverpb.Maintenance/HashKV': rootIsAsked,
  'etcdserverpb.Maintenance/Snapshot': rootIsAsked,
  'etcdserverpb.Maintenance/MoveLeader': rootIsAsked,
  'etcdserverpb.Maintenance/Downgrade': rootIsAsked,
  'etcdserverpb.Auth/AuthEnable': asked(pb.AuthEnableRequestSchema, {}, rootIsAskedTimes(3)),
  'etcdserverpb.Auth/AuthDisable': asked(pb.AuthDisableRequestSchema, {}, rootIsAskedTimes(3)),
  'etcdserverpb.Auth/AuthStatus': asked(pb.AuthStatusRequestSchema, {}, []),
  'quorate.Auth/AuthenticateLocally': asked(pb.AuthenticateRequestSchema, { name: 'ada', password: 'p' }, []),
  'etcdserverpb.Auth/Authenticate': asked(pb.AuthenticateRequestSchema, { name: 'ada', password: 'p' }, []),
  'etcdserverpb.Auth/UserAdd': asked(pb.AuthUserAddRequestSchema, { name: 'ada', password: 'p' }, rootIsAskedTimes(5)),
  'etcdserverpb.Auth/UserGet': asked(pb.AuthUserGetRequestSchema, { name: 'ada' }, ['root']),
  'etcdserverpb.Auth/UserList': rootIsAsked,
  'etcdserverpb.Auth/UserDelete': asked(pb.AuthUserDeleteRequestSchema, { name: 'bob' }, rootIsAskedTimes(3)),
  'etcdserverpb.Auth/UserChangePassword': asked(
    pb.AuthUserChangePasswordRequestSchema,
    { name: 'bob', password: 'q' },
    rootIsAskedTimes(5),
  ),
  'etcdserverpb.Auth/UserGrantRole': asked(
    pb.AuthUserGrantRoleRequestSchema,
    { user: 'bob', role: 'root' },
    rootIsAskedTimes(3),
  ),
  'etcdserverpb.Auth/UserRevokeRole': asked(
    pb.AuthUserRevokeRoleRequestSchema,
    { name: 'bob', role: 'reader' },
    rootIsAskedTimes(3),
  ),
  'etcdserverpb.Auth/RoleAdd': asked(pb.AuthRoleAddRequestSchema, { name: 'writer' }, rootIsAskedTimes(3)),
  'etcdserverpb.Auth/RoleGet': asked(pb.AuthRoleGetRequestSchema, { role: 'reader' }, ['root']),
  'etcdserverpb.Auth/RoleList': rootIsAsked,
  'etcdserverpb.Auth/RoleDelete': asked(pb.AuthRoleDeleteRequestSchema, { role: 'reader' }, rootIsAskedTimes(3)),
  'etcdserverpb.Auth/RoleGrantPermission': asked(
    pb.AuthRoleGrantPermissionRequestSchema,
    { name: 'reader', perm: { key: utf8('z') } },
    rootIsAskedTimes(3),
  ),
  'etcdserverpb.Auth/RoleRevokePermission': asked(
    pb.AuthRoleRevokePermissionRequestSchema,
    { role: 'reader', key: utf8('a') },
    rootIsAskedTimes(3),
  ),
  'v3lockpb.Lock/Lock': asked(LockRequestSchema, { name: utf8('n'), lease }, [
    'read n/5',
    'write n/5',
    ...ofLease,
    'read n/..n0',
    'read n/5',
    'read n/..n0',
  ]),
  'v3lockpb.Lock/Unlock': asked(UnlockRequestSchema, { key: utf8('a') }, ['write a']),
  'v3electionpb.Election/Campaign': asked(
    election.CampaignRequestSchema,
    { name: utf8('e'), lease, value: utf8('v') },
    ['read e/5', 'write e/5', ...ofLease, 'read e/5', 'read e/..e0'],
  ),
  'v3electionpb.Election/Proclaim': asked(election.ProclaimRequestSchema, { leader }, [
    'read e/5',
    'write e/5',
    ...ofLease,
  ]),
  'v3electionpb.Election/Leader': asked(election.LeaderRequestSchema, { name: utf8('e') }, ['read e/..e0']),
  'v3electionpb.Election/Observe': asked(election.LeaderRequestSchema, { name: utf8('e') }, ['read e/..e0']),
  'v3electionpb.Election/Resign': asked(election.ResignRequestSchema, { leader }, ['read e/5', 'write e/5']),
  'grpc.health.v1.Health/Check': asked(HealthCheckRequestSchema, {}, []),
  'grpc.health.v1.Health/List': asked(HealthListRequestSchema, {}, []),
  'grpc.health.v1.Health/Watch': nobodyIsAsked,
};

class Server {
  readonly guard = new RecordingGuard();
  readonly few = new MemoryCluster(1, {}, undefined, { guard: this.guard });
  readonly services;

  constructor() {
    const { parts, replica, server } = this.few.untilLed();
    this.services = server.services.methods;
    this.guard.isOpen = true;
    const grant = toBinary(pb.LeaseGrantRequestSchema, create(pb.LeaseGrantRequestSchema, { ID: lease, TTL: 60n }));
    replica.propose(requestField.leaseGrant, grant, 0, grant.length, {
      context: backgroundContext,
      applied() {},
      failed() {},
    });
    const put = toBinary(pb.PutRequestSchema, create(pb.PutRequestSchema, { key: utf8('held'), lease }));
    replica.propose(requestField.put, put, 0, put.length, { context: backgroundContext, applied() {}, failed() {} });
    const { auth } = parts;
    auth.addUser('bob', utf8('hash'));
    auth.addRole('reader');
    auth.grantPermission('reader', create(PermissionSchema, { key: utf8('a') }));
    auth.grantRole('bob', 'reader');
    this.few.settle();
    this.guard.isOpen = false;
  }

  /** `refused` lists the questions that the guard answers with a refusal. */
  call(path: string, token: string, refused: readonly string[] = []): RecordingCall {
    this.guard.asked = [];
    this.guard.refusals.clear();
    for (const question of refused) this.guard.refusals.set(question, 'permissionDenied');
    const method = this.services.get(`/${path}`);
    const request = requests[path];
    if (method === undefined || request === undefined) throw new Error(`there is no ${path}`);
    const call = new RecordingCall(method, `/${path}`, { token });
    call.write(request.message);
    for (let turns = 0; turns < 30; turns++) this.few.turn();
    if (!call.ended) call.cancel();
    return call;
  }

  /** All state that a request could change. */
  get state() {
    const { store, leases, alarms, members, auth } = (this.few.leader ?? this.few.member(1)).parts;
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
function demandOf(questions: readonly string[], needsToken: boolean): Demand {
  const reads = questions.some((question) => question.startsWith('read'));
  const writes = questions.some((question) => question.startsWith('write'));
  if (reads && writes) return 'readWrite';
  if (reads || writes) return reads ? 'read' : 'write';
  if (questions.includes('root')) return 'root';
  if (questions.includes('user')) return 'user';
  return needsToken ? 'token' : 'nothing';
}

const isAcquisition = (path: string) => path.startsWith('v3');

/** The status of a call, or the cancel reason of a watch. */
function endOf(path: string, { status, sent }: RecordingCall): string {
  if (path !== 'etcdserverpb.Watch/Watch') return `${status?.code} ${status?.text}`;
  return fromBinary(pb.WatchResponseSchema, sent[0] as Uint8Array).cancelReason;
}

function refusalOf(path: string, name: 'permissionDenied' | 'invalidAuthToken'): string {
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
      permitted.guard.asked.filter((question, i, all) => !question.endsWith(' held') || question !== all[i - 1]),
      questions.map((question) => `alice@7 ${question}`),
    );
    const server = new Server();
    const before = server.state;
    for (const question of new Set(questions)) {
      if ((question === 'root' && !isForRoot) || isLate(path, question)) continue;
      equal(
        endOf(path, server.call(path, 'alice', [...common, question])),
        refusalOf(path, 'permissionDenied'),
        question,
      );
      deepEqual(server.state, before);
    }
    const needsToken = methodDemands[`/${path}`] !== 'nothing';
    const call = server.call(path, 'bad');
    if (needsToken) equal(endOf(path, call), refusalOf(path, 'invalidAuthToken'));
    deepEqual([server.guard.asked, server.state], [[], before]);
    equal(demandOf(questions, needsToken), methodDemands[`/${path}`]);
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
