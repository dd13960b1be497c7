/**
 * `node tests/chaos/mixed/run.js [--seconds S] [--seed 1] [--go 2,1,0] [--rounds 1] [--verbose]`
 *
 * Runs clusters of three with the given numbers of Go members; the others are Quorate members. Go's client puts a load on
 * every member. Meanwhile leadership moves between the kinds, members of each kind fall behind until they need a snapshot
 * from the other kind, and members of each kind join and leave. Every step happens at least once, however few the seconds.
 */
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { compareHashesUnderLoad } from '../../harness/loaded-cluster/agreement.js';
import { LoadedCluster } from '../../harness/loaded-cluster/loaded-cluster.js';
import { addMember, removeMember } from '../../harness/loaded-cluster/membership.js';
import { mayNeedSnapshot, needSnapshot } from '../../harness/loaded-cluster/snapshots.js';

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string' },
    seed: { type: 'string', default: '1' },
    go: { type: 'string', default: '2,1,0' },
    rounds: { type: 'string', default: '1' },
    verbose: { type: 'boolean', default: false },
  },
});
/** Clusters of a single kind only serve as a comparison. */
const [mixedSeconds, aloneSeconds] = [40, 8];
const pauseMs = 1000;

for (let seed = Number(options.seed); seed < Number(options.seed) + Number(options.rounds); seed++) {
  for (const go of options.go.split(',').map(Number)) {
    test(`${go} Go and ${3 - go} Quorate members, seed ${seed}`, async (t) => {
      const cluster = await LoadedCluster.open(t, { seed, verbose: options.verbose });
      await cluster.boot(cluster.random.shuffle([0, 1, 2].map((i) => (i < go ? 'etcd' : 'quorate'))));
      for (const { name } of cluster.nodes) await cluster.use(name);
      await cluster.load.command('start', { workers: 48, rate: 500, keep: 200 });
      const steps = disturb(cluster, seed);
      await Promise.all([
        steps,
        repeatDuring(steps, 1200, () => moveLeader(cluster)),
        repeatDuring(steps, 700, () => compareHashesUnderLoad(cluster)),
      ]);
      await cluster.verify();
      if (cluster.problems.length === 0) await cluster.verifyStored();
      t.diagnostic(cluster.summary);
      deepEqual(cluster.problems.slice(0, 40), []);
    });
  }
}

async function disturb(cluster, seed) {
  const programs = [...new Set(cluster.nodes.map(({ program }) => program))].sort();
  const untilMs =
    performance.now() + 1000 * Number(options.seconds ?? (programs.length > 1 ? mixedSeconds : aloneSeconds));
  const oneOf = (program) => cluster.random.pick(cluster.present().filter((node) => node.program === program));
  for (let round = 0; round === 0 || performance.now() < untilMs; round++) {
    for (const program of programs) {
      const victim = oneOf(program);
      const roles = { victim, sender: senderFor(cluster, victim), signal: cluster.random.pick(['SIGTERM', 'SIGKILL']) };
      await (round === 0 ? needSnapshot : mayNeedSnapshot)(cluster, roles);
      await sleep(pauseMs);
    }
    for (const [i, program] of programs.entries()) {
      // It may be the leader.
      const leaving = oneOf(program);
      const joining = await cluster.create(program);
      await addMember(cluster, joining, { isLearner: (round + i) % 2 === seed % 2 });
      await cluster.use(joining.name);
      await sleep(pauseMs);
      await removeMember(cluster, leaving);
      await sleep(pauseMs);
    }
    await sleep(pauseMs);
  }
}

/** Prefers the other kind, and then the member that can truncate its log soonest. */
function senderFor(cluster, victim) {
  const others = cluster.present(victim).sort((a, b) => a.keepsLogTillMs - b.keepsLogTillMs);
  return others.find(({ program }) => program !== victim.program) ?? others[0];
}

function moveLeader(cluster) {
  return cluster.exclusively(async () => {
    const followers = cluster.present(await cluster.leader());
    await cluster.moveLeader(cluster.random.pick(followers));
  });
}

async function repeatDuring(steps, intervalMs, action) {
  const isOver = steps.then(() => true);
  while (!(await Promise.race([isOver, sleep(intervalMs, false)]))) await action();
}
