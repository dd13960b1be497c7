// Proves, on virtual time: a member sends its files only to a peer that has announced their format. Either way, the
// peer's values end up compressed, without any work after the snapshot.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { StoredValues } from '../../disk/values/stored-values.js';
import { ScriptedCluster } from './scripted-cluster.js';

for (const isAnnounced of [true, false]) {
  test(`a follower that ${isAnnounced ? 'reads' : 'does not read'} format 5 gets compressed values`, async () => {
    const cluster = await ScriptedCluster.start(1, {});
    cluster.network.unannounced = isAnnounced ? [] : ['format-5'];
    const { follower } = cluster;
    await cluster.fallBehind(follower, async () => {
      for (let i = 1; i <= 100; i++) {
        cluster.clientOf(cluster.leader).put(`k${i % 10}`, `${i}`.padEnd(400, 'value'));
        await cluster.awaitResponses();
      }
    });
    cluster.network.openAll();
    await cluster.settle();
    const { fileTransfers, storesReplaced } = follower.world.paths;
    equal(`${fileTransfers} ${storesReplaced}`, `${Number(isAnnounced)} 1`);
    const values = follower.host?.values;
    ok(values instanceof StoredValues && values.files !== undefined);
    const blockBytes = values.files.all.reduce((bytes, file) => bytes + file.length - file.index.dictionaryBytes, 0);
    ok(blockBytes < values.files.bytes / 2, `${blockBytes} of ${values.files.bytes} bytes`);
    await cluster.end();
  });
}
