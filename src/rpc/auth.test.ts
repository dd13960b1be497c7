// Proves: users see themselves and their own roles, and only the role root manages users and roles. A change is checked
// again when it is applied. Every kind of call that goes on loses what its user lost, and no other call does.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { create, type DescMethod, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../apply/request-field.js';
import type { Passwords } from '../auth/passwords.js';
import { utf8 } from '../base/bytes.js';
import { Permission_Type as Type } from '../gen/authpb/auth_pb.js';
import { Auth, Cluster, KV, Lease, Maintenance, Watch } from '../gen/etcdserverpb/rpc_pb.js';
import { LeaseInternalResponseSchema } from '../gen/leasepb/lease_pb.js';
import { Election } from '../gen/v3electionpb/v3election_pb.js';
import { Lock } from '../gen/v3lockpb/v3lock_pb.js';
import { MemoryServers, TypedCall } from '../server/fixtures/memory-servers.js';
import { plainPasswords } from '../server/fixtures/plain-passwords.js';
import { type Call, grpcCode } from '../wire/grpc/service.js';

const {
  roleAdd,
  roleGet,
  roleGrantPermission,
  roleList,
  roleRevokePermission,
  userAdd,
  userChangePassword,
  userGet,
  userGrantRole,
  userList,
  userRevokeRole,
} = Auth.method;
const denied = 'etcdserver: permission denied';
const range = { key: utf8('a'), rangeEnd: utf8('b') };

/** Users with the given names, each with a role of the same name that may do everything in `range`. */
function serversWith(...users: readonly string[]): { servers: MemoryServers; tokens: Record<string, string> } {
  const servers = new MemoryServers(1);
  servers.enableAuth(...users);
  const root = servers.login(1, 'root');
  for (const name of users) {
    servers.request(1, roleAdd, { name }, root);
    servers.request(1, userGrantRole, { user: name, role: name }, root);
    servers.request(1, roleGrantPermission, { name, perm: { ...range, permType: Type.READWRITE } }, root);
  }
  const tokens = Object.fromEntries(users.map((name) => [name, servers.login(1, name)]));
  return { servers, tokens: { root, ...tokens } };
}

test('users see themselves and their own roles', () => {
  const { servers, tokens } = serversWith('ada', 'bob');
  const { ada = '', root = '' } = tokens;
  deepEqual(servers.request(1, userGet, { name: 'ada' }, ada).responses[0]?.roles, ['ada']);
  const [perm] = servers.request(1, roleGet, { role: 'ada' }, ada).responses[0]?.perm ?? [];
  deepEqual([perm?.key, perm?.rangeEnd, perm?.permType], [range.key, range.rangeEnd, Type.READWRITE]);
  equal(servers.request(1, userGet, { name: 'bob' }, ada).error, denied);
  equal(servers.request(1, userGet, { name: 'nobody' }, ada).error, denied);
  equal(servers.request(1, roleGet, { role: 'bob' }, ada).error, denied);
  equal(servers.request(1, userList, {}, ada).error, denied);
  equal(servers.request(1, roleList, {}, ada).error, denied);
  deepEqual(servers.request(1, userList, {}, root).responses[0]?.users, ['ada', 'bob', 'root']);
  deepEqual(servers.request(1, roleList, {}, root).responses[0]?.roles, ['ada', 'bob']);
  equal(servers.request(1, userGet, { name: 'nobody' }, root).error, 'etcdserver: user name not found');
  equal(servers.request(1, userChangePassword, { name: 'ada', password: 'x' }, ada).error, denied);
  for (const token of [undefined, 'made up'])
    equal(
      servers.request(1, userGet, { name: 'ada' }, token).error,
      token === undefined ? 'etcdserver: user name is empty' : 'etcdserver: invalid auth token',
    );
});

test('passwords that bcrypt cannot hash are refused', () => {
  const { servers, tokens } = serversWith('ada');
  const { root = '' } = tokens;
  const tooLong = 'bcrypt: password length exceeds 72 bytes';
  equal(servers.request(1, userAdd, { name: 'bob', password: 'é'.repeat(36) }, root).error, '');
  equal(servers.request(1, userAdd, { name: 'eve', password: `${'é'.repeat(36)}x` }, root).error, tooLong);
  equal(servers.request(1, userChangePassword, { name: 'ada', password: 'x'.repeat(73) }, root).error, tooLong);
  equal(
    servers.request(1, userAdd, { name: 'ada', password: 'x' }, root).error,
    'etcdserver: user name already exists',
  );
  equal(servers.request(1, userAdd, { name: '', password: 'x' }, root).error, 'etcdserver: user name is empty');
});

test('a log with a password in plain text, as etcd before 3.5 wrote it, is not served, and the password not shown', () => {
  const servers = new MemoryServers(1);
  const member = servers.member(1);
  const { input } = userAdd;
  member.propose(requestField.userAdd, toBinary(input, create(input, { name: 'ada', password: 'hunter2' })));
  servers.until(() => member.hasLeft, 'a refusal');
  match(member.stopReason, /the log contains a password in plain text/);
  equal(member.stopReason.includes('hunter2'), false);
});

/** A cluster in which `chief` has the role root, and new passwords are hashed only when the test says so. */
function withSlowHashes() {
  const hashing: (() => void)[] = [];
  const slow: Passwords = {
    check: plainPasswords.check,
    hash: (...hash) =>
      hash[1] === 'slow' ? hashing.push(() => plainPasswords.hash(...hash)) : plainPasswords.hash(...hash),
  };
  const servers = new MemoryServers(3, {}, slow);
  servers.enableAuth('chief');
  const root = servers.login(1, 'root');
  servers.request(1, userGrantRole, { user: 'chief', role: 'root' }, root);
  return { servers, hashing, root, chief: servers.login(2, 'chief') };
}

for (const [loss, error] of [
  ['role', denied],
  ['token', 'etcdserver: invalid auth token'],
])
  test(`a caller that loses its ${loss} while a password waits for its hash changes nothing`, () => {
    const { servers, hashing, root, chief } = withSlowHashes();
    const calls = [
      servers.call(2, userAdd, { name: 'accomplice', password: 'slow' }, chief),
      servers.call(2, userChangePassword, { name: 'root', password: 'slow' }, chief),
    ];
    servers.until(() => hashing.length === 2, 'passwords to hash');
    if (loss === 'role') servers.request(1, userRevokeRole, { name: 'chief', role: 'root' }, root);
    else servers.request(1, userChangePassword, { name: 'chief', password: 'new' }, root);
    for (const hash of hashing) hash();
    servers.until(() => calls.every(({ ended }) => ended), 'refusals');
    deepEqual(
      calls.map((call) => call.error),
      [error, error],
    );
    deepEqual(servers.request(1, userList, {}, root).responses[0]?.users, ['chief', 'root']);
  });

test('a change is checked again when it is applied', () => {
  const { servers, root, chief } = withSlowHashes();
  const number = Number(servers.leader?.id);
  const revoking = servers.call(number, userRevokeRole, { name: 'chief', role: 'root' }, root);
  const adding = servers.call(number, roleAdd, { name: 'late' }, chief);
  servers.until(() => adding.ended, 'a refusal');
  deepEqual([revoking.error, adding.error], ['', denied]);
});

test('a membership change is checked again after it has waited', () => {
  const { servers, root, chief } = withSlowHashes();
  const number = servers.leader?.id === 1n ? 2 : 1;
  for (const { id } of servers.members) servers.member(number).activeSince.set(id, 0);
  servers.pass(6000);
  servers.isolate(number);
  const adding = servers.call(number, Cluster.method.memberAdd, { peerURLs: ['http://4:1'], isLearner: true }, chief);
  servers.request(3, userRevokeRole, { name: 'chief', role: 'root' }, root);
  servers.heal();
  servers.until(() => adding.ended, 'a refusal');
  equal(adding.error, denied);
});

/** Puts enough data under `a/` that no call can send it in one turn. */
function fill(servers: MemoryServers, token: string): void {
  const value = new Uint8Array(100_000);
  for (let i = 0; i < 30; i++) servers.request(1, KV.method.put, { key: utf8(`a/${i}`), value }, token);
}

/** Begins the same call for ada and bob, takes ada's permission away, and lets both calls go on. */
function interrupted<Method extends DescMethod>(
  method: Method,
  fields: Parameters<typeof MemoryServers.prototype.call<Method>>[2],
  wake: (servers: MemoryServers, root: string) => void = () => {},
): [ada: TypedCall<Method>, bob: TypedCall<Method>] {
  const { servers, tokens } = serversWith('ada', 'bob');
  const { root = '' } = tokens;
  const isForRoot = method.name === 'Snapshot';
  if (isForRoot) for (const user of ['ada', 'bob']) servers.request(1, userGrantRole, { user, role: 'root' }, root);
  fill(servers, root);
  const begin = (name: string) => {
    const call = servers.call(1, method, fields, tokens[name]);
    // The answer to a transaction is complete before it is sent, which then takes few turns.
    for (let turns = method.name === 'Txn' ? 0 : 2; turns > 0; turns--) servers.turn();
    call.writable = false;
    return call;
  };
  const calls = [begin('ada'), begin('bob')] as const;
  servers.pass(1000);
  for (const { ended } of calls) equal(ended, false);
  if (isForRoot) servers.request(1, userRevokeRole, { name: 'ada', role: 'root' }, root);
  else servers.request(1, roleRevokePermission, { role: 'ada', ...range }, root);
  for (const call of calls) call.drain();
  wake(servers, root);
  servers.pass(5000);
  return [...calls];
}

test('a range or snapshot that is being sent stops when its user loses the permission', () => {
  for (const [method, fields] of [
    [KV.method.range, range],
    [KV.method.rangeStream, range],
    [KV.method.txn, { success: [{ request: { case: 'requestRange', value: range } }] }],
    [Maintenance.method.snapshot, {}],
  ] as const) {
    const [ada, bob] = interrupted<DescMethod>(method, fields);
    deepEqual([ada.error, bob.error], [denied, ''], method.name);
  }
});

test('a range or snapshot that began without users stops when auth is enabled', () => {
  for (const [method, fields] of [
    [KV.method.range, range],
    [KV.method.rangeStream, range],
    [Maintenance.method.snapshot, {}],
  ] as const) {
    const servers = new MemoryServers(1);
    servers.request(1, userAdd, { name: 'root', password: 'root' });
    servers.request(1, userGrantRole, { user: 'root', role: 'root' });
    fill(servers, '');
    const call = servers.call<DescMethod>(1, method, fields);
    servers.turn();
    servers.turn();
    call.writable = false;
    servers.request(1, Auth.method.authEnable, {});
    call.drain();
    servers.until(() => call.ended, 'the end of the call');
    equal(call.error, 'etcdserver: user name is empty', method.name);
  }
});

const putKey = (servers: MemoryServers, token: string) =>
  void servers.request(1, KV.method.put, { key: utf8('a/new') }, token);

test('a watch of a key, a prefix or another range ends when its user loses the permission', () => {
  for (const watched of [{ key: utf8('a/new') }, range, { key: utf8('a'), rangeEnd: utf8('az') }]) {
    const request = { requestUnion: { case: 'createRequest' as const, value: watched } };
    const ends = interrupted(Watch.method.watch, request, putKey).map(({ responses }) => responses.at(-1));
    deepEqual(
      ends.map((end) => [end?.cancelReason, end?.events.length]),
      [
        ['rpc error: code = PermissionDenied desc = etcdserver: permission denied', 0],
        ['', 1],
      ],
    );
  }
});

test('a watch that began without users loses its stream when auth is enabled, so that its client logs in and resumes', () => {
  const servers = new MemoryServers(1);
  const watch = servers.call(1, Watch.method.watch, { requestUnion: { case: 'createRequest', value: range } });
  servers.enableAuth();
  putKey(servers, servers.login(1, 'root'));
  servers.pass(1000);
  // The only response confirms the watch.
  const events = watch.responses.map((response) => response.events.length);
  deepEqual([watch.status?.code, events, watch.state], [grpcCode.unavailable, [0], undefined]);
});

test('an observer of an election gets nothing more when its user loses the permission', () => {
  const campaign = (servers: MemoryServers, token: string) =>
    void servers.request(1, Election.method.campaign, { name: utf8('a/election') }, token);
  const [ada, bob] = interrupted(Election.method.observe, { name: utf8('a/election') }, campaign);
  // As in etcd, the stream of an observer ends without an error.
  deepEqual([ada.error, ada.responses.length], ['', 0]);
  deepEqual([bob.error, bob.responses.length], [undefined, 1]);
});

test('the keys of a lease are not told if permissions change while the leader is asked', () => {
  const servers = new MemoryServers(3);
  servers.enableAuth('ada');
  const leader = Number(servers.untilLeader().id);
  const follower = leader === 1 ? 2 : 1;
  const [root, ada] = ['root', 'ada'].map((name) => servers.login(leader, name));
  const ID = 5n;
  servers.request(leader, Lease.method.leaseGrant, { ID, TTL: 60n }, root);
  servers.settle();
  const LeaseTimeToLiveResponse = { ID, TTL: 50n, grantedTTL: 60n, keys: [utf8('secret')] };
  const body = toBinary(LeaseInternalResponseSchema, create(LeaseInternalResponseSchema, { LeaseTimeToLiveResponse }));
  const held: (() => void)[] = [];
  servers.handlePeer = (_member, _request, respond) => held.push(() => respond({ status: 200, body }));
  const call = servers.call(follower, Lease.method.leaseTimeToLive, { ID, keys: true }, ada);
  servers.until(() => held.length > 0, 'a question to the leader');
  servers.request(leader, roleAdd, { name: 'new' }, root);
  servers.settle();
  for (const respond of held) respond();
  servers.until(() => call.ended, 'a refusal');
  equal(call.error, 'etcdserver: revision of auth store is old');
});

test('the calls of a user with a certificate go on when auth is enabled, and others are asked to log in', () => {
  const servers = new MemoryServers(1, { usersByCertificate: true });
  const callAs = <Method extends DescMethod>(commonName: string, method: Method) =>
    Object.assign(new TypedCall(servers.methods(1), method, undefined), { commonName });
  for (const name of ['root', 'app']) {
    servers.request(1, userAdd, { name, password: name });
    servers.request(1, userGrantRole, { user: name, role: 'root' });
  }
  for (const ID of [1n, 2n]) servers.request(1, Lease.method.leaseGrant, { ID, TTL: 100n });
  const [held] = servers.request(1, Lock.method.lock, { name: range.key, lease: 1n }).responses;
  const waiter = callAs('app', Lock.method.lock).say({ name: range.key, lease: 2n });
  const watches = ['app', 'stranger'].map((name) =>
    callAs(name, Watch.method.watch).say({ requestUnion: { case: 'createRequest', value: { key: range.key } } }),
  );
  servers.settle();
  servers.call(1, Auth.method.authEnable, {});
  const put = callAs('app', KV.method.put).say({ key: range.key });
  servers.settle();
  const unlock = callAs('app', Lock.method.unlock).say({ key: held?.key ?? range.key });
  servers.settle();
  deepEqual([put.error, waiter.error], ['', '']);
  deepEqual(
    watches.map(({ status }) => status?.code),
    [undefined, grpcCode.unavailable],
  );
  deepEqual(
    [put, unlock].map((call) => (call as Call).usage?.name),
    ['cert:app', 'user:app'],
  );
});

test('a hash is accepted as by etcd, and logged in a form on which all members agree', () => {
  const servers = new MemoryServers(1);
  servers.request(1, userAdd, { name: 'ada', password: 'old' });
  const { auth } = servers.member(1).assembled;
  const change = (hashedPassword: string) =>
    servers.request(1, userChangePassword, { name: 'ada', hashedPassword }).error;
  for (const wrapped of ['aGFz\naA==', 'aGFz\r\naA==\r\n', 'aGFzaA=\n=']) {
    change('b2xk');
    deepEqual([change(wrapped), auth.user('ada')?.password], ['', utf8('hash')]);
  }
  const { revision } = auth;
  for (const wrong of ['aGF_aA==', 'aGFz aA==', 'aGFzaA']) match(change(wrong) ?? '', /no password user/);
  equal(auth.revision, revision);
});
