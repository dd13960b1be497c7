// Proves, under a real limit of 256 MiB: whatever clients make grow is refused before the kernel kills the member, the
// member then starts again within the same limit, and short requests with huge effects or responses are served.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { Auth, KV, Lease, Maintenance, Watch } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { Client } from '../../harness/client.js';
import { createCluster } from '../../harness/cluster.js';
import { ControlGroup } from '../../harness/control-group.js';
import { Member } from '../../harness/member.js';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { requireRoot } from '../../harness/root.js';
import { defer } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

requireRoot('for control groups');
const mib = 1 << 20;
const noSpace = /database space exceeded/;
const keyOf = (n, length = 40) => Buffer.from(`k/${Math.imul(n, 0x9e3779b1) >>> 0}`.padEnd(length, '.'));
const allKeys = { key: Buffer.from('k/'), rangeEnd: Buffer.from('k0') };
const times = (length, make) => Array.from({ length }, (_, i) => make(i));
const op = (kind, value) => ({ request: { case: `request${kind}`, value } });
const putAll = (client, puts) => client.call(KV.method.txn, { success: puts.map((put) => op('Put', put)) });
const putKeys = (client, n, more) =>
  putAll(
    client,
    times(128, (i) => ({ key: keyOf(128 * n + i), ...more })),
  );
const alarmsOf = async (client) => (await client.call(Maintenance.method.alarm, {})).alarms;
const limit = (t, member) => new ControlGroup(t, 'memory', member).limitMemory(256 * mib);

async function connect(t, member) {
  const client = await Client.connect(member.port);
  defer(t, () => client.close());
  return client;
}

async function startLimited(t) {
  const member = await Member.create(t, { flags: ['--enable-v2'] });
  limit(t, member);
  await member.start().ready();
  return { member, client: await connect(t, member) };
}

function notePeak(t, member) {
  ok(member.process.isRunning, 'the member was killed');
  const status = readFileSync(`/proc/${member.process.pid}/status`, 'utf8');
  const [peak, files] = ['VmHWM', 'RssFile'].map((name) => new RegExp(`${name}:\\s*(\\d+)`).exec(status)[1]);
  t.diagnostic(`peak without mapped files: ${(peak - files) >> 10} MiB`);
}

async function restart(t, member) {
  notePeak(t, member);
  await member.stop('SIGKILL');
  member.start();
  // `/health` fails under NOSPACE.
  await waitFor('the restart', () => {
    ok(member.process.isRunning, member.process.tail);
    return fetch(`http://127.0.0.1:${member.port}/version`).catch(() => false);
  });
  return connect(t, member);
}

/** Repeats a request on several writers, up to `count` times or until all are refused. Returns how often it passed. */
async function repeat({ writers, count = Infinity, refusal }, send) {
  let [next, passed] = [0, 0];
  const write = async () => {
    while (next < count) {
      try {
        await send(next++);
        passed++;
      } catch (error) {
        if (refusal?.test(error.message)) return;
        if (!/too many requests|timed out/.test(error.message)) throw error;
      }
    }
  };
  await Promise.all(times(writers, write));
  return passed;
}

async function shrink(client) {
  await client.call(KV.method.deleteRange, allKeys).catch(({ message }) => match(message, /timed out/));
  const marked = () => client.call(KV.method.put, { key: Buffer.from('compact_rev_key') }).catch(() => false);
  const { header } = await waitFor('the marker', marked);
  await client.call(KV.method.compact, { revision: header.revision, physical: true });
}

function watch(client) {
  const { input, output } = Watch.method.watch;
  const responses = [];
  const message = (_call, chunk, start, end) => responses.push(fromBinary(output, chunk.slice(start, end)));
  const call = client.open(Watch.method.watch, { message, ended() {} });
  const add = (value) => call.send(toBinary(input, create(input, { requestUnion: { case: 'createRequest', value } })));
  return { responses, add };
}

async function watchUntilRefused(client, keyBytes, step) {
  const { responses, add } = watch(client);
  for (let n = 0; !responses.at(-1)?.canceled;) {
    times(step, () => add({ key: keyOf(n++, keyBytes) }));
    await waitFor('the watchers', () => responses.length === n);
  }
  match(responses.at(-1).cancelReason, /too many watchers/);
  return responses.findIndex(({ canceled }) => canceled);
}

const putV2 =
  (bytes) =>
  async (_, n, { port }) => {
    const body = new URLSearchParams({ value: 'v'.repeat(bytes) });
    const response = await fetch(`http://127.0.0.1:${port}/v2/keys/${n}`, { method: 'PUT', body });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
  };

const growth = {
  'long keys': [8, (client, n) => client.call(KV.method.put, { key: keyOf(n, mib) })],
  'keys with a lease': [8, (client, n) => putKeys(client, n, { lease: 1n })],
  'long keys with a lease': [8, (client, n) => client.call(KV.method.put, { key: keyOf(n, 100_000), lease: 1n })],
  revisions: [8, (client) => putKeys(client, 0)],
  leases: [500, (client) => client.call(Lease.method.leaseGrant, { TTL: 9999n })],
  users: [200, (client, n) => client.call(Auth.method.userAdd, { name: `u${n}`, options: { noPassword: true } })],
  'roles with long names': [50, (client, n) => client.call(Auth.method.roleAdd, { name: `${n}`.padEnd(32_000, 'r') })],
  'permissions of one role': [
    16,
    (client, n) => client.call(Auth.method.roleGrantPermission, { name: 'r', perm: { key: keyOf(n, mib) } }),
  ],
  'v2 keys': [8, putV2(4000)],
  'large v2 values': [4, putV2(mib)],
};

for (const [name, [writers, send]] of Object.entries(growth)) {
  test(`${name} are refused in time`, async (t) => {
    const { member, client } = await startLimited(t);
    await client.call(Lease.method.leaseGrant, { ID: 1n, TTL: 9999n });
    await client.call(Auth.method.roleAdd, { name: 'r' });
    const passed = await repeat({ writers, refusal: /space|memory limit/ }, (n) => send(client, n, member));
    t.diagnostic(`${passed} requests passed`);
    ok(passed > 0);
    const again = await restart(t, member);
    await again.call(KV.method.range, { ...allKeys, keysOnly: true, limit: 5000n });
    await again.call(Lease.method.leaseTimeToLive, { ID: 1n, keys: true });
    await again.call(Lease.method.leaseLeases, {});
    await again.call(Auth.method.roleList, {});
    await again.call(Auth.method.roleGet, { role: 'r' });
    await again.call(Lease.method.leaseRevoke, { ID: 1n }).catch(({ message }) => match(message, /timed out/));
    notePeak(t, member);
  });
}

test('two small members of three make the cluster refuse new keys until the data has shrunk', async (t) => {
  const cluster = await createCluster(t);
  const [large, other, small] = cluster.members;
  for (const member of [other, small]) limit(t, member);
  await cluster.boot();
  const client = await connect(t, large);
  const passed = await repeat({ writers: 8, refusal: noSpace }, (n) => putKeys(client, n));
  t.diagnostic(`${passed * 128} keys`);
  const { stdout } = await run(commandOf('quoratectl', `--endpoints=${large.endpoint}`, 'doctor'));
  match(stdout, /New keys are rejected, because m3 is low on memory/);
  const own = await restart(t, small);
  await waitFor('the reports', async () => (await small.metric('quorate_growth_refused')) === 1);
  await rejects(own.call(KV.method.put, { key: keyOf(-1) }), noSpace);
  const sort = (sortTarget) => own.call(KV.method.range, { ...allKeys, sortTarget, sortOrder: 2, keysOnly: true });
  const [first, ...others] = await Promise.allSettled([3, 3, 3, 4, 4].map(sort));
  equal(first.status, 'fulfilled');
  for (const { reason } of others) match(reason.message, /too many/);
  const value = Buffer.alloc(mib);
  await repeat({ writers: 32, count: 200 }, (n) => client.call(KV.method.put, { key: keyOf(n), value }));
  await shrink(client);
  await waitFor('a new key', () => client.call(KV.method.put, { key: keyOf(-1) }).catch(() => false));
  deepEqual(await alarmsOf(client), []);
  notePeak(t, small);
});

for (const order of [
  ['keys', 'watchers'],
  ['watchers', 'keys'],
]) {
  test(`as many ${order.join(' and then ')} as fit leave room for large writes and a deletion`, async (t) => {
    const { member, client } = await startLimited(t);
    const fill = {
      keys: async () => 128 * (await repeat({ writers: 8, refusal: noSpace }, (n) => putKeys(client, n))),
      watchers: () => watchUntilRefused(client, 41, 10_000),
    };
    for (const what of order) t.diagnostic(`${await fill[what]()} ${what}`);
    const value = Buffer.alloc(mib);
    await repeat({ writers: 16, count: 100 }, (n) => client.call(KV.method.put, { key: keyOf(n), value }));
    await shrink(client);
    notePeak(t, member);
  });
}

test('beside a Go member, a full member that the quorum needs raises NOSPACE, which ends when its limit is raised', async (t) => {
  const cluster = await createCluster(t, { programs: ['etcd', 'quorate'] });
  const [go, small] = cluster.members;
  const group = new ControlGroup(t, 'memory', small);
  group.limitMemory(256 * mib);
  await cluster.boot();
  const client = await connect(t, go);
  await repeat({ writers: 2, refusal: noSpace }, (n) => client.call(KV.method.put, { key: keyOf(n, 100_000) }));
  equal((await alarmsOf(client)).length, 1);
  match(small.process.stderr, /the data fills the memory limit; raising alarm/);
  await restart(t, small);
  group.limitMemory(1024 * mib);
  await waitFor('a new key', () => client.call(KV.method.put, { key: keyOf(-1) }).catch(() => false));
});

test('a limit that is lowered in place is followed', async (t) => {
  const member = await Member.create(t);
  const group = new ControlGroup(t, 'memory', member);
  group.limitMemory(1024 * mib);
  await member.start().ready();
  group.limitMemory(256 * mib);
  await waitFor('the new limit', () => member.process.stderr.includes('the memory limit has changed'));
  const client = await connect(t, member);
  await repeat({ writers: 8, refusal: noSpace }, (n) => putKeys(client, n));
  notePeak(t, member);
});

test('bursts, huge responses and huge revisions are served, and are not taken for growth', async (t) => {
  const { member, client } = await startLimited(t);
  const value = Buffer.alloc(1.4 * mib, 'v');
  const put = (n, more) => client.call(KV.method.put, { key: keyOf(n % 128), ...more });
  await repeat({ writers: 4, count: 128 }, (n) => put(n, { value }));
  await repeat({ writers: 16, count: 128 }, (n) => put(n, { value }));
  const { responses, add } = watch(client);
  add({ ...allKeys, prevKv: true });
  add({ key: keyOf(0), prevKv: true });
  await waitFor('the watchers', () => responses.length === 2);
  const touched = await putKeys(client, 0, { ignoreValue: true, prevKv: true });
  ok(touched.responses.every(({ response }) => value.equals(response.value.prevKv.value)));
  await waitFor('the events', () => responses.length === 4);
  deepEqual(
    responses.slice(2).map(({ canceled, events }) => [canceled, events.length]),
    [
      [true, 0],
      [false, 1],
    ],
  );
  await Promise.all(times(128, (n) => put(n, { ignoreValue: true, prevKv: true })));
  const read = await client.call(KV.method.txn, { success: [op('Put', { key: keyOf(0) }), op('Range', allKeys)] });
  equal(read.responses[1].response.value.kvs.length, 128);
  equal((await client.call(KV.method.deleteRange, { ...allKeys, prevKv: true })).prevKvs.length, 128);
  equal(await member.metric('quorate_memory_pressure'), 0);
  await restart(t, member);
});

test('JSON watchers share a large revision', async (t) => {
  const { member, client } = await startLimited(t);
  await repeat({ writers: 2, count: 20 }, (n) =>
    client.call(KV.method.put, { key: keyOf(n), value: Buffer.alloc(mib) }),
  );
  const open = (i) => {
    const create_request = { key: btoa('k/'), range_end: btoa('k0'), prev_kv: true, fragment: i % 2 === 0 };
    return fetch(`http://127.0.0.1:${member.port}/v3/watch`, {
      method: 'POST',
      body: JSON.stringify({ create_request }),
    });
  };
  const streams = await Promise.all(times(12, open));
  await client.call(KV.method.deleteRange, allKeys);
  for (const { body } of streams) {
    let [events, line] = [0, ''];
    for await (const chunk of body.pipeThrough(new TextDecoderStream())) {
      const lines = chunk.split('\n');
      lines[0] = line + lines[0];
      line = lines.pop();
      for (const each of lines) events += JSON.parse(each).result.events?.length ?? 0;
      if (events >= 20) break;
    }
    equal(events, 20);
  }
  notePeak(t, member);
});

for (const [keyBytes, step] of [
  [40, 10_000],
  [mib, 10],
]) {
  test(`watchers of keys with ${keyBytes} bytes are refused in time`, async (t) => {
    const { member, client } = await startLimited(t);
    t.diagnostic(`${await watchUntilRefused(client, keyBytes, step)} watchers`);
    notePeak(t, member);
  });
}

for (const [name, put, fits] of [
  ['a log that is larger than the limit is converted', (n) => ({ key: keyOf(n), value: Buffer.alloc(mib) }), true],
  ['keys that do not fit are left to etcd', (n) => ({ key: keyOf(n, mib) }), false],
]) {
  test(name, async (t) => {
    const member = await Member.create(t, { program: 'etcd', flags: ['--unsafe-no-fsync'] });
    await member.start().ready();
    const client = await connect(t, member);
    await repeat({ writers: 2, count: 270 }, (n) => client.call(KV.method.put, put(n)));
    await member.stop();
    const { wrap } = member;
    limit(t, member);
    member.program = 'quorate';
    if (!fits) {
      await rejects(member.start().ready(), /do not fit in the memory limit .* nothing was changed/);
      Object.assign(member, { wrap, program: 'etcd' });
    }
    await member.start().ready();
    const again = await restart(t, member);
    equal((await again.call(KV.method.range, { ...allKeys, countOnly: true })).count, 270n);
  });
}
