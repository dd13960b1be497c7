// Proves: a cluster of production members keeps every rule through all kinds of faults, and recovers soon after they
// end. `cluster.long.test.ts` has more runs, and `node tools/sim.js cluster` runs for as long as you like.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { messageType } from '../../wire/raftpb/types.js';
import { SimCluster } from './cluster.js';
import { noClusterTotals, simulateCluster } from './cluster-run.js';
import { planOf } from './profiles.js';
import { checkTotals, forRuns } from './runs.js';

test('a cluster keeps its rules under faults, and recovers', async () => {
  const totals = noClusterTotals();
  await forRuns('node tools/sim.js cluster --profile broad --seconds 30', [3, 23], (seed) =>
    simulateCluster(seed, totals, { profile: 'broad', ms: 30_000 }),
  );
  checkTotals(totals, { elections: 2, entries: 100, answers: 50, starts: 4, v2Changes: 30, v2Events: 30 });
  checkTotals(totals, { replicasServing: 1, handOvers: 1, writeTimes: 100 });
});

// A member rightly rejects requests while the leader changes, and the checker once took that for a bug.
test('the final inspection waits for the end of a leadership transfer', async () => {
  const operator = { changes: 'any', everyMs: 0 } as const;
  const cluster = new SimCluster(1, { ...planOf(1, 'broad'), founders: 3, faults: [], triggers: [], operator });
  await cluster.run(3000);
  // The clients stop, so that only the transfer can delay the inspection.
  cluster.healing = true;
  await cluster.run(3000);
  const { leader } = cluster;
  const next = cluster.machines.find((machine) => machine !== leader);
  ok(leader?.host !== undefined && next !== undefined);
  const { member, loop } = leader.host.assembled;
  // The successor is never told to campaign, so the transfer lasts until it times out.
  cluster.network.tampering.arrives = (message) => (message.type === messageType.timeoutNow ? [] : [message]);
  leader.enter(() => loop.transferLeader(next.id));
  ok(member.isTransferring);
  let calls = 0;
  for (const host of cluster.serving) {
    const { call } = host;
    host.call = (path, headers) => {
      calls++;
      ok(!member.isTransferring, `${path} is called during the transfer`);
      return call.call(host, path, headers);
    };
  }
  await cluster.heal();
  ok(calls > 0);
});

test('the same seed gives the same run', async () => {
  const [once, again] = [noClusterTotals(), noClusterTotals()];
  await simulateCluster(7, once, { ms: 5000 });
  await simulateCluster(7, again, { ms: 5000 });
  equal(JSON.stringify(once), JSON.stringify(again));
});
