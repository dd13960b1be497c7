// Proves: under a steady load of overwrites with compactions, the data in use, the disk with its log, and the index stay
// within bounds that do not depend on how long the load lasts. When it stops, the store shrinks to its floor.
import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { debtOf } from '../checkers/debt.js';
import { ScriptedCluster } from './scripted-cluster.js';

const keys = 40;
const rounds = 100;
/** Two rounds of history, and the catalog. */
const inUseBytesMax = 2 * keys * 300 + 8192;
/** Four segments of the log, six value files, and as much again for the catalog, the index and the reserve. */
const diskBytesMax = 2 * (4 * 32_768 + 6 * 16_384);

test('debt is bounded under a steady load', async () => {
  const cluster = await ScriptedCluster.start(1, { size: 1 });
  const { leader } = cluster;
  const [host, client] = [cluster.hostOf(leader), cluster.clientOf(leader)];
  let indexBytes = Number.POSITIVE_INFINITY;
  for (let round = 0; round < rounds; round++) {
    for (let key = 0; key < keys; key++) client.put(`k${key}`, `${round}`.padEnd(200, 'value'));
    await cluster.awaitResponses();
    client.kv.compact(cluster.checker.revision, false);
    await cluster.run(300);
    const { memoryBytes = 0 } = host.assembled.store.index;
    if (round === 5) indexBytes = memoryBytes;
    ok(memoryBytes <= indexBytes, `round ${round}: the index has grown to ${memoryBytes} bytes`);
    ok(host.values.sizeInUseBytes() <= inUseBytesMax, `round ${round}: ${host.values.sizeInUseBytes()} bytes in use`);
    ok(leader.world.disk.usedBytes <= diskBytesMax, `round ${round}: ${leader.world.disk.usedBytes} bytes on disk`);
  }
  await cluster.until(() => debtOf(host, leader.world) === undefined, 'the end of the background work');
});
