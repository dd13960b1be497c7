/**
 * Each kind of proxy under load, in front of the same member: no operation fails, every acknowledged put is applied once,
 * and gets return what was put. What a request costs is printed and not judged, because the machine may be busy.
 */
import { deepEqual, equal } from 'node:assert/strict';
import { connect } from '../../../dist/client/index.js';
import { startMember } from '../../harness/member.js';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { kinds } from '../discovery/member.js';
import { memoryMiB, startProxy } from './proxies.js';

const rounds = 3;
const countedPuts = 10_000;
const [writers, putsPerWriter] = [50, 40];
const timeouts = { requestTimeoutMs: 120_000, dialTimeoutMs: 120_000, keepaliveTimeoutMs: 120_000 };

export async function load(t) {
  const member = await startMember(t);
  const direct = member.connect();
  const proxies = new Map();
  for (const kind of kinds) proxies.set(kind, await startProxy(t, kind, { endpoint: member.endpoint }));
  for (const what of ['get', 'put']) await measure(what, proxies);
  for (const [kind, proxy] of proxies) {
    await checkValues(kind, proxy, direct);
    await checkPutCount(kind, proxy, direct);
  }
}

/** Runs `tests/go/load` and returns its measurements. No operation may fail. */
async function generate({ endpoint, pid }, load) {
  const flags = Object.entries({ endpoint, pid, ...load }).map(([flag, value]) => `--${flag}=${value}`);
  const { code, stdout, stderr } = await run(commandOf('load', ...flags));
  equal(code, 0, stderr);
  const result = JSON.parse(stdout);
  equal(result.errors, 0, stderr);
  return result;
}

async function measure(what, proxies) {
  const results = { etcd: [], quorate: [] };
  for (let round = 0; round < rounds; round++) {
    for (const [kind, proxy] of proxies)
      results[kind].push(await generate(proxy, { work: what, keys: 1000, seconds: 3 }));
  }
  for (const [kind, measured] of Object.entries(results)) {
    const median = (name) => measured.map((each) => each[name]).sort((a, b) => a - b)[Math.floor(rounds / 2)];
    const [cpu, rate] = [median('serverCpuMicrosPerOperation'), median('rate')].map(Math.round);
    console.log(`  ${what} through ${kind}: ${cpu} us of CPU, ${rate}/s, ${memoryMiB(proxies.get(kind))} MiB`);
  }
}

/** Each put makes one revision, so a put that the proxy drops or repeats changes their number. */
async function checkPutCount(kind, proxy, direct) {
  const before = (await direct.list('none')).revision;
  await generate(proxy, { work: 'put', keys: 1000, total: countedPuts });
  const written = (await direct.list('none')).revision - before;
  equal(written, countedPuts, `${countedPuts} acknowledged puts through ${kind} made ${written} revisions`);
}

/** Concurrent writers share one connection. Each has a key of its own, so it knows what every get must return. */
async function checkValues(kind, proxy, direct) {
  const proxied = connect(proxy.endpoint, timeouts);
  const keys = Array.from({ length: writers }, (_, i) => `${kind}/${i}`);
  try {
    await Promise.all(keys.map((key) => writeAndRead(key, proxied, direct)));
  } finally {
    await proxied.close();
  }
}

async function writeAndRead(key, proxied, direct) {
  for (let version = 1; version <= putsPerWriter; version++) {
    const value = `${key}=${version};`.repeat(version);
    const { revision } = await proxied.put(key, value);
    const check = (from, pair) =>
      deepEqual(
        { from, key: pair?.key, value: pair?.text(), version: pair?.version, revision: pair?.modRevision },
        { from, key, value, version, revision },
      );
    check('the member', await direct.get(key));
    // The put must have removed the last value from the cache. The second get is answered from the cache.
    for (let i = 0; i < 2; i++) check('the proxy, serializable', await proxied.get(key, { serializable: true }));
    check('the proxy', await proxied.get(key));
  }
  await direct.put(key, 'direct');
  equal(
    (await proxied.get(key))?.text(),
    'direct',
    `a linearizable get of ${key} misses a put that bypassed the proxy`,
  );
}
