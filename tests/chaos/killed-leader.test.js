// Proves: when the leader of three members is killed under load, another one takes over, no acknowledged write is lost,
// no read is stale, every watcher gets every event, and the restarted member ends in the same state as the others. The
// same holds when all three are killed at once.
import { deepEqual, notEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../harness/cluster.js';
import { Workload } from '../harness/history/workload.js';

const faults = {
  async 'their leader is killed'(cluster, workload) {
    const leader = await cluster.leader();
    await leader.stop('SIGKILL');
    notEqual(await cluster.leader(), leader);
    await workload.writes(1000);
    cluster.start(leader);
  },
  async 'all are killed at once'(cluster, workload) {
    await cluster.stop('SIGKILL');
    for (const member of cluster.members) cluster.start(member);
    await workload.writes(1000);
  },
};

for (const [name, fault] of Object.entries(faults)) {
  test(`three members keep every acknowledged write when ${name}`, async (t) => {
    const cluster = await startCluster(t);
    const workload = await Workload.open(t, cluster);
    const { problems, counts } = await workload.round(() => fault(cluster, workload));
    t.diagnostic(JSON.stringify(counts));
    deepEqual(problems, []);
    ok(counts.acknowledged > 1000 && counts.reads > 0, 'the history is too short to prove anything');
  });
}
