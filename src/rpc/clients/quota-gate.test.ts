// Proves: a tenant is held to its limits at every door, can still work its way out, and affects no other tenant.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, type DescMethod, toBinary } from '@bufbuild/protobuf';
import { callerOf } from '../../auth/caller.js';
import { allowAllGuard, type Guard } from '../../auth/guard.js';
import { text, utf8 } from '../../base/bytes.js';
import { KV, Lease, Watch } from '../../gen/etcdserverpb/rpc_pb.js';
import { Election } from '../../gen/v3electionpb/v3election_pb.js';
import { Lock } from '../../gen/v3lockpb/v3lock_pb.js';
import { rulesFromYaml } from '../../quotas/rules.js';
import { historyRateOf } from '../../quotas/tenant.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { RecordingCall } from '../../server/fixtures/recording-call.js';
import { messageType } from '../../wire/raftpb/types.js';
import { classifyRequest } from './limited-requests.js';

/** A token is its user's name, and `eve` may read and write only below `/eve/`. */
const guard: Guard = {
  ...allowAllGuard,
  allowsAll: false,
  identify: (call) => callerOf(call, call.metadata('token') ?? '', 0),
  checkRoot: ({ username }) => (['root', ''].includes(username) ? undefined : 'permissionDenied'),
  checkRead: (caller, key, end) => guard.checkWrite(caller, key, end),
  checkWrite: ({ username }, key) =>
    username === 'eve' && !text(key).startsWith('/eve/') ? 'permissionDenied' : undefined,
};

const pair = (key: string, bytes = 1) => ({ key: utf8(key), value: new Uint8Array(bytes) });
const putOp = (key: string, bytes = 1) => ({ request: { case: 'requestPut', value: pair(key, bytes) } });
const deleteOp = (key: string) => ({ request: { case: 'requestDeleteRange', value: { key: utf8(key) } } });
const modified = (key: string, at: bigint) => ({
  key: utf8(key),
  target: 2,
  targetUnion: { case: 'modRevision', value: at },
});

function parsed(rules: object[]) {
  const result = rulesFromYaml({ rules });
  ok(result.ok);
  return result.value;
}

function started(...rules: object[]) {
  const source = { rules: parsed(rules), fault: undefined };
  const cluster = new MemoryCluster(3, {}, undefined, { guard, quotas: { source } });
  const leader = cluster.untilLeader();
  cluster.settle();
  const member = cluster.members.find((each) => each !== leader) ?? leader;
  const begin = ({ parent, name, input }: DescMethod, request: object, token = 'ann') => {
    const path = `/${parent.typeName}/${name}`;
    const method = member.server.services.methods.get(path);
    ok(method);
    const call = Object.assign(new RecordingCall(method, path, { token }), { receivedMs: cluster.nowMs });
    call.write(toBinary(input, create(input, { ...request })));
    return call;
  };
  const end = (call: RecordingCall) => {
    cluster.until(() => call.ended, 'an answer');
    return call.status?.text || 'ok';
  };
  const send = (...args: Parameters<typeof begin>) => end(begin(...args));
  const put = (key: string, bytes = 1, user = 'ann') => send(KV.method.put, pair(key, bytes), user);
  const setRules = (...next: object[]) => {
    source.rules = parsed(next);
    cluster.pass(200);
  };
  return { cluster, leader, member, begin, end, send, put, setRules };
}

test('new keys are refused at every door, and nested rules all apply', () => {
  const { send, put, member } = started({ eachChildOf: '/t/', keys: '1' }, { prefix: '/t/', keys: '2' });
  equal(put('/t/a/1'), 'ok');
  const nested = { request: { case: 'requestTxn', value: { failure: [putOp('/t/a/2')] } } };
  for (const error of [
    put('/t/a/2'),
    send(KV.method.txn, { success: [nested] }),
    send(Lock.method.lock, { name: utf8('/t/a') }),
    send(Election.method.campaign, { name: utf8('/t/a/leader') }),
    send(Election.method.proclaim, { leader: { key: utf8('/t/a/2') } }),
  ])
    equal(error, 'quorate: quota exceeded: prefix /t/a/ uses 1 of 1 (keys, rule 1)');
  match(send(KV.method.txn, { success: [putOp('/t/ab/1'), putOp('/t/ab/2')] }), /rule 1/);
  equal(send(KV.method.txn, { success: [putOp('/t/ab/1')], failure: [putOp('/t/ab/2')] }), 'ok');
  match(put('/t/c/1'), /prefix \/t\/ uses 2 of 2/);
  deepEqual([put('/other'), member.assembled.alarms.noSpace, member.assembled.leases.size], ['ok', false, 0]);
});

test('a rule for an address limits all its users together, and no other address', () => {
  const { cluster, member } = started({ address: '0:0:0:0:0:0:0:1', requestsPerSecond: '2' });
  const method = member.server.services.methods.get('/etcdserverpb.KV/Range');
  ok(method);
  const errorsFrom = (peer: string) => {
    const calls = ['ann', 'bob', 'root', 'ann', 'bob', 'root'].map((token) => {
      const call = Object.assign(new RecordingCall(method, '/etcdserverpb.KV/Range', { token }), { peer });
      call.write(toBinary(KV.method.range.input, create(KV.method.range.input, { key: utf8('a') })));
      return call;
    });
    cluster.until(() => calls.every(({ ended }) => ended), 'the responses');
    return calls.flatMap(({ status }) => status?.text || []);
  };
  deepEqual(errorsFrom('[::2]:7'), []);
  const errors = errorsFrom('[::1]:7');
  equal(errors.length, 2);
  match(errors[0] ?? '', /rate limit exceeded: address ::1 uses \d+ of 2 \(requestsPerSecond, rule 1\)/);
  for (const rule of [{ address: '10.0.0.7:80' }, { address: '10.0.0.0/8' }, { address: '::1', watches: '1' }])
    equal(rulesFromYaml({ rules: [{ requestsPerSecond: '1', ...rule }] }).ok, false);
});

test('updates have a margin, and small ones have it even far above the limit', () => {
  const { send, put, setRules } = started({ prefix: '', liveBytes: '1MB' });
  equal(put('a', 999_000), 'ok');
  match(put('b', 2000), /liveBytes/);
  equal(put('a', 1_090_000), 'ok');
  match(put('a', 1_110_000), /liveBytes/);
  setRules({ prefix: '', liveBytes: '1kB' });
  let bytes = 1_090_000;
  while (bytes < 1_200_000 && put('a', bytes + 2000) === 'ok') bytes += 2000;
  equal(bytes, 1_090_000 + 64_000);
  deepEqual([put('a', bytes), put('compact_rev_key')], ['ok', 'ok']);
  // These are conflicts, and store nothing.
  for (const key of ['a', 'gone'])
    equal(send(KV.method.txn, { compare: [modified(key, 2n)], success: [putOp(key, 1_300_000)] }), 'ok');
  deepEqual([send(KV.method.deleteRange, { key: utf8('a') }), put('b')], ['ok', 'ok']);
});

test('a member that receives no entries soon stops forwarding new keys', () => {
  const { cluster, leader, member, begin, put } = started({ eachChildOf: '/t/', keys: '3' });
  cluster.lose = ({ type, to }) => type === messageType.app && to === member.id;
  for (let i = 0; i < 30; i++) {
    begin(KV.method.put, pair(`/t/a/${i}`));
    cluster.pass(1000);
  }
  ok(leader.assembled.store.index.liveKeys <= 3, String(leader.assembled.store.index.liveKeys));
  cluster.lose = () => false;
  equal(put('/t/b/1'), 'ok');
});

test("without a leader, a tenant's write gets the error that Go's client retries", () => {
  const { cluster, member, put } = started({ prefix: '/t/', keys: '9' });
  cluster.isolate(Number(member.id));
  cluster.pass(3000);
  for (const key of ['/t/1', '/t/2']) equal(put(key), 'context deadline exceeded');
});

test('an expired lease makes room', () => {
  const { cluster, send, put } = started({ prefix: '/t/', keys: '1' });
  send(Lease.method.leaseGrant, { ID: 1n, TTL: 2n });
  send(KV.method.put, { ...pair('/t/1'), lease: 1n });
  match(put('/t/2'), /quota exceeded/);
  cluster.pass(4000);
  equal(put('/t/2'), 'ok');
});

test('a member that lags does not take an update for a new key', () => {
  const { cluster, leader, member, put } = started({ prefix: '/t/', keys: '1' });
  put('/t/1');
  cluster.cut.add(`${leader.id}>${member.id}`);
  leader.put('/t/2');
  cluster.pass(200);
  cluster.cut.clear();
  equal(put('/t/2'), 'ok');
});

test('a caller who may not write learns nothing, and spends nothing', () => {
  const { put } = started({ prefix: '/t/', keys: '1', bytesPerSecond: '10kB' });
  put('/t/1');
  for (const key of ['/t/1', '/t/2']) equal(put(key, 100_000, 'eve'), 'etcdserver: permission denied');
  equal(put('/t/1', 5000), 'ok');
});

test('a steady writer is slowed to its rate, and is not refused', () => {
  const { cluster, put } = started({ eachChildOf: '/t/', bytesPerSecond: '20kB' });
  const beganMs = cluster.nowMs;
  for (let i = 0; i < 24; i++) equal(put('/t/a/1', 5000), 'ok');
  equal(Math.round((cluster.nowMs - beganMs) / 1000), 5);
});

for (const rule of [
  { eachChildOf: '/t/', bytesPerSecond: '10kB' },
  { eachUser: 'true', requestsPerSecond: '10' },
])
  test(`a flood above ${Object.keys(rule)[1]} is refused, but not a claim, a deletion or a neighbor`, () => {
    const { begin, end, put } = started(rule);
    for (const key of ['/t/a/claim', '/t/a/hot']) put(key);
    const flood = Array.from({ length: 100 }, () => begin(KV.method.put, pair('/t/a/hot', 1000)));
    const others = [
      begin(KV.method.put, pair('/t/a/claim', 500)),
      begin(KV.method.txn, { success: [deleteOp('/t/a/old')] }),
      begin(KV.method.put, pair('/t/b/1', 5000), 'bob'),
      ...Array.from({ length: 50 }, () => begin(KV.method.range, { key: utf8('health') }, 'root')),
    ];
    ok(flood.every((call) => !call.ended));
    deepEqual([...new Set(others.map(end))], ['ok']);
    const rejections = flood.map(end).filter((result) => result !== 'ok');
    ok(rejections.length >= 80 && rejections.length <= 90, `${rejections.length}`);
    match(rejections[0] ?? '', /^quorate: rate limit exceeded: (prefix \/t\/a\/|user ann) uses .* of 10/);
  });

test('a rule that only warns counts, and holds nothing back', () => {
  const { put, member } = started({ prefix: '/t/', keys: '1', bytesPerSecond: '1kB', warnOnly: 'true' });
  deepEqual([put('/t/1', 9000), put('/t/2', 9000)], ['ok', 'ok']);
  equal(member.server.services.quotas?.violations.size, 1);
  equal(member.assembled.counters.server.admissionDecisions.get('tenantWait') ?? 0, 0);
});

test('a stop ends the waits', () => {
  const { begin, put, member } = started({ prefix: '', bytesPerSecond: '1kB' });
  put('a', 9000);
  const waiting = begin(KV.method.put, pair('b'));
  member.server.stop();
  equal(waiting.status?.text, 'etcdserver: server stopped');
});

test('small puts to many keys stay within their reserve, and leave the others to claims and deletion marks', () => {
  const { begin, end, put, setRules } = started();
  for (const [key, bytes] of [
    ['claim', 100],
    ['pod', 5000],
  ] as const)
    put(key, bytes);
  const flood = () => Array.from({ length: 200 }, (_, i) => begin(KV.method.put, pair(`k${i}`, 1900)));
  flood().map(end);
  setRules({ prefix: '', bytesPerSecond: '20kB' });
  const puts = flood();
  const swap = (key: string, at: bigint, bytes: number) =>
    begin(KV.method.txn, { compare: [modified(key, at)], success: [putOp(key, bytes)] });
  // Two standbys try to create the claim before its holder renews it.
  const swaps = [swap('claim', 0n, 100), swap('claim', 0n, 100), swap('claim', 2n, 100), swap('pod', 3n, 5050)];
  deepEqual(swaps.map(end), ['ok', 'ok', 'ok', 'ok']);
  equal(puts.map(end).filter((result) => result === 'ok').length, 16 + 13);
});

test("a worker's claims and moves may use the margin, and a deletion counts once", () => {
  const { send, put, setRules } = started({ prefix: '', keys: '2' });
  for (const key of ['a', 'b']) put(key);
  const claim = (i: number) => send(KV.method.txn, { compare: [modified('a', 2n)], success: [putOp(`claim${i}`)] });
  equal(Array.from({ length: 20 }, (_, i) => claim(i)).filter((result) => result === 'ok').length, 16);
  setRules();
  for (let i = 0; i < 20; i++) put(`more${i}`);
  setRules({ prefix: '', keys: '1' });
  match(send(KV.method.txn, { success: [deleteOp('b'), deleteOp('b'), putOp('c'), putOp('d')] }), /quota exceeded/);
  const maybe = { request: { case: 'requestTxn', value: { failure: [deleteOp('b')] } } };
  match(send(KV.method.txn, { success: [maybe, putOp('c')] }), /quota exceeded/);
  equal(send(KV.method.txn, { success: [deleteOp('b'), putOp('c')] }), 'ok');
});

test("a proxy's check for a watch is not limited, and any revision may be proclaimed", () => {
  const { send, begin, end } = started({ eachUser: 'true', requestsPerSecond: '1' });
  const checks = Array.from({ length: 20 }, () =>
    begin(KV.method.range, { key: utf8('a'), countOnly: true, limit: 1n }),
  );
  deepEqual([...new Set(checks.map(end))], ['ok']);
  equal(send(Election.method.proclaim, { leader: { key: utf8('a'), rev: 2n ** 63n - 1n } }), 'election: not leader');
});

test('a flood of swaps stays bounded, and holds back no exempt update', () => {
  const { cluster, begin, end, setRules } = started();
  const keys = Array.from({ length: 100 }, (_, i) => `/planes/a/configmaps/${i}/c`);
  const lease = '/planes/a/leases/kube-system/leader';
  [...keys, lease].map((key) => begin(KV.method.put, pair(key, 1500))).map(end);
  setRules({ eachChildOf: '/planes/', bytesPerSecond: '20kB', exemptUpdates: ['leases/'] });
  const swap = (key: string) => begin(KV.method.txn, { compare: [modified(key, 1n)], success: [putOp(key, 1500)] });
  const beganMs = cluster.nowMs;
  let passed = 0;
  for (let round = 0; round < 10; round++) {
    const flood = keys.map(swap);
    equal(end(swap(lease)), 'ok');
    passed += flood.map(end).filter((result) => result === 'ok').length;
  }
  ok(1500 * passed < 50 * (cluster.nowMs - beganMs), `${passed}`);
});

test('a rename does not renew the margin, and a full queue has room for its attempts', () => {
  const { send, put, setRules } = started({ prefix: '', liveBytes: '1kB' });
  for (const key of ['log', 'n100']) put(key, 100);
  let round = 100;
  for (; round < 200 && put('log', 2000 * (round - 99)) === 'ok'; round++)
    equal(send(KV.method.txn, { success: [putOp(`n${round + 1}`, 100), deleteOp(`n${round}`)] }), 'ok');
  // Two margins of 64 KiB, in steps of 2,000 bytes.
  equal(round, 165);
  setRules({ prefix: 'q/', keys: '30' });
  for (let i = 0; i < 30; i++) put(`q/ready/${i}`);
  for (let i = 0; i < 30; i++)
    equal(
      send(KV.method.txn, { success: [deleteOp(`q/ready/${i}`), putOp(`q/later/${i}`), putOp(`q/attempts/${i}`)] }),
      'ok',
    );
});

test('a worker that has lost its item gets a conflict, also at the limit', () => {
  const { send, put, member } = started({ prefix: '', keys: '1' });
  put('item');
  send(KV.method.txn, { success: [deleteOp('item'), putOp('done')] });
  const take = (at: bigint) =>
    send(KV.method.txn, { compare: [modified('item', at)], success: [putOp('taken', 5000), deleteOp('item')] });
  deepEqual([take(2n), member.assembled.store.index.liveKeys], ['ok', 1]);
  match(take(4n), /quota exceeded/);
});

test('an exemption covers one key in both branches, and a rule that only warns exempts nothing', () => {
  const enforced = { prefix: '/t/', bytesPerSecond: '1kB', exemptUpdates: ['leader'] };
  const { begin, end, put } = started(enforced, { ...enforced, warnOnly: 'true', exemptUpdates: ['pod'] });
  const rejections = (key: string) => {
    const txn = { success: [putOp(key, 900)], failure: [putOp(key, 900)] };
    return Array.from({ length: 20 }, () => begin(KV.method.txn, txn))
      .map(end)
      .filter((result) => result !== 'ok').length;
  };
  for (const key of ['/t/leader', '/t/pod']) put(key);
  equal(rejections('/t/leader'), 0);
  ok(rejections('/t/pod') > 10);
});

test('a refusal says nothing about a compared key that the caller may not read', () => {
  const { send, put } = started({ prefix: '/eve/', liveBytes: '1kB' });
  for (const key of ['/t/secret', '/t/other']) put(key);
  for (const at of [2n, 3n])
    equal(
      send(KV.method.txn, { compare: [modified('/t/secret', at)], success: [putOp('/eve/a', 5000)] }, 'eve'),
      'etcdserver: permission denied',
    );
});

test("a lease's remaining time is not limited, but the list of its keys is", () => {
  const { input } = Lease.method.leaseTimeToLive;
  const limits = { maxTxnOps: 128, maxRequestBytes: 1000 };
  const kindOf = (keys: boolean) =>
    classifyRequest('/etcdserverpb.Lease/LeaseTimeToLive', toBinary(input, create(input, { ID: 1n, keys })), limits);
  deepEqual([kindOf(false), kindOf(true)], ['exempt', 'counted']);
});

for (const limit of [{ keys: '4' }, { liveBytes: '130kB' }])
  test(`moves in flight that count on the same deletion cannot outgrow ${Object.keys(limit)} for ever`, () => {
    const { begin, end, put, member } = started({ prefix: '', ...limit });
    put('100.0', 10_000);
    for (let round = 100; round < 130; round++)
      [0, 1, 2, 3]
        .map((i) =>
          begin(KV.method.txn, { success: [deleteOp(`${round}.0`), putOp(`${round + 1}.${i}`, 9900 - 9 * round)] }),
        )
        .map(end);
    const { liveKeys } = member.assembled.store.index;
    // Twice the limit and its margin, the second margin, and an overshoot of three at each.
    ok(liveKeys >= 40 && liveKeys <= 40 + 16 + 6, `${liveKeys}`);
  });

test('a compare opens the margin only for the keys that depend on it', () => {
  const { send, put } = started({ prefix: '', keys: '1' });
  put('a');
  const inner = { request: { case: 'requestTxn', value: { compare: [modified('a', 2n)] } } };
  match(send(KV.method.txn, { success: [putOp('b')], failure: [inner] }), /quota exceeded/);
});

test('a deletion and a put that are sent together do not renew the margin', () => {
  const { begin, end, put } = started({ prefix: '', liveBytes: '10kB' });
  for (const key of ['log', 'state']) put(key, 4000);
  let bytes = 4000;
  for (; bytes < 300_000 && put('log', bytes + 2000) === 'ok'; bytes += 2000)
    [begin(KV.method.deleteRange, { key: utf8('state') }), begin(KV.method.put, pair('state', 4000))].map(end);
  ok(bytes > 130_000 && bytes < 140_000, `${bytes}`);
});

test('far above its limits, a tenant can replace each key by a smaller one', () => {
  const { send, put, setRules } = started();
  for (let i = 0; i < 100; i++) put(`task${i}`, 9000);
  setRules({ prefix: '', keys: '1', liveBytes: '1kB' });
  for (let i = 0; i < 100; i++)
    equal(send(KV.method.txn, { success: [putOp(`end${i}`, 3000), deleteOp(`task${i}`)] }), 'ok');
});

test('a refusal spends no margin, and a spent margin holds back no transaction that makes room', () => {
  const { send, begin, end, put } = started({ prefix: '', liveBytes: '50kB' });
  const keys = Array.from({ length: 100 }, (_, i) => `k${i}`);
  const growAll = (bytes: number) => keys.map((key) => begin(KV.method.put, pair(key, bytes))).map(end);
  growAll(1);
  match(send(KV.method.txn, { success: keys.map((key) => putOp(key, 2000)) }), /quota exceeded/);
  growAll(1200);
  equal(put('k0', 1201), 'ok');
  growAll(2000);
  match(put('k0', 2001), /quota exceeded/);
  equal(send(KV.method.txn, { success: [deleteOp('k1'), putOp('k0', 2001)] }), 'ok');
});

test('a reload keeps the counts and the debts, and except lifts a limit', () => {
  const [each, slow] = [
    { eachChildOf: '/t/', keys: '40' },
    { prefix: '/slow/', bytesPerSecond: '1kB' },
  ];
  const { send, put, member, setRules } = started(each, slow);
  for (const name of ['a', 'ü'])
    equal(send(KV.method.txn, { success: Array.from({ length: 40 }, (_, i) => putOp(`/t/${name}/${i}`)) }), 'ok');
  equal(put('/slow/1', 100_000), 'ok');
  const tenants = () => member.server.services.quotas?.prefixTenants ?? [];
  const before = tenants();
  setRules({ prefix: '/t/ü/', keys: '41' }, slow, { ...each, except: ['ü'] });
  equal(tenants().filter((tenant) => before.includes(tenant)).length, 3);
  match(put('/t/a/x'), /40 of 40 \(keys, rule 3/);
  match(put('/slow/2'), /rate limit/);
  equal(put('/t/ü/x'), 'ok');
  match(put('/t/ü/y'), /41 of 41/);
});

test('leases count from before their rule, in a burst and for locks, until they end', () => {
  const { send, begin, end, cluster, setRules } = started();
  const grant = (user = 'ann', ID = 0n) => begin(Lease.method.leaseGrant, { TTL: 30n, ID }, user);
  const granted = (user: string) =>
    Array.from({ length: 5 }, () => grant(user)).filter((call) => end(call) === 'ok').length;
  equal(end(grant('ann', 7n)), 'ok');
  cluster.pass(11_000);
  setRules({ eachUser: 'true', leases: '3', except: ['big'] });
  deepEqual(['ann', 'bob', 'big', 'root'].map(granted), [2, 3, 5, 5]);
  equal(send(Lock.method.lock, { name: utf8('a') }), 'quorate: quota exceeded: user ann uses 3 of 3 (leases, rule 1)');
  match(end(grant('ann', 7n)), /already exists/);
  equal(send(Lease.method.leaseRevoke, { ID: 7n }), 'ok');
  equal(granted('ann'), 1);
  cluster.pass(35_000);
  equal(granted('ann'), 3);
});

test('an observer counts as a watch', () => {
  const { begin, end, cluster } = started({ user: 'ann', watches: '1' });
  const observe = () => begin(Election.method.observe, { name: utf8('a') });
  const first = observe();
  match(end(observe()), /1 of 1 \(watches/);
  first.cancel();
  const next = observe();
  cluster.pass(500);
  equal(next.ended, false);
});

test('a stream counts as a watch even if it has none, and is refused whole', () => {
  const { begin, end, cluster } = started({ user: 'eve', watches: '3' });
  const watch = (key: string) =>
    begin(Watch.method.watch, { requestUnion: { case: 'createRequest', value: { key: utf8(key) } } }, 'eve');
  for (let round = 0; round < 2; round++) {
    const streams = [watch('/eve/a'), watch('forbidden'), begin(Watch.method.watch, {}, 'eve')];
    match(end(watch('/eve/b')), /3 of 3 \(watches/);
    cluster.pass(200);
    ok(streams.every(({ ended }) => !ended));
    for (const stream of streams) stream.cancel();
  }
});

for (const method of [Lock.method.lock, Election.method.campaign])
  test(`a call of ${method.name} counts as a watch until it ends`, () => {
    const { send, begin, end, cluster, member } = started({ user: 'ann', watches: '2' });
    const acquire = (lease: bigint) => begin(method, { name: utf8('a'), lease });
    for (const ID of [1n, 2n]) send(Lease.method.leaseGrant, { TTL: 300n, ID });
    match(end(acquire(9n)), /not found/);
    equal(end(acquire(1n)), 'ok');
    const [waiting, leaving] = [acquire(2n), acquire(0n)];
    match(end(acquire(2n)), /2 of 2 \(watches/);
    cluster.pass(200);
    leaving.cancel();
    send(Lease.method.leaseRevoke, { ID: 1n });
    equal(end(waiting), 'ok');
    equal(member.server.services.quotas?.user('ann', false).watches, 0);
  });

test('the history of tiny keys that come and go takes no more memory than the warnings expect', (t) => {
  const { send, member } = started({ prefix: '/tenants/a/', bytesPerSecond: '1GB' });
  const [tenant] = member.server.services.quotas?.prefixTenants ?? [];
  ok(tenant?.rules[0]);
  let chargedBytes = 0;
  for (let round = 0; round < 100; round++) {
    const keys = Array.from({ length: 100 }, (_, at) => `/tenants/a/${Math.imul(100 * round + at, 0x9e3779b1) >>> 12}`);
    send(KV.method.txn, { success: keys.map((key) => putOp(key, 0)) });
    chargedBytes += tenant.liveBytes;
    send(KV.method.txn, { success: keys.map(deleteOp) });
  }
  const share = (member.server.assembled.store.index.memoryBytes ?? 0) / chargedBytes;
  t.diagnostic(`${share} bytes for each that was charged`);
  // The reserves are spent on updates meanwhile, which take 30 bytes for 20.
  ok(share > 1 && share + 0.75 * 1.5 <= historyRateOf(tenant.rules[0]) / 1e9, `${share}`);
});
