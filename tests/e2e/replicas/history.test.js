// @ts-check
// Proves: clients of read replicas lose no write, read nothing stale and miss no event under partitions, pauses, kills
// and leader changes, with voters of this version, of etcd and of the last release.
// The voters never wait for the replicas.

import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Workload } from '../../harness/history/workload.js';
import { releasedProgram } from '../../harness/releases.js';
import { startWithReplicas } from '../../harness/replicas.js';
import { waitFor } from '../../harness/wait.js';

/** @import { Member } from '../../harness/member.js' */

const clusters = {
  Quorate: ['quorate', 'quorate', 'quorate'],
  etcd: ['etcd', 'etcd', 'etcd'],
  'the last release': Array(3).fill(releasedProgram),
};

for (const [kind, programs] of Object.entries(clusters))
  test(`two replicas beside voters of ${kind}`, async (t) => {
    // A replica that misses a few hundred writes needs a snapshot.
    const flags = ['--snapshot-count=100', '--snapshot-catchup-entries=50'];
    const { cluster, replicas } = await startWithReplicas(t, { programs, replicas: 2, faultyLinks: true, flags });
    const [near, far] = /** @type {[Member, Member]} */ (replicas);
    const workload = await Workload.open(t, cluster, { rate: 1000 });

    /** @param {Member[]} side */
    const partition = (...side) => {
      for (const inside of side)
        for (const outside of cluster.members.filter((member) => !side.includes(member))) {
          cluster.links.blackhole(inside, outside);
          cluster.links.blackhole(outside, inside);
        }
    };
    /** @param {Member} member */
    const untilLeaderless = (member) =>
      waitFor(`${member.name} to lose its leader`, async () => (await member.metric('etcd_server_has_leader')) === 0);
    /** @param {Member} old */
    const untilReplaced = (old) =>
      waitFor('another leader', async () => {
        const others = cluster.members.filter((member) => member !== old && !replicas.includes(member));
        return (await Promise.all(others.map((member) => member.metric('etcd_server_is_leader')))).includes(1);
      });

    const faults = {
      async 'both replicas are cut off'() {
        partition(near, far);
        await untilLeaderless(near);
        await workload.writes(500);
        cluster.links.heal();
      },
      async 'the leader is cut off together with both replicas'() {
        const leader = await cluster.leader();
        partition(leader, near, far);
        await untilReplaced(leader);
        await untilLeaderless(far);
        await workload.writes(200);
        cluster.links.heal();
      },
      async 'a replica is paused while the leader is killed'() {
        const leader = await cluster.leader();
        near.pause();
        await leader.stop('SIGKILL');
        await untilReplaced(leader);
        await workload.writes(300);
        near.resume();
        await cluster.start(leader).ready();
      },
      async 'the leader is paused while a replica is killed'() {
        const leader = await cluster.leader();
        leader.pause();
        await far.stop('SIGKILL');
        await untilReplaced(leader);
        await workload.writes(500);
        leader.resume();
        await cluster.start(far).ready();
      },
    };
    for (const [name, fault] of Object.entries(faults)) {
      const { problems, counts } = await workload.round(fault);
      deepEqual(problems, [], name);
      t.diagnostic(`${name}: ${JSON.stringify(counts)}`);
    }
    for (const replica of replicas) equal(await replica.metric('quorate_is_replica'), 1);
  });
