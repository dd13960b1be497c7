// Proves: many short leases stay alive through followers on a busy machine, also with a Go leader. etcd's results under
// the same load are printed beside ours, and so are the rates of one stream.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { startCluster } from '../harness/cluster.js';
import { outputOf, startProcess } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';

async function renewThroughFollowers(t, programs, { leases, seconds }) {
  const command = commandOf('renewals');
  const cluster = await startCluster(t, { programs });
  const [first, ...followers] = cluster.members;
  const { memberId } = await first.connect().maintenance.status();
  await (await cluster.leader()).connect().maintenance.moveLeader(memberId);
  const endpoints = followers.map(({ endpoint }) => endpoint);
  const renew = async (...flags) =>
    JSON.parse(await outputOf([...command, ...flags, ...endpoints], { timeoutMs: 400_000 }));
  const { perSecond } = await renew();
  const busy = Array.from({ length: 4 }, () => startProcess(t, ['sh', '-c', 'while :; do :; done']));
  const result = await renew(`-leases=${leases}`, `-duration=${seconds}s`);
  await Promise.all([cluster.stop('SIGKILL'), ...busy.map((each) => each.stop('SIGKILL'))]);
  t.diagnostic(`${programs}: ${perSecond} renewals/s on one stream; ${result.lost} of ${leases} leases lost`);
  return result;
}

test('20,000 leases of 10 s live for a minute beside four busy loops', async (t) => {
  const load = { leases: 20_000, seconds: 60 };
  deepEqual(await renewThroughFollowers(t, ['quorate', 'quorate', 'quorate'], load), { lost: 0, alive: load.leases });
  await renewThroughFollowers(t, ['etcd', 'etcd', 'etcd'], load);
});

test('a Go leader takes no batches, and keeps 4,000 leases alive', async (t) => {
  const load = { leases: 4000, seconds: 20 };
  deepEqual(await renewThroughFollowers(t, ['etcd', 'quorate', 'quorate'], load), { lost: 0, alive: load.leases });
});
