// Proves: with real processes and the default times, the leadership moves to the voter of highest priority without a
// failed write, also beside etcd. Faults that repeat run on virtual time, in `src/member/preferred-leader.test.ts`.
import { deepEqual, equal } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createCluster } from '../harness/cluster.js';
import { waitFor } from '../harness/wait.js';

const firstWaitMs = 30_000;

async function started(t, priorities, programs) {
  const cluster = await createCluster(t, programs && { programs });
  for (const [i, priority] of priorities.entries())
    if (priority !== 0) cluster.members[i].flags = [`--leader-priority=${priority}`];
  await cluster.boot();
  return cluster;
}

const transfersOf = ({ members }) =>
  members.flatMap(({ logFile }) => readFileSync(logFile, 'utf8').match(/stayed healthy; transferring/g) ?? []).length;

async function moveTo(cluster, member) {
  const { memberId } = await member.connect().maintenance.status();
  await (await cluster.leader()).connect().maintenance.moveLeader(memberId);
}

/** Stops the others in turn until `member` is elected, because a `move-leader` would stand for an hour. */
async function elect(cluster, member) {
  for (let leader = await cluster.leader(); leader !== member; leader = await cluster.leader()) {
    await leader.stop('SIGKILL');
    await cluster.leader();
    await leader.start().ready();
  }
}

describe('a preferred leader', { concurrency: true }, () => {
  test('a small voter does not hand over to a member of etcd, which cannot say whom it reaches', async (t) => {
    const cluster = await started(t, [-1, 0, 0], ['quorate', 'etcd', 'etcd']);
    const [small] = cluster.members;
    await elect(cluster, small);
    await sleep(2 * firstWaitMs);
    deepEqual([(await cluster.leader()).name, transfersOf(cluster)], [small.name, 0]);
  });

  test('a small voter hands over beside a member of etcd, and no write fails', async (t) => {
    const cluster = await started(t, [-1, 0, 0], ['quorate', 'etcd', 'quorate']);
    const [small, , large] = cluster.members;
    await elect(cluster, small);
    const etcd = small.connect();
    let puts = 0;
    const write = async () => {
      await Promise.all([etcd.put(`k/${puts++}`, 'v'), sleep(100)]);
      return (await cluster.leader()) === large;
    };
    await waitFor('the large voter to lead', write, 20 * firstWaitMs);
    equal(await large.connect().count({ prefix: 'k/' }), puts);
    equal(transfersOf(cluster), 1);
  });

  test("an operator's choice stands, even if the preferred member restarts", async (t) => {
    const cluster = await started(t, [1, 0, 0]);
    const [preferred, chosen] = cluster.members;
    await moveTo(cluster, chosen);
    await preferred.restart();
    await sleep(5 * firstWaitMs);
    deepEqual([(await cluster.leader()).name, transfersOf(cluster)], [chosen.name, 0]);
  });
});
