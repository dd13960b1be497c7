// Proves: etcd's published permission and login vulnerabilities do not affect Quorate. Each test describes one, and
// tries it on a running member.
import { deepEqual, equal, match, rejects } from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import type { DescMethod, MessageInitShape } from '@bufbuild/protobuf';
import { noBytes, text, utf8 } from '../../base/bytes.js';
import { UnaryClient } from '../../client/unary.js';
import { Permission_Type as Type } from '../../gen/authpb/auth_pb.js';
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmType,
  Auth,
  Cluster,
  KV,
  Lease,
  Maintenance,
  type RequestOpSchema,
  Watch,
} from '../../gen/etcdserverpb/rpc_pb.js';
import { type EmbeddedMember, startMember } from '../embed.js';
import { UserClient } from '../fixtures/user-client.js';
import type { PasswordTask } from '../password-worker.js';

const nobody = 'etcdserver: user name is empty';
const denied = 'etcdserver: permission denied';

const [open, inbox, secret] = [utf8('open'), utf8('inbox'), utf8('secret')];
const ofRoot = 77n;

let member: EmbeddedMember;
let root: UserClient;
/** Ada may read the key `open` and write the key `inbox`, and nothing else. */
let ada: UserClient;
let stranger: UserClient;

async function done<Method extends DescMethod>(
  client: UserClient,
  method: Method,
  fields: MessageInitShape<Method['input']>,
) {
  const call = client.call(method, fields);
  equal(await call.rejection, '', method.name);
  return call.response(1);
}

const expectDenied = <Method extends DescMethod>(
  client: UserClient,
  method: Method,
  fields: MessageInitShape<Method['input']>,
) => client.call(method, fields).rejection;

before(async () => {
  member = await startMember();
  const url = member.clientUrl;
  const { userAdd, userGrantRole, roleAdd, roleGrantPermission, authEnable } = Auth.method;
  stranger = await UserClient.dial(url);
  for (const name of ['root', 'ada']) await done(stranger, userAdd, { name, password: name });
  await done(stranger, userGrantRole, { user: 'root', role: 'root' });
  await done(stranger, roleAdd, { name: 'guest' });
  await done(stranger, roleGrantPermission, { name: 'guest', perm: { key: open, permType: Type.READ } });
  await done(stranger, roleGrantPermission, { name: 'guest', perm: { key: inbox, permType: Type.WRITE } });
  await done(stranger, userGrantRole, { user: 'ada', role: 'guest' });
  await done(stranger, Lease.method.leaseGrant, { ID: ofRoot, TTL: 1000n });
  await done(stranger, KV.method.put, { key: secret, value: utf8('treasure'), lease: ofRoot });
  await done(stranger, KV.method.put, { key: inbox, value: utf8('a letter') });
  await done(stranger, authEnable, {});
  [root, ada] = (await Promise.all(['root', 'ada'].map((name) => UserClient.login(url, name, name)))) as [
    UserClient,
    UserClient,
  ];
});

after(async () => {
  for (const client of [root, ada, stranger]) client[Symbol.dispose]();
  await member.close();
});

/** Checks that root's keys are unchanged. */
async function checkTreasure(): Promise<void> {
  const { kvs } = await done(root, KV.method.range, { key: secret });
  deepEqual([text(kvs[0]?.value ?? open), kvs[0]?.version, kvs[0]?.lease], ['treasure', 1n, ofRoot]);
}

// Whoever reached the port could list members, raise alarms, use leases and delete history, with auth enabled.
test('CVE-2026-33413', async () => {
  const raise = { action: AlarmAction.ACTIVATE, alarm: AlarmType.NOSPACE };
  for (const [method, fields, ofAda] of [
    [Cluster.method.memberList, {}, ''],
    [Maintenance.method.status, {}, ''],
    [Maintenance.method.alarm, {}, ''],
    [Maintenance.method.alarm, raise, denied],
    [Lease.method.leaseGrant, { TTL: 60n }, ''],
    [Lease.method.leaseRevoke, { ID: ofRoot }, denied],
    [Lease.method.leaseKeepAlive, { ID: ofRoot }, denied],
    [Lease.method.leaseTimeToLive, { ID: ofRoot }, ''],
    [Lease.method.leaseLeases, {}, denied],
    [KV.method.compact, { revision: 3n }, denied],
  ] as const) {
    equal(await expectDenied<DescMethod>(stranger, method, fields), nobody, method.name);
    equal(await expectDenied<DescMethod>(ada, method, fields), ofAda, method.name);
  }
  equal((await done(root, Maintenance.method.alarm, {})).alarms.length, 0);
  await done(root, KV.method.range, { key: secret, revision: 2n });
  await checkTreasure();
});

type Operation = MessageInitShape<typeof RequestOpSchema>;
type Txn = MessageInitShape<typeof KV.method.txn.input>;

/** A transaction that does this at the given depth, in the branch that is not chosen. */
function nested(operation: Operation, depth: number): Txn {
  if (depth === 0) return { failure: [operation] };
  return { failure: [{ request: { case: 'requestTxn', value: nested(operation, depth - 1) } }] };
}

// The operations of a transaction within a transaction were not checked, so every user could read and write all keys.
test('CVE-2026-33343', async () => {
  const operations: Operation[] = [
    { request: { case: 'requestRange', value: { key: secret } } },
    { request: { case: 'requestPut', value: { key: secret, value: utf8('gone') } } },
    { request: { case: 'requestDeleteRange', value: { key: secret } } },
  ];
  for (const operation of operations)
    for (const depth of [0, 1, 2, 5]) equal(await expectDenied(ada, KV.method.txn, nested(operation, depth)), denied);
  const compare = [{ key: secret }];
  const inner = { request: { case: 'requestTxn' as const, value: { compare } } };
  equal(await expectDenied(ada, KV.method.txn, { success: [inner] }), denied, 'a comparison also reads');
  await checkTreasure();
});

// A put in a transaction returned the previous value to users who may not read it, and could attach a key to a lease
// whose other keys the user may not write.
test('CVE-2026-44283', async () => {
  for (const put of [
    { key: inbox, prevKv: true },
    { key: inbox, lease: ofRoot },
  ]) {
    equal(await expectDenied(ada, KV.method.put, put), denied);
    for (const depth of [0, 1, 2])
      equal(
        await expectDenied(ada, KV.method.txn, nested({ request: { case: 'requestPut', value: put } }, depth)),
        denied,
      );
  }
  equal(await expectDenied(ada, KV.method.deleteRange, { key: inbox, prevKv: true }), denied);
  equal(await expectDenied(ada, KV.method.put, { key: inbox, value: utf8('a letter of ada') }), '');
});

// A watch without an end was checked like a watch of its first key, so it received all keys after that one.
test('GHSA-xg4h-6gfc-h4m8', async () => {
  const endless = { key: open, rangeEnd: Uint8Array.of(0) };
  const watch = (range: { key: Uint8Array; rangeEnd?: Uint8Array }) =>
    ada.call(Watch.method.watch, { requestUnion: { case: 'createRequest', value: { ...range, startRevision: 1n } } });
  for (const range of [endless, { key: open, rangeEnd: utf8('opeo') }, { key: open, rangeEnd: utf8('z') }]) {
    const { created, canceled, cancelReason } = await watch(range).response(1);
    deepEqual([created, canceled], [true, true]);
    match(cancelReason, /permission denied$/);
  }
  equal((await watch({ key: open }).response(1)).canceled, false);
  equal(await expectDenied(ada, KV.method.range, endless), denied);
  equal(await expectDenied(ada, KV.method.rangeStream, endless), denied);
  equal(await expectDenied(ada, KV.method.deleteRange, { ...endless, key: inbox }), denied);
});

// LeaseTimeToLive revealed a lease's keys to users who may not read them.
test('CVE-2023-32082', async () => {
  const request = { ID: ofRoot, keys: true };
  equal(await expectDenied(ada, Lease.method.leaseTimeToLive, request), denied);
  deepEqual((await done(root, Lease.method.leaseTimeToLive, request)).keys.map(text), ['secret']);
  deepEqual((await done(ada, Lease.method.leaseTimeToLive, { ID: ofRoot })).keys, []);
});

// gRPC in Go served a path without its first slash, to which rules for the whole path did not apply.
test('CVE-2026-33186', async () => {
  using client = await UnaryClient.dial(member.clientUrl);
  for (const path of ['etcdserverpb.Maintenance/Status', 'etcdserverpb.Maintenance/Snapshot'])
    await rejects(client.call(path, noBytes), { message: `malformed method name: "${path}"` });
});

// When the space ran out, requests were no longer checked, so any user could turn auth off.
test('etcd#22386', async () => {
  const alarm = { alarm: AlarmType.NOSPACE, memberID: 1n };
  await done(root, Maintenance.method.alarm, { ...alarm, action: AlarmAction.ACTIVATE });
  equal(await expectDenied(ada, KV.method.put, { key: inbox }), 'etcdserver: mvcc: database space exceeded');
  equal(await expectDenied(ada, Auth.method.authDisable, {}), denied);
  equal(await expectDenied(ada, KV.method.deleteRange, { key: secret }), denied);
  equal(await expectDenied(ada, Lease.method.leaseRevoke, { ID: ofRoot }), denied);
  await done(root, Maintenance.method.alarm, { ...alarm, action: AlarmAction.DEACTIVATE });
  await checkTreasure();
});

const wrongPassword = 'etcdserver: authentication failed, invalid user ID or password';

test('an unknown user costs an attacker as much work as a wrong password', async (t) => {
  const sent = t.mock.method(Worker.prototype, 'postMessage');
  for (const name of ['root', 'nobody'])
    equal(await expectDenied(stranger, Auth.method.authenticate, { name, password: 'x' }), wrongPassword);
  const work = sent.mock.calls.map(({ arguments: [task] }) => task as PasswordTask);
  const costs = work.map((task) => task.kind === 'check' && Number(task.hash.split('$')[2]));
  deepEqual(costs, [10, 10]);
});

// Passwords may have a single letter, so an attacker can try them all. etcd leaves their length to administrators. Here,
// a host that tries too many at a time is refused. This test is the last one, because the others would wait for it.
test('CVE-2020-15115', async () => {
  const guesses = Array.from({ length: 5200 }, (_, i) =>
    expectDenied(stranger, Auth.method.authenticate, { name: 'root', password: String.fromCharCode(32 + i) }),
  );
  for (const response of await Promise.all(guesses.slice(5150))) equal(response, 'etcdserver: too many requests');
});
