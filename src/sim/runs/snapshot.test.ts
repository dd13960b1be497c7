// Proves: a follower with space for one snapshot catches up although transfers overlap, stall and break.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Rebuild } from '../../repair/rebuild/rebuild.js';
import type { Message } from '../../wire/raftpb/types.js';
import { checkTotals, forRuns, seedsFrom } from './runs.js';
import { ScriptedCluster } from './scripted-cluster.js';
import { damage, LaggingFollower, noSnapshotTotals, simulateSnapshots, snapshotCluster } from './snapshot-run.js';

test('overlapping snapshots on a tight disk', async () => {
  const totals = noSnapshotTotals();
  await forRuns('node tools/sim-snapshots.js --seeds 1', seedsFrom(1, 8), (seed) => simulateSnapshots(seed, totals));
  checkTotals(totals, { overlaps: 1, stalls: 1, refusedForSpace: 1 });
});

test('a repair installs the database that arrived while the disk was briefly full', async (t) => {
  const cluster = await ScriptedCluster.start(1, snapshotCluster, 'none');
  const follower = await LaggingFollower.of(cluster, 'etcd');
  const { disk } = follower.machine.world;
  const { capacityBytes } = disk;
  const { received } = Rebuild.prototype;
  let databases = 0;
  t.mock.method(Rebuild.prototype, 'received', function (this: Rebuild, message: Message) {
    if (message.snapshot !== undefined && message.term === 0 && databases++ === 0) follower.setFreeSpace(4096);
    received.call(this, message);
  });
  damage(follower.machine, cluster.random);
  await cluster.until(() => databases > 0, 'a database for the repair');
  await cluster.run(500);
  equal(follower.machine.isServing, false);
  disk.capacityBytes = capacityBytes;
  await follower.catchUp(45_000);
  equal(databases, 1);
  await cluster.end();
});
