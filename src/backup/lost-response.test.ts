// Proves: a backup stays one history if an outage begins during an upload, and lasts for longer than the logs reach.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { historiesOf, readChains } from './chain.js';
import { Cluster } from './fixtures/simulation/cluster.js';
import { World } from './fixtures/simulation/world.js';
import { Repository } from './repository.js';

const schedule = { intervalMs: 2000, snapshotIntervalMs: 600_000, retentionMs: 3_600_000, verifyIntervalMs: 0 };

test('the member that made the upload links the chain that another has begun', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const world = new World(seed, undefined, () => {});
    const { machines } = new Cluster(world, { id: 'c1', size: 3, schedule, revision: 1 });
    for (const machine of machines) machine.start();
    await world.run(20_000 + world.random.below(2000));
    const { files } = world.store;
    const { set } = files;
    files.set = (path, content) => {
      world.storeMode = 'down';
      files.set = set;
      return files.set(path, content);
    };
    await world.run(60_000);
    for (const machine of machines) machine.trimmedIndex = machine.applied - 5;
    await world.run(5000);
    world.storeMode = 'healthy';
    await world.run(80_000);
    equal(historiesOf(await readChains(new Repository(world.store, undefined))).length, 1, `seed ${seed}`);
  }
});
