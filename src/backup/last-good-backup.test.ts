// Proves: the time of the last good backup goes back on all members when a chain breaks, and advances again with the next.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Damage, Unreadable } from './errors.js';
import type { Cluster } from './fixtures/simulation/cluster.js';
import { restoreModel } from './fixtures/simulation/model.js';
import { stage } from './fixtures/simulation/stage.js';
import { idleReport } from './member/source.js';
import { Repository } from './repository.js';
import { choosePoint } from './restore/restore-point.js';

const timesOf = ({ machines }: Cluster) => machines.map(({ process }) => process?.report.savedMs ?? 0);
const isCurrent = (cluster: Cluster) => timesOf(cluster).every((timeMs) => timeMs > cluster.world.nowMs - 10_000);

function rejectCalls(t: TestContext, ...methods: ('putInfo' | 'putSnapshot' | 'putChanges')[]): void {
  for (const method of methods) t.mock.method(Repository.prototype, method, () => Promise.reject(new Error('refused')));
}

for (const size of [1, 3])
  for (const lost of [/\.db$/, /./])
    for (const rejected of ['putSnapshot', 'putChanges'] as const)
      test(`a cluster of ${size} that has lost ${lost} reports no time while ${rejected} fails`, async (t) => {
        const { world, original, isBackedUp } = await stage(size);
        original.isIdle = false;
        world.storeMode = 'down';
        await world.run(20_000);
        for (const path of world.store.files.keys()) if (lost.test(path)) world.store.files.delete(path);
        rejectCalls(t, rejected);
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
  rejectCalls(t, 'putChanges');
  world.store.files.delete(lost.path);
  await world.run(30_000);
  for (const timeMs of timesOf(original))
    ok(0 < timeMs && timeMs <= lost.timeMs, `${timeMs - lost.timeMs} ms too late`);
});

for (const size of [1, 3])
  test(`a cluster of ${size} keeps its chain while the store lists files but serves and deletes none`, async (t) => {
    const { world, original, chains, isBackedUp } = await stage(size);
    const names = async () => (await chains()).map(({ name }) => name);
    const before = await names();
    original.isIdle = false;
    t.mock.method(world.store.files, 'delete', () => false);
    world.store.unreadable.has = () => true;
    await world.run(150_000);
    world.store.unreadable.has = () => false;
    original.isIdle = true;
    await world.run(120_000);
    deepEqual(await names(), before);
    ok(isCurrent(original) && (await isBackedUp(original)));
  });

test('a chain whose folders could not be listed for a while is continued', async (t) => {
  const { world, original, chains } = await stage(1);
  const before = (await chains()).map(({ name }) => name);
  rejectCalls(t, 'putInfo');
  t.mock.method(Repository.prototype, 'snapshots', () => Promise.reject(new Unreadable('snapshots/', 'denied')));
  await world.run(400_000);
  ok(!isCurrent(original));
  t.mock.restoreAll();
  await world.run(120_000);
  deepEqual(
    (await chains()).map(({ name }) => name),
    before,
  );
  ok(isCurrent(original));
});

test('a chain whose snapshot cannot be read is not continued', async () => {
  const { world, original, live, chains, restart, isBackedUp } = await stage(1);
  for (const { path } of (await chains())[0]?.snapshots ?? []) world.store.unreadable.add(path);
  await restart(live);
  await world.run(15_000);
  ok((await chains()).length === 2 && (await isBackedUp(original)));
});

test('uploads go on although the download of a snapshot breaks off', async (t) => {
  const { world, original, live, restart } = await stage(1);
  t.mock.method(Repository.prototype, 'probe', () => Promise.reject(new Error('socket hang up')));
  await restart(live);
  await world.run(30_000);
  ok(isCurrent(original));
});

test('an outage of reads that begins during a verification breaks no chain', async () => {
  const { world, original, chains } = await stage(1, 200_000);
  const before = (await chains()).map(({ name }) => name);
  let endMs: number | undefined;
  world.store.unreadable.has = (path) => {
    if (path.endsWith('.db')) endMs ??= world.nowMs + 40_000;
    return world.nowMs < (endMs ?? 0);
  };
  await world.run(500_000);
  ok(endMs !== undefined && isCurrent(original));
  deepEqual(
    (await chains()).map(({ name }) => name),
    before,
  );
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

test('each uploader finds damage again that no new chain records, even after restarts', async (t) => {
  const { world, original, restart } = await damagedSnapshot(() => rejectCalls(t, 'putInfo'));
  original.isIdle = false;
  for (const machine of original.machines) {
    await world.run(30_000);
    const files = world.store.files.size;
    for (let i = 0; i < 50; i++) {
      await world.run(200);
      deepEqual(timesOf(original), [0, 0, 0]);
    }
    equal(world.store.files.size, files);
    await restart(machine);
  }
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
      rejectCalls(t, 'putInfo');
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
  rejectCalls(t, 'putInfo');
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
  rejectCalls(t, 'putChanges');
  await restart(live);
  deepEqual([live.process?.report.chain, live.process?.report.savedIndex], [chain, savedIndex]);
});

test('a member that was cut off when it found damage begins the next chain, although another uploads', async (t) => {
  const { world, original, live, chains, isBackedUp } = await stage(3, 200_000);
  const [first] = await chains();
  let release: (() => void) | undefined;
  // Only the first download is bad, so no other member can find the damage.
  t.mock.method(Repository.prototype, 'readChanges').mock.mockImplementationOnce(({ path }) => {
    return new Promise((_, reject) => {
      release = () => reject(new Damage(path, 'is damaged'));
    });
  });
  original.commit(true);
  for (let i = 0; i < 300 && release === undefined; i++) await world.run(1000);
  live.isCutOff = true;
  await world.run(20_000);
  world.settleAfterEvent();
  release?.();
  await world.run(2000);
  match(live.process?.report.error ?? '', /is broken/);
  const snapshots = t.mock.method(Repository.prototype, 'putSnapshot', () => Promise.reject(new Error('refused')));
  live.isCutOff = false;
  await world.run(12_000);
  deepEqual(timesOf(original), [0, 0, 0]);
  snapshots.mock.restore();
  await world.run(120_000);
  deepEqual(
    (await chains()).map(({ info }) => info?.follows),
    ['', first?.name],
  );
  deepEqual(
    original.machines.map(({ process }) => process?.report.error),
    ['', '', ''],
  );
  ok(isCurrent(original) && (await isBackedUp(original)));
});

test('a member that returns does not revive a time that was taken back', async (t) => {
  const { world, original } = await stage(3);
  const [absent, ...others] = original.machines.toReversed();
  ok(absent);
  absent.freeze(70_000, false);
  for (const machine of others) machine.process = undefined;
  for (const machine of others) machine.start();
  await world.run(20_000);
  rejectCalls(t, 'putSnapshot');
  world.store.files.clear();
  await world.run(120_000);
  deepEqual(timesOf(original), [0, 0, 0]);
});

test('the time outlives a rolling restart while nobody can upload', async (t) => {
  const { world, original, restart } = await stage(3);
  const beforeMs = Math.min(...timesOf(original));
  rejectCalls(t, 'putChanges');
  original.isIdle = false;
  await world.run(10_000);
  for (const machine of original.machines) await restart(machine);
  for (const timeMs of timesOf(original)) ok(beforeMs <= timeMs && timeMs <= beforeMs + 6000);
});

test('a takeover advances the time at once, however long the interval is', async () => {
  const { world, original, live } = await stage(3, 0, 40_000);
  live.process = undefined;
  const stoppedMs = world.nowMs;
  await world.run(8000);
  ok(
    timesOf(original)
      .slice(1)
      .every((timeMs) => timeMs > stoppedMs),
  );
});

test('a member continues its chain when a mount returns', async () => {
  const { world, original, latest, chains } = await stage();
  const { files } = world.store;
  const mounted = new Map(files);
  files.clear();
  await world.run(600_000);
  files.clear();
  for (const [path, content] of mounted) files.set(path, content);
  await world.run(40_000);
  equal((await chains()).length, 1);
  ok(isCurrent(original));
  equal((await latest()).hash, original.at(original.lastIndex).hash);
});

test('a restore by revision avoids the file for which a chain was left', async () => {
  const { world, original, chains } = await damagedSnapshot();
  await world.run(15_000);
  const repository = new Repository(world.store, undefined);
  const { revision, hash } = original.at(original.lastIndex);
  const point = await choosePoint(repository, await chains(), { target: { kind: 'revision', revision } });
  equal(point.chain.name, (await chains()).at(-1)?.name);
  equal((await restoreModel(repository, point)).hash, hash);
});
