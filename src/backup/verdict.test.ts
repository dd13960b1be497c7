// Proves: no member reports a time for the last good backup that it, or a peer, knows a restore cannot reach.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Cluster } from './fixtures/simulation/cluster.js';
import { stage } from './fixtures/simulation/stage.js';
import { idleReport, type PeerStatus, type UploaderSettings } from './member/source.js';
import { Repository } from './repository.js';
import { Status } from './uploader/status.js';

const timesOf = ({ machines }: Cluster) => machines.map(({ process }) => process?.report.savedMs ?? 0);
const isCurrent = (cluster: Cluster) => timesOf(cluster).every((timeMs) => timeMs > cluster.world.nowMs - 10_000);

function refuse(t: TestContext, ...methods: ('putInfo' | 'putSnapshot' | 'putChanges')[]): void {
  for (const method of methods) t.mock.method(Repository.prototype, method, () => Promise.reject(new Error('refused')));
}

for (const size of [1, 3])
  for (const lost of [/\.db$/, /./])
    for (const refused of ['putSnapshot', 'putChanges'] as const)
      test(`a cluster of ${size} that has lost ${lost} reports no time while ${refused} fails`, async (t) => {
        const { world, original, isBackedUp } = await stage(size);
        original.isIdle = false;
        world.storeMode = 'down';
        await world.run(20_000);
        for (const path of world.store.files.keys()) if (lost.test(path)) world.store.files.delete(path);
        refuse(t, refused);
        world.storeMode = 'healthy';
        await world.run(20_000);
        for (let i = 0; i < 40; i++) {
          await world.run(1000);
          deepEqual(timesOf(original), Array(size).fill(0));
        }
        t.mock.restoreAll();
        original.isIdle = true;
        await world.run(120_000);
        ok(isCurrent(original) && (await isBackedUp(original)));
      });

test('a gap takes the time back, although no upload succeeds', async (t) => {
  const { world, original, chains } = await stage(3);
  original.isIdle = false;
  await world.run(6000);
  const lost = (await chains()).at(-1)?.head;
  ok(lost);
  await world.run(10_000);
  refuse(t, 'putChanges');
  world.store.files.delete(lost.path);
  await world.run(30_000);
  for (const timeMs of timesOf(original))
    ok(0 < timeMs && timeMs <= lost.timeMs, `${timeMs - lost.timeMs} ms too late`);
});

/** The uploader's next verification finds the only snapshot damaged. */
async function damagedSnapshot(beforeDamage = () => {}) {
  const staged = await stage(3, 200_000);
  const { world, original, live, chains, restart } = staged;
  // Another member takes over, so the one with the highest rank is on standby.
  live.process = undefined;
  await world.run(20_000);
  await restart(live);
  const [chain] = await chains();
  beforeDamage();
  for (const { path } of chain?.snapshots ?? []) world.store.unreadable.add(path);
  const hasFailed = () => original.machines.some(({ process }) => process?.report.error.includes('is broken'));
  for (let i = 0; i < 3000 && !hasFailed(); i++) await world.run(100);
  return staged;
}

test('a member that finds damage begins the next chain itself', async () => {
  const { world, original, chains, isBackedUp } = await damagedSnapshot();
  await world.run(15_000);
  const [first, ...later] = await chains();
  deepEqual(
    later.map(({ info }) => info?.follows),
    [first?.name],
  );
  ok(isCurrent(original) && (await isBackedUp(original)));
});

test('no member continues a chain that another has found damaged, even after restarts', async (t) => {
  const { world, original, restart } = await damagedSnapshot(() => refuse(t, 'putInfo'));
  await world.run(3000);
  original.isIdle = false;
  const files = world.store.files.size;
  for (const machine of original.machines) {
    for (let i = 0; i < 100; i++) {
      await world.run(200);
      deepEqual(timesOf(original), [0, 0, 0]);
    }
    await restart(machine);
  }
  equal(world.store.files.size, files);
});

for (const size of [1, 3])
  for (const finder of ['an upload', 'an inspection', 'a search'])
    test(`a cluster of ${size} takes its time back when ${finder} finds a copy's files`, async (t) => {
      const { world, original, clone, isBackedUp } = await stage(size);
      clone.start();
      await world.run(1500);
      clone.process = undefined;
      const forkMs = world.nowMs - 1500;
      await world.run(2500);
      refuse(t, 'putInfo');
      if (finder === 'a search') world.storeMode = 'down';
      if (finder !== 'an inspection') original.commit(true);
      await world.run(15_000);
      world.storeMode = 'healthy';
      await world.run(40_000);
      for (const timeMs of timesOf(original)) ok(timeMs <= forkMs, `${timeMs - forkMs} ms after the fork`);
      t.mock.restoreAll();
      await world.run(60_000);
      ok(isCurrent(original) && (await isBackedUp(original)));
    });

test('a restarted member reports no time before it has inspected its chain', async (t) => {
  const { world, original, live, chains } = await stage();
  original.isIdle = false;
  await world.run(6000);
  const lost = (await chains()).at(-1)?.head;
  await world.run(6000);
  world.store.files.delete(lost?.path ?? '');
  refuse(t, 'putInfo');
  live.process = undefined;
  live.start();
  for (let i = 0; i < 500; i++) {
    await world.run(20);
    deepEqual(timesOf(original), [0]);
  }
});

test('the time advances during a slow verification, also after an upload has failed', async (t) => {
  const { world, original } = await stage(1, 200_000);
  const reads = t.mock.method(Repository.prototype, 'putVerified', () => new Promise(() => {}));
  original.isIdle = false;
  await world.run(240_000);
  equal(reads.mock.callCount(), 1);
  world.storeMode = 'down';
  await world.run(15_000);
  world.storeMode = 'healthy';
  await world.run(20_000);
  ok(isCurrent(original));
});

test('a restarted member reports how far its chain reaches, although it cannot upload', async (t) => {
  const { live, restart } = await stage();
  const { chain, savedIndex } = live.process?.report ?? idleReport;
  refuse(t, 'putChanges');
  await restart(live);
  deepEqual([live.process?.report.chain, live.process?.report.savedIndex], [chain, savedIndex]);
});

test('the newest verdict counts, the worse of two, and that of an uploader of 0.4.0', () => {
  const status = new Status({ place: '', chain: 'a', savedMs: 0 } as UploaderSettings);
  const timeAfter = (peer: Partial<PeerStatus>) => {
    status.share([{ ...idleReport, chain: 'a', ...peer } as PeerStatus]);
    return status.report.savedMs;
  };
  const old = { isActive: true, isWorking: true };
  equal(timeAfter({ version: 5, savedMs: 50 }), 50);
  equal(timeAfter({ version: 4, savedMs: 60 }), 50);
  equal(timeAfter({ version: 6, savedMs: 40 }), 40);
  equal(timeAfter({ version: 6, savedMs: 30 }), 30);
  equal(timeAfter({ version: 6, savedMs: 70 }), 30);
  equal(timeAfter({ savedMs: 80 }), 30);
  equal(timeAfter({ ...old, savedMs: 80 }), 80);
  status.markBroken({ chain: 'a', reason: 'damaged' }, 20);
  equal(timeAfter({ ...old, savedMs: 90 }), 20);
  equal(timeAfter({ version: 99, savedMs: 90 }), 20);
});
