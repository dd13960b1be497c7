// Proves: a member that is paused while the others lose their data and write another history with the same terms never
// serves a mixture of the two, under a leader of either program.
import { deepEqual } from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { createCluster } from '../../harness/cluster.js';
import { waitFor } from '../../harness/wait.js';

async function fill(member, prefix, count) {
  const etcd = member.connect();
  for (let i = 0; i < count; i++) await etcd.put(`${prefix}/${i}`, '');
  await etcd.close();
}

for (const [program, hasElection] of [
  ['etcd', false],
  ['etcd', true],
  ['quorate', true],
]) {
  test(`a paused member keeps its history from ${program} in ${hasElection ? 'a later' : 'the same'} term`, async (t) => {
    // etcd founds the cluster again although a member is absent.
    const cluster = await createCluster(t, { programs: ['etcd', 'etcd', 'quorate'] });
    const [leader, second, paused] = cluster.members;
    // The short timeout makes the same member win each election.
    for (const member of cluster.members)
      member.flags = [
        `--election-timeout=${member === leader ? 500 : 20_000}`,
        '--initial-election-tick-advance=false',
      ];
    await cluster.boot();
    await fill(paused, 'old', 20);
    paused.pause();
    for (const member of [leader, second]) {
      await member.stop('SIGKILL');
      rmSync(member.dataDir, { recursive: true });
    }
    await Promise.all([leader, second].map((member) => member.start().ready()));
    await fill(leader, 'new', 40);
    if (hasElection) {
      await Promise.all([leader, second].map((member) => member.stop()));
      await Promise.all([leader, second].map((member) => Object.assign(member, { program }).start().ready()));
    }
    paused.resume();
    const etcd = paused.connect();
    await waitFor('the conflict', async () => {
      const read = await etcd.list({ prefix: 'old/', timeoutMs: 300 }).catch(() => undefined);
      deepEqual(read?.pairs ?? [], []);
      return /history of this member conflicts/.test(paused.process.stderr);
    });
  });
}
