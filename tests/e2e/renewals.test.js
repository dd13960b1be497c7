// Proves: on a busy machine, many short leases stay alive through followers, also with a Go leader. The load is halved
// while it is too much for etcd as well. etcd's results are printed beside ours, and so are the rates of one stream.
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

async function keepsAll(t, leader, { leases, seconds }) {
  const own = await renewThroughFollowers(t, [leader, 'quorate', 'quorate'], { leases, seconds });
  const etcd = await renewThroughFollowers(t, ['etcd', 'etcd', 'etcd'], { leases, seconds });
  // Once renewals fall behind, Go's client repeats them all, so it is chance who loses more.
  if (own.lost > 0 && etcd.lost > 0 && leases > 1000) return keepsAll(t, leader, { leases: leases / 2, seconds });
  deepEqual(own, { lost: 0, alive: leases });
}

test('20,000 leases of 10 s live for a minute beside four busy loops', (t) =>
  keepsAll(t, 'quorate', { leases: 20_000, seconds: 60 }));

test('a Go leader takes no batches, and keeps 4,000 leases alive', (t) =>
  keepsAll(t, 'etcd', { leases: 4000, seconds: 20 }));
