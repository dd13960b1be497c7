// Proves: when the leader of three members is killed under load, another one takes over, no acknowledged write is lost,
// no read is stale, every watcher gets every event, and the restarted member ends in the same state as the others.
import { deepEqual, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../harness/cluster.js';
import { Workload } from '../harness/history/workload.js';

test('three members keep every acknowledged write when their leader is killed', async (t) => {
  const cluster = await startCluster(t);
  const workload = new Workload(t, cluster);
  const { problems, counts } = await workload.round(async () => {
    const leader = await cluster.leader();
    await leader.stop('SIGKILL');
    t.diagnostic(`writes resumed after ${Math.round(await workload.writeGap(performance.now()))} ms`);
    notEqual(await cluster.leader(), leader);
    await workload.writes(1000);
    cluster.start(leader);
  });
  t.diagnostic(JSON.stringify(counts));
  deepEqual(problems, []);
  ok(counts.acknowledged > 1000 && counts.reads > 0, 'the history is too short to prove anything');
});
