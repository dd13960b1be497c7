// @ts-check
/**
 * `node bench/replicas.js [distance|watchers] [--writes N] [--watchers N] [--round-trip MS]`: what read replicas cost
 * three voters.
 *
 * `distance` puts one replica behind delayed links. It compares the latency of writes at the leader with the replica
 * running and stopped, in alternating rounds, and times reads at the replica. The replica shares this machine, so it runs
 * at a low priority and does not sync its log.
 *
 * `watchers` measures the leader's CPU time for each write: without watchers, and with watchers on the voters or on the
 * replicas. Every write has one watcher in a hundred, and the next write waits until they have all been told.
 */
import { parseArgs } from 'node:util';
import { startWithReplicas } from '../tests/harness/replicas.js';
import { cpuSeconds } from '../tests/harness/resource-usage.js';
import { processScope } from '../tests/harness/scope.js';
import { Latencies } from './latencies.js';

/** @import { Member } from '../tests/harness/member.js' */

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    writes: { type: 'string', default: '5000' },
    watchers: { type: 'string', default: '10000' },
    'round-trip': { type: 'string', default: '50' },
  },
});
const [writes, watchers, roundTripMs] = [Number(values.writes), Number(values.watchers), Number(values['round-trip'])];
const parts = { distance, watchers: watcherCosts };
const [only] = positionals;
const isCount = (/** @type {number} */ count) => Number.isInteger(count) && count > 0;
if (![writes, watchers, roundTripMs].every(isCount) || (only !== undefined && !Object.hasOwn(parts, only))) {
  console.error('usage: node bench/replicas.js [distance|watchers] [--writes N] [--watchers N] [--round-trip MS]');
  process.exit(2);
}

const value = 'v'.repeat(256);
const keyCount = 100;
const rounds = 4;
const watchersPerConnection = 100;
const keyOf = (/** @type {number} */ i) => `watched/${i % keyCount}`;

for (const [name, measure] of Object.entries(parts)) if (only === undefined || only === name) await measure();
process.exit(0);

/** @type {(count: number, call: (i: number) => Promise<unknown>, into?: Latencies) => Promise<Latencies>} */
async function timed(count, call, into = new Latencies()) {
  for (let i = 0; i < count; i++) {
    const beganMs = performance.now();
    await call(i);
    into.add((performance.now() - beganMs) * 1000);
  }
  return into;
}

/** @type {(what: string, latencies: Latencies) => void} */
function printLatency(what, latencies) {
  const [p50, p99] = [0.5, 0.99].map((share) => (latencies.atMicros(share) / 1000).toFixed(2));
  console.log(`  ${what.padEnd(40)} p50 ${p50} ms, p99 ${p99} ms`);
}

async function distance() {
  const { cluster, voters, replicas } = await startWithReplicas(processScope, { replicas: 1, faultyLinks: true });
  const [replica] = /** @type {[Member]} */ (replicas);
  // A real replica has a disk and processors of its own.
  replica.flags = [...replica.flags, '--unsafe-no-fsync'];
  replica.wrap = (command) => ['nice', '-n19', ...command];
  await replica.stop();
  await cluster.start(replica).ready();
  for (const voter of voters) {
    cluster.links.delay(voter, replica, roundTripMs / 2);
    cluster.links.delay(replica, voter, roundTripMs / 2);
  }
  const [atLeader, atReplica] = [(await cluster.leader()).connect(), replica.connect()];
  const put = (/** @type {number} */ i) => atLeader.put(keyOf(i), value);
  const [withReplica, without] = [new Latencies(), new Latencies()];
  await timed(writes, put);
  for (let round = 0; round < rounds; round++) {
    await timed(writes / rounds, put, withReplica);
    await replica.stop();
    await timed(writes / rounds, put, without);
    await cluster.start(replica).ready();
  }
  console.log(`a replica with a round trip of ${roundTripMs} ms to the voters:`);
  printLatency('write at the leader, replica stopped', without);
  printLatency('write at the leader, replica running', withReplica);
  const read = (/** @type {boolean} */ serializable) => (/** @type {number} */ i) =>
    atReplica.get(keyOf(i), { serializable });
  printLatency('serializable read at the replica', await timed(writes, read(true)));
  printLatency('linearizable read at the replica', await timed(100, read(false)));
  printLatency('write through the replica', await timed(100, (i) => atReplica.put(keyOf(i), value)));
  await Promise.all([atLeader.close(), atReplica.close()]);
  await cluster.stop('SIGKILL');
}

async function watcherCosts() {
  console.log(`the leader's CPU time for each write, with ${watchers} watchers of ${keyCount} keys:`);
  for (const count of [0, 1, 5]) {
    const { cluster, voters, replicas } = await startWithReplicas(processScope, { replicas: count });
    const leader = await cluster.leader();
    const place = count === 0 ? 'the voters' : 'the replicas';
    await leaderMicros(leader, []);
    const [idle, watched] = [
      await leaderMicros(leader, []),
      await leaderMicros(leader, count === 0 ? voters : replicas),
    ];
    if ((await cluster.leader()) !== leader) throw new Error('the leader has changed: use a quieter machine');
    console.log(`  ${count} replicas: ${idle} µs without watchers, ${watched} µs with watchers on ${place}`);
    await cluster.stop('SIGKILL');
  }
}

/**
 * Returns the leader's CPU time for each write, with the watchers spread over `hosts`.
 *
 * @param {Member} leader
 * @param {readonly Member[]} hosts
 */
async function leaderMicros(leader, hosts) {
  const clients = Array.from({ length: hosts.length && Math.ceil(watchers / watchersPerConnection) }, (_, i) =>
    /** @type {Member} */ (hosts[i % hosts.length]).connect(),
  );
  const watches = clients.flatMap((client, at) =>
    Array.from({ length: Math.min(watchersPerConnection, watchers - at * watchersPerConnection) }, (_, i) =>
      client.watch(keyOf(i)),
    ),
  );
  await Promise.all(watches.map(({ ready }) => ready));
  const byKey = Array.from({ length: keyCount }, (_, key) => watches.filter((_watch, i) => i % keyCount === key));
  const writer = leader.connect();
  const pid = String(leader.process?.pid);
  const before = cpuSeconds(pid);
  for (let i = 0; i < writes; i++)
    await Promise.all([writer.put(keyOf(i), value), ...(byKey[i % keyCount] ?? []).map((watch) => watch.next())]);
  const seconds = cpuSeconds(pid) - before;
  await Promise.all([writer, ...clients].map((client) => client.close()));
  return Math.round((seconds * 1e6) / writes);
}
