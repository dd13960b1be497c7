// @ts-check
/**
 * Measures what the scrub and the comparison of hashes cost requests, in a cluster of three with a million keys.
 *
 *     node bench/scrub.js [--keys 1000000] [--seconds 20] [--rounds 2] [--rate 1000]
 *
 * The members are restarted for each mode. In the mode `scrub`, all three scrub without a rest. In the mode `hashes`,
 * they compare all their data at the start of the measurement. A latency counts from the time its request was due.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { KV } from '../dist/gen/etcdserverpb/rpc_pb.js';
import { Client } from '../tests/harness/client.js';
import { startCluster } from '../tests/harness/cluster.js';
import { Latencies } from './latencies.js';

/** @import { Member } from '../tests/harness/member.js' */

const count = (/** @type {number} */ fallback) => /** @type {const} */ ({ type: 'string', default: `${fallback}` });
const { values } = parseArgs({
  options: { keys: count(1_000_000), seconds: count(20), rounds: count(2), rate: count(1000) },
});
const [keys = 0, seconds = 0, rounds = 0, rate = 0] = [values.keys, values.seconds, values.rounds, values.rate].map(
  Number,
);
if (![keys, seconds, rounds, rate].every((each) => Number.isInteger(each) && each > 0))
  throw new Error('--keys, --seconds, --rounds and --rate take positive whole numbers');

const value = Buffer.alloc(256, 'v');
const keyOf = (/** @type {number} */ number) => Buffer.from(`key/${String(number).padStart(12, '0')}`);
const modes = { neither: '0', scrub: '1ms', hashes: '0' };
const warmUpSeconds = 3;

/** @param {Client} client */
async function fill(client) {
  let next = 0;
  const write = async () => {
    while (next < keys) {
      const puts = Array.from({ length: Math.min(128, keys - next) }, () => ({ key: keyOf(next++), value }));
      await client.call(KV.method.txn, {
        success: puts.map((put) => ({ request: { case: 'requestPut', value: put } })),
      });
    }
  };
  await Promise.all(Array.from({ length: 8 }, write));
}

/**
 * Sends `rate` puts and `rate` linearizable gets a second.
 *
 * @param {Client} client
 * @param {number} forSeconds
 * @param {{ put: Latencies, get: Latencies }} latencies
 */
async function pace(client, forSeconds, latencies) {
  const beganMs = performance.now();
  const calls = [];
  for (let sent = 0; sent < forSeconds * rate; sent++) {
    const dueMs = beganMs + (sent * 1000) / rate;
    if (dueMs > performance.now()) await sleep(dueMs - performance.now());
    // A timer may fire a little early.
    const fromMs = Math.min(dueMs, performance.now());
    const timed = (/** @type {Latencies} */ into) => () => into.add((performance.now() - fromMs) * 1000);
    const anyKey = () => keyOf(Math.floor(Math.random() * keys));
    calls.push(client.call(KV.method.put, { key: anyKey(), value }).then(timed(latencies.put)));
    calls.push(client.call(KV.method.range, { key: anyKey() }).then(timed(latencies.get)));
  }
  await Promise.all(calls);
}

/**
 * @param {readonly Member[]} members
 * @param {string} name
 */
const total = async (members, name) =>
  (await Promise.all(members.map((member) => member.metric(name)))).reduce((sum = 0, each = 0) => sum + each, 0) ?? 0;

/** @type {(() => unknown)[]} */
const releases = [];
try {
  const scope = { after: (/** @type {() => unknown} */ release) => void releases.push(release) };
  const cluster = await startCluster(scope, { flags: ['--scrub-interval=0', '--hash-check-interval=0'] });
  const { members } = cluster;
  const filling = await Client.connect((await cluster.leader()).port);
  await fill(filling).finally(() => filling.close());
  const results = Object.entries(modes).map(([mode, interval]) => {
    return { mode, interval, put: new Latencies(), get: new Latencies(), scrubbed: 0, hashed: 0 };
  });
  for (let round = 0; round < rounds; round++) {
    for (const result of results) {
      await Promise.all(members.map((member) => member.stop()));
      for (const member of members)
        member.flags = [`--scrub-interval=${result.interval}`, '--hash-check-interval=1000h'];
      await Promise.all(members.map((member) => cluster.start(member).ready()));
      const leader = await cluster.leader();
      const client = await Client.connect(leader.port);
      await pace(client, warmUpSeconds, { put: new Latencies(), get: new Latencies() });
      result.scrubbed -= await total(members, 'quorate_scrub_read_bytes_total');
      if (result.mode === 'hashes') await fetch(`${leader.peerUrl}/quorate/check-hash`, { method: 'POST' });
      await pace(client, seconds, result).finally(() => client.close());
      result.scrubbed += await total(members, 'quorate_scrub_read_bytes_total');
      result.hashed += await total(members, 'etcd_mvcc_hash_rev_duration_seconds_sum');
    }
  }
  const ms = (/** @type {Latencies} */ latencies, /** @type {number} */ share) => latencies.atMicros(share) / 1000;
  console.log(`${keys} keys of 256 bytes; ${rate} puts and ${rate} gets a second, ${rounds} times ${seconds} s; in ms`);
  console.table(
    results.map(({ mode, put, get, scrubbed, hashed }) => ({
      mode,
      'put p50': ms(put, 0.5),
      'put p99': ms(put, 0.99),
      'get p50': ms(get, 0.5),
      'get p99': ms(get, 0.99),
      'MB scrubbed': Math.round(scrubbed / 1e6),
      'ms of hashing': Math.round(hashed * 1000),
    })),
  );
} finally {
  for (const release of releases) await release();
}
