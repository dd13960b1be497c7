// Proves, on virtual time: at Kubernetes' intervals, a member does not compress what compactions will drop. Deferred files
// are no debt. They are compressed after 15 minutes, a pause, a restart, a defragmentation or a transfer, and when space
// is short.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { StoredValues } from '../../disk/values/stored-values.js';
import type { Machine } from '../machine/machine.js';
import { ScriptedCluster } from './scripted-cluster.js';

const minute = 60_000;
const fileBytes = 16_384;

function valuesOf({ host }: Machine): StoredValues {
  ok(host?.values instanceof StoredValues);
  return host.values;
}

/** The last two files are never compressed right away. */
const plainFilesOf = (machine: Machine) =>
  valuesOf(machine)
    .files?.all.slice(0, -2)
    .filter((file) => !file.isCompressed) ?? [];

/** Overwrites ten keys in turn, and writes a key that stays after each `lastingEvery` of them. */
async function write(cluster: ScriptedCluster, ms: number, { everyMs = 2000, bytes = 1, lastingEvery = 0 } = {}) {
  for (let i = 1; i <= ms / everyMs; i++) {
    const key = i % lastingEvery === 0 ? `lasting${cluster.checker.revision}` : `k${i % 10}`;
    cluster.clientOf(cluster.leader).put(key, `${i}`.padEnd(bytes, 'value'));
    await cluster.answered();
    await cluster.run(everyMs);
  }
}

async function deferFiles(cluster: ScriptedCluster): Promise<void> {
  await write(cluster, 3000, { everyMs: 10, bytes: 400 });
  await write(cluster, 10_000);
  ok(plainFilesOf(cluster.leader).length >= 6);
  equal(cluster.leader.world.paths.filesCompressed, 0);
  ok(valuesOf(cluster.leader).backlogBytes < fileBytes, 'deferred files are no debt');
}

test('with a compaction every five minutes, only the rows that last are compressed', async () => {
  const cluster = await ScriptedCluster.start(1, { size: 1 });
  const { leader } = cluster;
  for (let round = 0; round < 7; round++) {
    const { revision } = cluster.checker;
    await write(cluster, 5 * minute, { bytes: 400, lastingEvery: 30 });
    cluster.clientOf(leader).kv.compact(revision, false);
    await cluster.answered();
  }
  ok(valuesOf(leader).appendedBytes > 28 * fileBytes);
  const compressed = valuesOf(leader).files?.all.filter((file) => file.isCompressed) ?? [];
  ok(compressed.length > 0 && compressed.every((file) => file.droppedRows === 0));
  ok(leader.world.paths.filesCompressed <= 8, `${leader.world.paths.filesCompressed} files were compressed`);
  await cluster.end();
});

const endings: Record<string, (cluster: ScriptedCluster, machine: Machine) => Promise<void>> = {
  async 'after 15 minutes without a compaction'(cluster, { world }) {
    await write(cluster, 14 * minute);
    equal(world.paths.filesCompressed, 0);
    await write(cluster, minute);
  },
  'when the writes stop': (cluster) => cluster.run(7000),
  async 'after a restart'(cluster, machine) {
    await cluster.powerFails(machine, 'drop');
    await cluster.settle();
    await write(cluster, 20_000);
  },
  async 'after a defragmentation'(cluster, machine) {
    cluster.reach(cluster.hostOf(machine), () => valuesOf(machine).defragment((failed) => equal(failed, undefined)));
    await write(cluster, 20_000);
  },
  async 'when the disk is short'(cluster, { world: { disk } }) {
    disk.capacityBytes = disk.usedBytes + 20 * fileBytes;
    await write(cluster, 20_000);
  },
  async 'near the quota, which counts them as before'(cluster, machine) {
    const values = valuesOf(machine);
    const before = values.sizeInUseBytes();
    values.quotaBytes = 1.3 * before;
    await write(cluster, 20_000);
    ok(Math.abs(values.sizeInUseBytes() / before - 1) < 0.05);
  },
};

for (const [when, end] of Object.entries(endings)) {
  test(`deferred files are compressed ${when}`, async () => {
    const cluster = await ScriptedCluster.start(1, { size: 1 });
    await deferFiles(cluster);
    const numbers = plainFilesOf(cluster.leader).map(({ number }) => number);
    await end(cluster, cluster.leader);
    equal(plainFilesOf(cluster.leader).filter(({ number }) => numbers.includes(number)).length, 0);
    await cluster.end();
  });
}

test('a follower compresses the deferred files of a snapshot, even if no write follows', async () => {
  const cluster = await ScriptedCluster.start(1, {});
  const { follower } = cluster;
  await cluster.fallBehind(follower, () => deferFiles(cluster));
  cluster.network.openAll();
  await cluster.settle();
  equal(follower.world.paths.fileTransfers, 1);
  await cluster.until(() => plainFilesOf(follower).length === 0, 'compressed files');
  ok(follower.world.paths.filesCompressed >= 6);
  await cluster.end();
});

test('a leader that sends a snapshot compresses its deferred files, so that a further one is smaller', async () => {
  const cluster = await ScriptedCluster.start(1, {});
  const { leader, follower } = cluster;
  await cluster.fallBehind(follower, () => deferFiles(cluster));
  const deferred = plainFilesOf(leader);
  ok(deferred.length >= 6);
  cluster.network.openAll();
  await write(cluster, 30_000);
  equal(follower.world.paths.fileTransfers, 1);
  equal(plainFilesOf(leader).filter((file) => deferred.includes(file)).length, 0);
  await cluster.end();
});
