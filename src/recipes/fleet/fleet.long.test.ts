// Proves: everybody sees how all machines are, and which of them are silent, also if they fell silent before.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect } from '../../client/index.js';
import { briefSeconds, startTestedClient } from '../../host/fixtures/member.js';
import { Relay } from '../../testing/relay.js';
import { fleet } from '../index.js';

const { member, etcd, access } = await startTestedClient({ heartbeatMs: 20 });

test('machines report again and again, until they say goodbye', async () => {
  const machines = fleet<number>(etcd, 'reporting');
  using view = machines.view();
  let reports = 0;
  const joined = once(view, 'join');
  const heartbeat = await machines.join('a', () => ++reports, { everySeconds: 0.01 });
  const [{ id, state, isSilent }] = await joined;
  deepEqual([id, state, isSilent], ['a', 1, false]);
  await view.until(() => (view.get('a')?.state ?? 0) >= 5 || undefined);
  const controller = once(view, 'leave');
  await heartbeat.leave();
  await controller;
  equal(await etcd.count({ prefix: 'reporting/' }), 0);
});

test('a machine that is cut off is silent for everybody, until it is back', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, { ...access, dialTimeoutMs: 200 });
  const machines = fleet<string>(etcd, 'silent');
  using view = machines.view();
  const heartbeat = await fleet<string>(behind, 'silent').join('a', () => 'fine', { ttlSeconds: briefSeconds });
  await using _other = await machines.join('b', () => 'fine');
  const silent = () => view.silent.map(({ id }) => id).join();
  relay.stick();
  await view.until(() => silent() === 'a' || undefined);
  using later = machines.view();
  await later.ready;
  deepEqual(
    [...later].map(({ id, state, isSilent }) => `${id} ${state} ${isSilent}`),
    ['a fine true', 'b fine false'],
  );
  relay.unstick();
  await view.until(() => silent() === '' || undefined);
  await heartbeat.leave();
});

test('a machine whose goodbye does not arrive falls silent', async () => {
  using relay = await Relay.to(member.clientUrl);
  await using behind = connect(relay.url, { ...access, dialTimeoutMs: 100 });
  const heartbeat = await fleet<string>(behind, 'unheard').join('a', () => 'fine', { ttlSeconds: briefSeconds });
  using view = fleet<string>(etcd, 'unheard').view();
  await view.ready;
  relay.shut();
  await rejects(heartbeat.leave());
  relay.open();
  await view.until(() => view.get('a')?.isSilent || undefined);
});

test('a time between two reports that is no time is refused', async () => {
  for (const everySeconds of [0, -1, Number.NaN])
    await rejects(
      fleet(etcd, 'wrong').join('a', () => 'fine', { everySeconds }),
      /everySeconds must be greater than 0/,
    );
  equal(await etcd.count({ prefix: 'wrong/' }), 0);
});

test('a machine that will not return can be forgotten, and one that reports no state is told', async () => {
  const machines = fleet<string>(etcd, 'gone');
  await etcd.put('gone/reports/a', '{"state":"x","atMs":0}');
  await etcd.put('gone/reports/odd', 'x');
  using view = machines.view();
  await view.ready;
  deepEqual([...view], [{ id: 'a', state: 'x', reportedAt: new Date(0), isSilent: true }]);
  const controller = once(view, 'leave');
  await machines.remove('a');
  await controller;

  let isBroken = false;
  const state = () => {
    if (isBroken) throw new Error('no state');
    return 'fine';
  };
  await using heartbeat = await machines.join('b', state, { everySeconds: 0.01 });
  isBroken = true;
  const [cause] = await once(heartbeat, 'failed');
  equal(cause.message, 'no state');
});
