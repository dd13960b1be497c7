// Proves: however a client encodes its requests, old etcd, new etcd and Quorate apply them alike, whether they enter through
// a Quorate member or through our gRPC proxy. `SEED=N` chooses other requests.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { Random } from '../../dist/base/random.js';
import { Auth, KV, Lease, Maintenance } from '../../dist/gen/etcdserverpb/rpc_pb.js';
import { Election } from '../../dist/gen/v3electionpb/v3election_pb.js';
import { Lock } from '../../dist/gen/v3lockpb/v3lock_pb.js';
import { unusualEncoding } from '../../dist/server/fixtures/unusual-encoding.js';
import { Client } from '../harness/client.js';
import { startCluster } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { defer } from '../harness/scope.js';
import { startProxy } from './grpc-proxy/proxies.js';

const seed = Number(process.env.SEED ?? 1);
const keys = [...'abcdefgh'].map((key) => Buffer.from(key));
const zero = Uint8Array.of(0);

function requestsOf(random) {
  const maybe = (value) => (random.oneIn(3) ? value : undefined);
  const some = (draw) => Array.from({ length: random.below(3) }, draw);
  const key = () => random.pick(keys);
  const lease = () => BigInt(1 + random.below(3));
  const span = () => ({ key: key(), rangeEnd: random.oneIn(6) ? random.pick([key(), zero]) : undefined });
  const put = () => ({
    key: key(),
    ...(random.oneIn(8) ? { ignoreValue: true } : { value: maybe(key()) }),
    ...(random.oneIn(8) ? { ignoreLease: true } : { lease: maybe(lease()) }),
    prevKv: maybe(true),
  });
  const deletion = () => ({ ...span(), prevKv: maybe(true) });
  const range = () => ({ ...span(), limit: maybe(2n), keysOnly: maybe(true) });
  const compare = () => {
    const [target, name] = random.pick(Object.entries(['version', 'createRevision', 'modRevision', 'value', 'lease']));
    const value = name === 'value' ? random.pick([key(), Buffer.alloc(0)]) : BigInt(random.below(3));
    return { ...span(), result: random.below(4), target: Number(target), targetUnion: { case: name, value } };
  };
  const op = (depth) => {
    const kinds = { requestPut: put, requestRange: range, requestDeleteRange: deletion };
    const [kind, draw] = random.pick(Object.entries({ ...kinds, ...(depth < 3 && { requestTxn: () => txn(depth) }) }));
    return { request: { case: kind, value: draw() } };
  };
  const txn = (depth = 0) => {
    const ops = () => some(() => op(depth + 1));
    return { compare: some(compare), success: ops(), failure: ops() };
  };
  const [user, role] = ['user', 'role'].map((kind) => () => `${kind}${random.below(2)}`);
  const leader = () => ({ name: key(), key: key(), rev: BigInt(random.below(2)), lease: maybe(lease()) });
  const frequent = [
    [KV.method.put, put],
    [KV.method.put, put],
    [KV.method.deleteRange, deletion],
    [KV.method.txn, txn],
  ];
  const rare = [
    [KV.method.compact, (revision) => ({ revision: revision / 2n, physical: true })],
    [Lease.method.leaseGrant, () => ({ ID: lease(), TTL: 3600n })],
    [Lease.method.leaseRevoke, () => ({ ID: lease() })],
    [Maintenance.method.alarm, () => ({ action: random.pick([0, 2]), memberID: maybe(5n), alarm: random.below(2) })],
    [Maintenance.method.alarm, () => ({ action: 1, memberID: 5n, alarm: 7 })],
    [Lock.method.unlock, () => ({ key: key() })],
    [Election.method.proclaim, () => ({ leader: leader(), value: maybe(key()) })],
    [Election.method.resign, () => ({ leader: leader() })],
    [Auth.method.authDisable, () => ({})],
    [Auth.method.userAdd, () => ({ name: user(), password: 'p', options: maybe({ noPassword: random.oneIn(2) }) })],
    [Auth.method.userChangePassword, () => ({ name: user(), password: 'q' })],
    [Auth.method.userDelete, () => ({ name: user() })],
    [Auth.method.userGrantRole, () => ({ user: user(), role: role() })],
    [Auth.method.userRevokeRole, () => ({ name: user(), role: role() })],
    [Auth.method.roleAdd, () => ({ name: role() })],
    [Auth.method.roleDelete, () => ({ role: role() })],
    [Auth.method.roleGrantPermission, () => ({ name: role(), perm: { permType: random.below(3), key: key() } })],
    [Auth.method.roleRevokePermission, () => ({ role: role(), key: key() })],
  ];
  return { range, next: () => random.pick(random.oneIn(3) ? rare : frequent) };
}

const keepsSomething = ({ success, failure }) =>
  [...success, ...failure].some(({ request: { case: kind, value } }) =>
    kind === 'requestTxn' ? keepsSomething(value) : value.ignoreValue || value.ignoreLease,
  );

const encoded = (method, fields) => toBinary(method.input, create(method.input, fields));

async function clientOf(t, { port }) {
  const client = await Client.connect(port);
  defer(t, () => client.close());
  return client;
}

async function stateOf(client) {
  const { kvs, header } = await client.call(KV.method.range, { key: zero, rangeEnd: zero });
  const { hash } = await client.call(Maintenance.method.hashKV, { revision: header.revision });
  const leases = (await client.call(Lease.method.leaseLeases, {})).leases.map(({ ID }) => ID).sort();
  const access = {};
  for (const name of (await client.call(Auth.method.userList, {})).users)
    access[name] = (await client.call(Auth.method.userGet, { name })).roles;
  for (const role of (await client.call(Auth.method.roleList, {})).roles)
    access[role] = (await client.call(Auth.method.roleGet, { role })).perm;
  return { revision: header.revision, kvs, hash, leases, access };
}

test(`2,000 unusual requests leave a mixed cluster in one state (seed ${seed})`, async (t) => {
  const flags = ['--bcrypt-cost=4'];
  const cluster = await startCluster(t, { programs: ['quorate', 'etcd-3.5.16', 'etcd'], flags });
  const clients = await Promise.all(cluster.members.map((member) => clientOf(t, member)));
  // etcd 3.7 would log the unknown and mistyped fields that reach it.
  const proxy = await clientOf(t, await startProxy(t, 'quorate', { endpoint: cluster.members[2].endpoint }));
  const random = new Random(seed);
  const requests = requestsOf(random);
  const succeeded = new Set();
  let revision = 0n;
  for (let count = 1; count <= 2500; count++) {
    const [method, draw] = requests.next();
    const fields = method === KV.method.compact ? draw(revision) : draw();
    const bytes = unusualEncoding(random, method.input, encoded(method, fields));
    // The proxy leaves it to its member to reject the values that crash etcd.
    const mayCrash = method === Maintenance.method.alarm || (method === KV.method.txn && keepsSomething(fields));
    const { code, text } = await (count % 5 === 0 && !mayCrash ? proxy : clients[0]).ask(method, bytes);
    ok(![13, 14].includes(code), `${method.name} ${Buffer.from(bytes).toString('hex')}: ${text}`);
    if (code === 0) succeeded.add(method.name);
    if (count % 50 !== 0) continue;
    const [ours, ...others] = await Promise.all(clients.map(stateOf));
    for (const state of others) deepEqual(state, ours, `after ${count} requests`);
    revision = ours.revision;
  }
  t.diagnostic(`revision ${revision}; succeeded: ${[...succeeded].sort().join(' ')}`);
  ok(revision > 500n && succeeded.size >= 17);
});

test(`the proxy's unusual reads of an old etcd equal plain ones (seed ${seed})`, async (t) => {
  const member = await startMember(t, { program: 'etcd-3.5.16' });
  const direct = await clientOf(t, member);
  const proxy = await clientOf(t, await startProxy(t, 'quorate', { endpoint: member.endpoint }));
  for (const key of keys) await direct.call(KV.method.put, { key, value: key });
  const random = new Random(seed);
  const { range } = requestsOf(random);
  for (let count = 0; count < 300; count++) {
    const [method, fields] = random.oneIn(2)
      ? [KV.method.range, range()]
      : [KV.method.txn, { success: [{ request: { case: 'requestRange', value: range() } }] }];
    const plain = encoded(method, fields);
    const expected = await direct.ask(method, plain);
    equal(expected.code, 0);
    deepEqual(await proxy.ask(method, unusualEncoding(random, method.input, plain)), expected);
  }
});
