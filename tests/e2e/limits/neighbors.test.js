// Proves: beside each kind of flood, a quiet client gets no refusal and keeps its lease, at the flooded member and at
// another. Times are printed beside etcd's. The flood's process has a low priority, as if it ran on another machine.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { createCluster } from '../../harness/cluster.js';
import { ControlGroup } from '../../harness/control-group.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { requireRoot } from '../../harness/root.js';

async function play(role, { endpoint }, ...flags) {
  const priority = ['quiet', 'resume'].includes(role) ? [] : ['env', 'GOMAXPROCS=1', 'chrt', '--idle', '0'];
  const command = [...priority, ...commandOf('neighbors', ...flags, role, endpoint)];
  return JSON.parse(await outputOf(command, { timeoutMs: 300_000 }));
}

async function besideFlood(t, flood, { program, size, mib }) {
  const cluster = await createCluster(t, { programs: Array(size).fill(program) });
  if (mib) for (const member of cluster.members) new ControlGroup(t, 'memory', member).limitMemory(mib << 20);
  await cluster.boot();
  const leader = await cluster.leader();
  const members = [leader, ...cluster.members.filter((member) => member !== leader)].slice(0, 2);
  await play('fill', leader);
  const alone = await play('quiet', leader, '-duration=2s');
  const [loud, ...quiet] = await Promise.all([play(flood, leader), ...members.map((each) => play('quiet', each))]);
  const times = quiet.map(({ p50Ms, p99Ms }) => `${p99Ms.toFixed(1)} (p50 ${p50Ms.toFixed(1)})`).join(' and ');
  const failures = quiet.flatMap((each) => each.failures);
  const ended = cluster.members.filter(({ process }) => !process.isRunning).length;
  t.diagnostic(
    `${program}: p99 from ${alone.p99Ms.toFixed(1)} to ${times} ms, ${failures.length} failures, ${ended} members ended;` +
      ` the flood got ${loud.served} responses and ${loud.failed} errors`,
  );
  await cluster.stop('SIGKILL');
  return { failures, ended, served: loud.served };
}

for (const flood of ['puts', 'lists', 'grants', 'watches', 'connections']) {
  for (const [name, setting] of Object.entries({
    'one member': { size: 1 },
    'three of 256 MiB': { size: 3, mib: 256 },
  })) {
    test(`${flood}, ${name}`, async (t) => {
      requireRoot('for memory limits');
      const { served, ...harm } = await besideFlood(t, flood, { ...setting, program: 'quorate' });
      await besideFlood(t, flood, { ...setting, program: 'etcd' });
      deepEqual(harm, { failures: [], ended: 0 });
      ok(served > 0);
    });
  }
}

test('10,000 watchers resume from scattered revisions', async (t) => {
  for (const program of ['quorate', 'etcd']) {
    const cluster = await createCluster(t, { programs: [program] });
    await cluster.boot();
    await play('fill', cluster.members[0], '-revisions=80000');
    const { seconds, events } = await play('resume', cluster.members[0], '-revisions=80000');
    t.diagnostic(`${program}: ${seconds.toFixed(1)} s`);
    equal(events, 10_000);
    await cluster.stop('SIGKILL');
  }
});
