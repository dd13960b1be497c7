// Proves, on virtual time: full value files are compressed while clients write. So are the many uncompressed files that
// release 0.6.0 leaves in its directory, or sends in a snapshot.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { StoredValues } from '../../disk/values/stored-values.js';
import type { Machine } from '../machine/machine.js';
import { ScriptedCluster } from './scripted-cluster.js';

function filesOf({ host }: Machine) {
  ok(host?.values instanceof StoredValues);
  return host.values.files?.all ?? [];
}

/** The last two files are never compressed right away. */
const plainFilesOf = (machine: Machine) =>
  filesOf(machine)
    .slice(0, -2)
    .filter((file) => !file.isCompressed);

async function write(cluster: ScriptedCluster, puts: number, everyMs: number, afterEach = () => {}): Promise<void> {
  for (let i = 1; i <= puts; i++) {
    cluster.clientOf(cluster.leader).put(`k${i % 10}`, `${i}`.padEnd(400, 'value'));
    await cluster.awaitResponses();
    afterEach();
    await cluster.run(everyMs);
  }
}

/** Until it restarts, the leader takes these files for ones that do not shrink. */
async function leavePlainFiles(cluster: ScriptedCluster): Promise<void> {
  await write(cluster, 300, 10, () => {
    for (const file of filesOf(cluster.leader)) file.wasCompressionTried = true;
  });
  ok(plainFilesOf(cluster.leader).length >= 6);
}

test('compression does not wait for a pause in the writes', async () => {
  const cluster = await ScriptedCluster.start(1, { size: 1 });
  await write(cluster, 300, 200, () => ok(plainFilesOf(cluster.leader).length <= 1));
  ok(cluster.leader.world.paths.filesCompressed >= 6);
  await cluster.end();
});

test('a member compresses the files that it finds at its start, while clients write', async () => {
  const cluster = await ScriptedCluster.start(1, { size: 1 });
  await leavePlainFiles(cluster);
  await cluster.powerFails(cluster.leader, 'drop');
  await cluster.settle();
  await write(cluster, 100, 200);
  equal(plainFilesOf(cluster.leader).length, 0);
  await cluster.end();
});

test('a follower compresses the files of a snapshot, even if no write follows', async () => {
  const cluster = await ScriptedCluster.start(1, {});
  const { follower } = cluster;
  await cluster.fallBehind(follower, () => leavePlainFiles(cluster));
  cluster.network.openAll();
  await cluster.settle();
  equal(follower.world.paths.fileTransfers, 1);
  await cluster.until(() => plainFilesOf(follower).length === 0, 'compressed files');
  ok(follower.world.paths.filesCompressed >= 6);
  await cluster.end();
});
