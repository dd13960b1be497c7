// Proves: a lock has one holder at a time, in the order in which they came, and its holder learns when it is lost.
import { deepEqual, equal, match, notEqual, ok, rejects, throws } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { briefSeconds, startTestedClient } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { ReorderingChannel } from '../fixtures/reordering-channel.js';
import { connect, Etcd, LockEndedError, WaitQueue } from '../index.js';
import { disposalMsMax } from '../lease/lease.js';
import { etcdctlOptions } from './wait-queue.js';

const { member, etcd } = await startTestedClient({ heartbeatMs: 20 });

/** Resolves when `count` keys stand in a line. */
async function inLine(name: string, count: number): Promise<void> {
  for await (const step of etcd.follow({ prefix: `${name}/` }))
    if (step.type !== 'reset' && (await etcd.count({ prefix: `${name}/` })) === count) return;
}

test('many processes take turns, and their tokens rise', async () => {
  const clients = Array.from({ length: 4 }, () => connect(member.clientUrl));
  let holders = 0;
  const tokens: number[] = [];
  const work = async (client: Etcd) => {
    for (let turn = 0; turn < 5; turn++) {
      await using lock = await client.lock('turns');
      equal(++holders, 1);
      tokens.push(lock.fencingToken);
      await client.put('worked', `${turn}`);
      ok(lock.isHeld);
      holders--;
    }
  };
  await Promise.all(clients.map(work));
  deepEqual(
    tokens,
    tokens.toSorted((a, b) => a - b),
  );
  equal(new Set(tokens).size, 20);
  equal(await etcd.count({ prefix: 'turns/' }), 0);
  await Promise.all(clients.map((client) => client.close()));
});

test('a wait ends at once when it is aborted, and leaves no key', async () => {
  const first = await etcd.lock('waited');
  const controller = new AbortController();
  const second = etcd.lock('waited', { signal: controller.signal });
  await inLine('waited', 2);
  const third = etcd.lock('waited');
  await inLine('waited', 3);
  controller.abort(new Error('gave up'));
  await rejects(second, /gave up/);
  await inLine('waited', 2);
  await first.release();
  ok((await third).isHeld);
  await (await third).release();
});

test('a wait that is aborted while its key is on the way does not block others for as long as its lease lives', async () => {
  const channel = new ReorderingChannel({ endpoints: member.clientUrl });
  await using client = new Etcd(channel);
  await using lease = await client.lease(60);
  const held = channel.holdNextWrite();
  const cancel = new AbortController();
  const waiting = client.lock('overtaken', { lease, signal: cancel.signal });
  const pass = await held;
  cancel.abort(new Error('gave up'));
  await rejects(waiting, /gave up/);
  await client.put('overtaking', '');
  await pass();
  await (await etcd.lock('overtaken', { timeoutMs: 60_000 })).release();
});

test('a lock that is taken again with the same lease is not deleted by the release before', async () => {
  const channel = new ReorderingChannel({ endpoints: member.clientUrl });
  await using client = new Etcd(channel);
  await using lease = await client.lease(60);
  const first = await client.lock('again', { lease });
  const held = channel.holdNextWrite();
  const released = first.release();
  const pass = await held;
  const second = client.lock('again', { lease });
  await client.put('overtaking', '');
  await Promise.all([pass(), released]);
  ok((await second).fencingToken > first.fencingToken);
  equal(await etcd.count({ prefix: 'again/' }), 1);
});

test('a key whose put got no answer is deleted when it appears, however late', async () => {
  const channel = new ReorderingChannel({ endpoints: member.clientUrl });
  await using client = new Etcd(channel);
  await using lease = await client.lease(60);
  const held = channel.holdNextWrite({ dropsResponse: true });
  await (await client.lock('unanswered', { lease })).release();
  await (await held)();
  await (await etcd.lock('unanswered', { timeoutMs: 60_000 })).release();
  await using again = await client.lock('unanswered', { lease });
  await client.put('later', '');
  equal((await etcd.txn().if(again.held).commit()).succeeded, true);
});

test('a client that is closed right after a wait was given up leaves the line first', async () => {
  for (const isShared of [false, true]) {
    const name = `shutdown-${isShared}`;
    await using _first = await etcd.lock(name);
    const client = connect(member.clientUrl);
    const cancel = new AbortController();
    const lease = isShared ? await client.lease(600) : undefined;
    const waiting = client.lock(name, { lease, ttlSeconds: 600, signal: cancel.signal });
    await inLine(name, 2);
    cancel.abort(new Error('gave up'));
    await rejects(waiting, /gave up/);
    const startedMs = performance.now();
    await client.close();
    // If the machine stands still, `close` may give up, and the key stays for as long as its lease.
    if (performance.now() - startedMs < disposalMsMax / 2) await inLine(name, 1);
  }
});

test('a release that has run out of time is finished when the cluster is back', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url);
  await using lease = await behind.lease(60);
  const lock = await behind.lock('late', { lease });
  relay.stick();
  await rejects(lock.release({ timeoutMs: 10 }), /deadline exceeded/);
  relay.unstick();
  await (await etcd.lock('late', { timeoutMs: 60_000 })).release();
});

test('a lock is taken only if it is free', async () => {
  const lock = await etcd.tryLock('free');
  ok(lock);
  equal(await etcd.tryLock('free'), undefined);
  equal(await etcd.count({ prefix: 'free/' }), 1);
  await lock.release();
  await (await etcd.tryLock('free'))?.release();
});

test('what programs write under the lock or election name does not stop the line', async () => {
  await etcd.put('named/result', 'old');
  const first = await etcd.lock('named', { timeoutMs: 60_000 });
  await etcd.txn().if(first.held).then(etcd.at('named/another').put('new')).commit();
  equal(await etcd.tryLock('named'), undefined);
  const second = etcd.lock('named', { timeoutMs: 60_000 });
  await inLine('named', 4);
  ok(first.isHeld);
  await first.release();
  await (await second).release();
  await (await etcd.tryLock('named'))?.release();
  equal(await etcd.count({ prefix: 'named/' }), 2);

  const election = etcd.election('named');
  equal(await election.leader(), undefined);
  const leadership = await election.campaign('ada', { timeoutMs: 60_000 });
  equal((await election.leader())?.text(), 'ada');
  await leadership.resign();
});

test('a holder learns that its key was deleted, and can no longer write under the lock', async () => {
  const lock = await etcd.lock('taken');
  equal((await etcd.txn().if(lock.held).then(etcd.at('written').put('1')).commit()).succeeded, true);
  const aborted = once(lock.signal, 'abort');
  await etcd.delete(lock.key);
  equal((await etcd.txn().if(lock.held).then(etcd.at('written').put('2')).commit()).succeeded, false);
  await aborted;
  const { reason } = lock.signal;
  ok(reason instanceof LockEndedError);
  equal(reason.reason, 'lost');
  await lock.release();
});

for (const [what, take] of [
  ['holder of a lock', (client: Etcd, ttlSeconds: number) => client.lock('cut', { ttlSeconds })],
  ['leader', (client: Etcd, ttlSeconds: number) => client.election('cut-off').campaign('', { ttlSeconds })],
] as const) {
  test(`a ${what} that is cut off knows it before the next one comes, so there are never two`, async () => {
    using relay = await Relay.to(member.clientUrl);
    await using behind = connect(relay.url);
    const lost = await take(behind, briefSeconds);
    relay.stick();
    const next = await take(etcd, 15);
    equal(lost.isHeld, false);
    ok(next.fencingToken > lost.fencingToken);
    await next.release();
  });
}

test('a wait survives broken connections', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url);
  const first = await etcd.lock('long-wait');
  const second = behind.lock('long-wait');
  await inLine('long-wait', 2);
  relay.cut();
  await etcd.put('between', '');
  relay.cut();
  await first.release();
  ok((await second).isHeld);
  await (await second).release();
});

test('a wait outlives its own lease, because nothing is held yet', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url);
  const first = await etcd.lock('outage', { ttlSeconds: 60 });
  const second = behind.lock('outage', { ttlSeconds: 1 });
  await inLine('outage', 2);
  relay.stick();
  await inLine('outage', 1);
  relay.unstick();
  await inLine('outage', 2);
  await first.release();
  ok((await second).isHeld);
  await (await second).release();
});

test('a wait with a lease of yours ends with that, and says for which lock', async () => {
  const first = await etcd.lock('given');
  const lease = await etcd.lease(60);
  const second = etcd.lock('given', { lease });
  await inLine('given', 2);
  const lost = rejects(second, /^HoldingEnded: lost its position in the queue for 'given': the lease was revoked$/);
  await lease.revoke();
  await lost;
  await rejects(etcd.lock('given', { timeoutMs: 10 }), /deadline exceeded/);
  await first.release();
});

test('a finished job does not fail because the cluster is away when its lock is released', async () => {
  const relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url);
  await (async () => {
    await using lease = await behind.lease(10);
    await using lock = await behind.lock('finished');
    ok(lock.isHeld && lease.isAlive);
    relay.close();
  })();
});

test('a process that has stood still does not believe in its lock, even before any timer fires', async (t) => {
  const lock = await etcd.lock('still', { ttlSeconds: 60 });
  const now = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => now() + 60_000);
  ok(lock.signal.aborted);
  match(lock.signal.reason.message, /'still\/\w+' is no longer held: the lease could not be renewed in time/);
});

test('locks end in the same moment as their client', async () => {
  const client = connect(member.clientUrl);
  const lock = await client.lock('closed');
  void client.close();
  ok(lock.signal.aborted);
});

test('one lease holds many locks, but stands in each line only once', async () => {
  const lease = await etcd.lease(60);
  const a = await etcd.lock('a', { lease });
  const b = await etcd.lock('b', { lease });
  notEqual(a.key, b.key);
  await rejects(etcd.lock('a', { lease }), /is already waiting for 'a'/);
  await a.release();
  ok(b.isHeld);
  await (await etcd.lock('a', { lease })).release();
  await lease.revoke();
  equal(b.isHeld, false);
});

test('an election has one leader, and shows who it is', async () => {
  const election = etcd.election('boss');
  equal(await election.leader(), undefined);
  const seen = election.observe();
  const first = seen.next();
  const ada = await election.campaign('ada');
  equal((await first).value?.text(), 'ada');
  const bob = election.campaign('bob');
  await inLine('boss', 2);
  await ada.proclaim('ada, at home');
  equal((await seen.next()).value?.text(), 'ada, at home');
  equal((await election.leader())?.text(), 'ada, at home');
  await ada.resign();
  ok((await bob).fencingToken > ada.fencingToken);
  equal((await seen.next()).value?.text(), 'bob');
  await rejects(ada.proclaim('again'), LockEndedError);
  const waiting = seen.next();
  await seen.return?.();
  equal((await waiting).done, true);
  await (await bob).resign();
});

test('a lease tells its locks apart by their full keys', async () => {
  await using lease = await etcd.lease(60);
  await using _a = await etcd.namespace('tenant-a/').lock('job', { lease });
  await using _b = await etcd.namespace('tenant-b/').lock('job', { lease });
  await rejects(etcd.lock('tenant-a/job', { lease }), /already waiting/);
});

test('a queue does not ignore an option that says whom to exclude', () => {
  throws(() => new WaitQueue(etcd, 'rw/a', { rivals: 'rw/' } as never), /no option 'rivals': it takes key, prefix/);
});

test('a queue takes the options with which quoratectl locks and elects', async () => {
  const acquired = await new WaitQueue(etcd, 'tool', etcdctlOptions).wait('', {});
  equal(await etcd.count({ prefix: 'tool/' }), 1);
  await acquired.leave();
});
