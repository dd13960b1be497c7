// Proves: a group begins together and ends together, round after round, also if one of them dies.
import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ReorderingChannel } from '../client/fixtures/reordering-channel.js';
import { Etcd } from '../client/index.js';
import { startTestedClient } from '../host/fixtures/member.js';
import { untilThere } from './fixtures/until-there.js';
import { BarrierFullError, doubleBarrier } from './index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

test('in many rounds, nobody begins before all have come, and nobody leaves before all have ended', async () => {
  const size = 4;
  const rounds = 10;
  const come = Array<number>(rounds).fill(0);
  const gone = Array<number>(rounds).fill(0);
  const walk = async () => {
    const barrier = doubleBarrier(etcd, 'walk', size);
    for (let round = 0; round < rounds; round++) {
      come[round] = (come[round] ?? 0) + 1;
      const entered = await barrier.enter();
      equal(come[round], size);
      gone[round] = (gone[round] ?? 0) + 1;
      await entered.leave();
      equal(gone[round], size);
    }
  };
  await Promise.all(Array.from({ length: size }, walk));
  equal(await etcd.count({ prefix: 'walk/' }), 0);
});

test('whoever comes too late is told, and leaves no key', async () => {
  const pair = doubleBarrier(etcd, 'pair', 2);
  const inside = await Promise.all([pair.enter(), pair.enter()]);
  await rejects(
    pair.enter(),
    (cause) => cause instanceof BarrierFullError && /'pair' is full: 2 others/.test(cause.message),
  );
  await untilThere(etcd, 'pair/waiters/', 2);
  await Promise.all(inside.map((entered) => entered.leave()));
});

test('nobody waits for the dead', async () => {
  const pair = doubleBarrier(etcd, 'mortal', 3);
  const leases = await Promise.all([etcd.lease(60), etcd.lease(60)]);
  const [survivor] = await Promise.all([pair.enter(), ...leases.map((lease) => pair.enter({ lease }))]);
  const controller = survivor?.leave();
  for (const lease of leases) await lease.revoke();
  await controller;
  equal(await etcd.count({ prefix: 'mortal/' }), 0);
});

test('whoever gives up and comes again at once does not make a group with itself', async () => {
  const channel = new ReorderingChannel({ ...access, ...access.auth, endpoints: member.clientUrl });
  await using client = new Etcd(channel);
  await using lease = await client.lease(60);
  const pair = doubleBarrier(client, 'alone', 2);
  const [first, second] = [new AbortController(), new AbortController()];
  const givenUp = rejects(pair.enter({ lease, signal: first.signal }), /gave up/);
  await untilThere(etcd, 'alone/', 1);
  const deletion = channel.holdNextWrite();
  first.abort(new Error('gave up'));
  const [pass] = await Promise.all([deletion, givenUp]);
  const again = rejects(pair.enter({ lease, signal: second.signal }), /gave up/);
  for (let i = 0; i < 5; i++) await client.put('overtaking', '');
  await pass();
  await untilThere(etcd, 'alone/waiters/', 1);
  second.abort(new Error('gave up'));
  await again;
  equal(await etcd.count('alone/ready'), 0);
});

test('a barrier does not open for a newcomer after those who were counted have given up', async () => {
  const channel = new ReorderingChannel({ ...access, ...access.auth, endpoints: member.clientUrl });
  await using slow = new Etcd(channel);
  const enter = (client: Etcd, signal?: AbortSignal) => doubleBarrier(client, 'stale', 3).enter({ signal });
  const untilPresent = async (count: number) => {
    while ((await etcd.count({ prefix: 'stale/waiters/' })) !== count) await sleep(10);
  };
  const patience = new AbortController();
  const impatient = Promise.allSettled([enter(etcd, patience.signal), enter(etcd, patience.signal)]);
  await untilPresent(2);
  const joining = channel.holdNextWrite();
  const third = enter(slow);
  const join = await joining;
  const opening = channel.holdNextWrite();
  await join();
  const open = await opening;
  patience.abort();
  await impatient;
  await untilPresent(1);
  const fourth = enter(etcd);
  await untilPresent(2);
  await open();
  equal(await etcd.get('stale/ready'), undefined);
  const entries = await Promise.all([third, fourth, enter(etcd)]);
  await Promise.all(entries.map((entry) => entry.leave()));
});
