// Proves: beside each kind of flood, a quiet client gets no refusal and keeps its lease, at the flooded member and at
// another. Times are printed beside etcd's. The flood's process has a low priority, as if it ran on another machine.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createCluster } from '../../harness/cluster.js';
import { ControlGroup } from '../../harness/control-group.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { requireRoot } from '../../harness/root.js';
import { startProbe } from '../../harness/users.js';

const callersOf = { puts: 5000, lists: 500, grants: 5000, watches: 200, connections: 200 };
const floodSeconds = 8;
const lowPriority = ['env', 'GOMAXPROCS=1', 'chrt', '--idle', '0'];

/** The heavy client has an address of its own, so that the member tells it from the quiet one. */
async function heavy({ endpoint }, flags, priority = lowPriority) {
  const shared = [`-endpoint=${endpoint}`, '-from=127.0.0.2', '-prefix=/busy/', '-keys=1000', '-value-bytes=1000'];
  return JSON.parse(await outputOf([...priority, ...commandOf('load', ...shared, ...flags)], { timeoutMs: 300_000 }));
}

async function fill(member, puts, ...flags) {
  const { errors } = await heavy(member, ['-work=fill', '-connections=1', '-clients=200', `-total=${puts}`, ...flags]);
  equal(errors, 0);
}

/** Keeps a short lease alive, and alternates puts, linearizable reads and grants. Resolves to a function that ends it. */
async function startQuiet(t, { endpoint }) {
  const calls = ['-serial', '-calls=write,read,grant', '-interval=5ms', '-timeout=10s'];
  const stop = await startProbe(t, [...calls, '-leases=1', '-lease-ttl=3', endpoint]);
  return async () => {
    const events = (await stop()).filter(({ kind }) => kind !== 'started');
    const times = events.map(({ tookMs }) => tookMs).sort((a, b) => a - b);
    const failures = events.flatMap(({ kind, error }) => (kind === 'leaseLost' ? 'the lease is lost' : (error ?? [])));
    return { p50Ms: times[times.length >> 1], p99Ms: times[Math.floor(times.length * 0.99)], failures };
  };
}

async function besideFlood(t, flood, { program, size, mib }) {
  const cluster = await createCluster(t, { programs: Array(size).fill(program) });
  if (mib) for (const member of cluster.members) new ControlGroup(t, 'memory', member).limitMemory(mib << 20);
  await cluster.boot();
  const leader = await cluster.leader();
  const members = [leader, ...cluster.members.filter((member) => member !== leader)].slice(0, 2);
  await fill(leader, 20_000);
  const alone = await sleep(2000, await startQuiet(t, leader)).then((stop) => stop());
  const stops = await Promise.all(members.map((member) => startQuiet(t, member)));
  const loud = await heavy(leader, [
    `-work=flood-${flood}`,
    `-clients=${callersOf[flood]}`,
    `-seconds=${floodSeconds}`,
  ]);
  const quiet = await Promise.all(stops.map((stop) => stop()));
  const times = quiet.map(({ p50Ms, p99Ms }) => `${p99Ms.toFixed(1)} (p50 ${p50Ms.toFixed(1)})`).join(' and ');
  const failures = quiet.flatMap((each) => each.failures);
  const ended = cluster.members.filter(({ process }) => !process.isRunning).length;
  t.diagnostic(
    `${program}: p99 from ${alone.p99Ms.toFixed(1)} to ${times} ms, ${failures.length} failures, ${ended} members ended;` +
      ` the flood got ${loud.served} responses and ${loud.errors} errors`,
  );
  await cluster.stop('SIGKILL');
  return { failures, ended, served: loud.served };
}

for (const flood of Object.keys(callersOf)) {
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
    const [member] = cluster.members;
    // Each watched key has one event, after the revisions at which the watchers start.
    const watched = ['-prefix=/still/', '-keys=10000', '-value-bytes=1'];
    await fill(member, 80_000);
    await fill(member, 10_000, ...watched);
    const resuming = ['-work=resume-watches', '-connections=40', '-revisions=80000', ...watched];
    const { seconds, events } = await heavy(member, resuming, []);
    t.diagnostic(`${program}: ${seconds.toFixed(1)} s`);
    equal(events, 10_000);
    await cluster.stop('SIGKILL');
  }
});
