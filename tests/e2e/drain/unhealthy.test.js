// Proves: `member drain` and `rebalance` notice a voter that responds to clients, but cannot help or serve them.
import { equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../../harness/cluster.js';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { waitFor } from '../../harness/wait.js';

const ctl = (cluster, line) => run(commandOf('quoratectl', `--endpoints=${cluster.urls}`, ...line.split(' ')));

function cut({ links }, a, b) {
  links.blackhole(a, b);
  links.blackhole(b, a);
}

test('a leader must not be stopped while its followers cannot reach each other', async (t) => {
  const cluster = await startCluster(t, { faultyLinks: true });
  const leader = await cluster.leader();
  cut(cluster, ...cluster.members.filter((member) => member !== leader));
  const { code, stderr } = await ctl(cluster, `member drain ${leader.name}`);
  match(stderr, new RegExp(`do not stop ${leader.name}: `));
  equal(code, 1);
});

test('no watch is moved while a voter is cut off', async (t) => {
  const cluster = await startCluster(t, { faultyLinks: true });
  const leader = await cluster.leader();
  const [lonely, other] = cluster.members.filter((member) => member !== leader);
  for (const member of [leader, other]) cut(cluster, lonely, member);
  const { stderr } = await waitFor('a rejection', async () => {
    const result = await ctl(cluster, 'rebalance');
    return result.code === 1 && result;
  });
  match(stderr, new RegExp(`nothing was moved.*: ${lonely.name} (has no leader|is not connected)`));
});
