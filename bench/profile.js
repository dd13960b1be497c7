/**
 * `node bench/profile.js [--work put] [--clients 100] [--connections 10] [--seconds 5] [--top 40] [--callers NAME]
 *      [--members 3 [--to leader|all]] [--users] [--gateway | --v2] [--stages] [--value-bytes N] [--keys N] [--pace N]
 *      [--tls]`
 *
 * Shows where Quorate's main thread spends its time under load, in microseconds per request and function. `self` is the
 * function alone, `whole` includes everything it calls. `--callers` lists the callers of a function instead. With
 * `--users`, auth is enabled. With `--gateway`, the requests are JSON over HTTP/1.1, with
 * `--v2` those of the v2 API. `--stages` sums the time by the stages of a request. Run `npm run build` first.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, utimesSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Certificates } from '../tests/harness/certificates.js';
import { createCluster } from '../tests/harness/cluster.js';
import { processScope } from '../tests/harness/scope.js';
import { shippedNode } from '../tests/harness/shipped.js';
import { generate } from './load.js';
import { enableUsers, login } from './report/etcd.js';

const { values: options } = parseArgs({
  options: {
    work: { type: 'string', default: 'put' },
    clients: { type: 'string', default: '100' },
    connections: { type: 'string', default: '10' },
    'value-bytes': { type: 'string', default: '256' },
    keys: { type: 'string', default: '100000' },
    pace: { type: 'string', default: '0' },
    seconds: { type: 'string', default: '5' },
    top: { type: 'string', default: '40' },
    callers: { type: 'string' },
    members: { type: 'string', default: '1' },
    to: { type: 'string', default: 'leader' },
    users: { type: 'boolean', default: false },
    gateway: { type: 'boolean', default: false },
    v2: { type: 'boolean', default: false },
    tls: { type: 'boolean', default: false },
    stages: { type: 'boolean', default: false },
  },
});

/** A sample belongs to the first stage that matches its innermost function with a known file. */
const stages = [
  ['garbage collection', /^\(garbage collector\)/],
  ['peer connections', / (net\/peers|wire\/peer)\//],
  ['client connections', / (net|wire\/http2|wire\/grpc)\//],
  ['log', / (formats\/wal\/|disk\/(disk|wal|member-log)\.js)/],
  ['store', / (apply|mvcc|lease|disk\/values)\//],
  ['raft and requests', / (raft|member|repair|rpc|auth)\//],
];

// The harness rebuilds outdated bundles only on this first call.
shippedNode();
// Bundles that are older than this file are ignored. A profile of one would not name the modules.
const builtAt = new URL('../dist/.tsbuildinfo', import.meta.url);
if (options.stages) utimesSync(builtAt, new Date(), new Date());

const { profiles, result } = await record();
for (const { name, profile } of profiles) {
  const times = selfTimes(profile);
  if (profiles.length > 1) console.log(`\n== ${name}`);
  if (options.stages) printStages(times, result);
  else if (options.callers === undefined) printFunctions(times, result);
  else printCallers(times, result, options.callers);
}

/**
 * Profiles a single member, or a cluster of three. For a cluster it returns the profiles of the leader and of one
 * follower.
 */
async function record() {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-profile-'));
  const folders = Array.from({ length: Number(options.members) }, (_, i) => join(dir, `profile${i}`));
  try {
    const programs = folders.map(() => 'quorate');
    const certificates = options.tls ? new Certificates(dir) : undefined;
    const secure = certificates && { ca: certificates.path('authority.crt'), identity: certificates.path('good') };
    const flags = options.v2 ? ['--enable-v2'] : [];
    const cluster = await createCluster(processScope, { programs, flags, certificates });
    for (const [i, member] of cluster.members.entries())
      member.wrap = ([node, ...args]) => [node, '--cpu-prof', `--cpu-prof-dir=${folders[i]}`, ...args];
    await cluster.boot();
    const leader = await cluster.leader();
    const { work, clients, connections, seconds, keys, pace } = options;
    const system = options.v2 ? 'v2' : options.gateway ? 'json' : 'etcd';
    const load = {
      system,
      work,
      clients,
      connections,
      seconds,
      keys,
      pace,
      warmup: 5,
      valueBytes: options['value-bytes'],
      ...secure,
    };
    if (work === 'get' || work === 'txn')
      await generate([leader], { system, work: 'fill', keys, total: keys, ...secure });
    if (options.users) await enableUsers(`--endpoints=${leader.url}`);
    const beganMicros = monotonicMicros();
    const result = await generate(cluster.members, {
      ...load,
      ...(options.to === 'leader' && { endpoint: leader.endpoint }),
      ...(options.users && { user: login }),
    });
    const endedMicros = monotonicMicros();
    for (const member of cluster.members) await member.stop();
    // Leaves out the generator's startup and warm-up, which are not counted as operations.
    const fromMicros = Math.max(beganMicros, endedMicros - result.seconds * 1e6);
    const profileOf = (member) => cut(busiest(folders[cluster.members.indexOf(member)]), fromMicros, endedMicros);
    const follower = cluster.members.find((member) => member !== leader);
    const shown = [{ name: 'leader', profile: profileOf(leader) }];
    if (follower !== undefined) shown.push({ name: 'a follower', profile: profileOf(follower) });
    return { profiles: shown, result };
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Worker threads write profiles of their own. The main thread's profile is the busiest one. */
function busiest(folder) {
  const files = readdirSync(folder).filter((name) => name.endsWith('.cpuprofile'));
  const profiles = files.map((name) => JSON.parse(readFileSync(join(folder, name), 'utf8')));
  return profiles.sort((a, b) => busyMicros(b) - busyMicros(a))[0];
}

/** The clock that V8 uses for its samples. */
function monotonicMicros() {
  return Number(process.hrtime.bigint() / 1000n);
}

/** Keeps only the samples between two points in time. */
function cut(profile, from, to) {
  const samples = [];
  const timeDeltas = [];
  let at = profile.startTime;
  for (const [i, sample] of profile.samples.entries()) {
    at += profile.timeDeltas[i];
    if (at < from || at > to) continue;
    samples.push(sample);
    timeDeltas.push(profile.timeDeltas[i]);
  }
  return { ...profile, samples, timeDeltas };
}

/** Returns the name, the microseconds and the callers, innermost first, of each call tree node that was sampled. */
function selfTimes({ nodes, samples, timeDeltas }) {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const parents = new Map(nodes.flatMap((node) => (node.children ?? []).map((child) => [child, node])));
  const micros = new Map();
  for (const [i, id] of samples.entries()) micros.set(id, (micros.get(id) ?? 0) + timeDeltas[i]);
  return [...micros].map(([id, spent]) => {
    const callers = [];
    for (let node = parents.get(id); node !== undefined; node = parents.get(node.id)) callers.push(nameOf(node));
    return { name: nameOf(byId.get(id)), spent, callers };
  });
}

function nameOf({ callFrame: { functionName, url, lineNumber } }) {
  const file = url.replace(/^.*\/dist\//, '').replace(/^file:.*\/node_modules\//, '');
  return `${functionName || '(anonymous)'}${url === '' ? '' : ` ${file}:${lineNumber + 1}`}`;
}

function busyMicros(profile) {
  return selfTimes(profile).reduce((sum, { name, spent }) => (name === '(idle)' ? sum : sum + spent), 0);
}

function printFunctions(times, { operations, rate, serverCpuMicrosPerOperation }) {
  const self = new Map();
  const whole = new Map();
  let busy = 0;
  for (const { name, spent, callers } of times) {
    if (name === '(idle)') continue;
    busy += spent;
    self.set(name, (self.get(name) ?? 0) + spent);
    for (const each of new Set([name, ...callers])) whole.set(each, (whole.get(each) ?? 0) + spent);
  }
  const per = (micros) => (micros / operations).toFixed(2).padStart(7);
  const all = `${serverCpuMicrosPerOperation.toFixed(2)} us on all threads`;
  console.log(`${options.work}: ${rate.toFixed(0)}/s, ${all}, on the main thread:\n   self   whole   (us per request)`);
  console.log(`${per(busy)} ${per(busy)}  all`);
  const ranked = [...self].sort((a, b) => b[1] - a[1]).slice(0, Number(options.top));
  for (const [name, spent] of ranked) console.log(`${per(spent)} ${per(whole.get(name))}  ${name}`);
}

function printStages(times, { operations }) {
  const sums = new Map();
  const stageOf = (name) => stages.find(([, files]) => files.test(name))?.[0];
  for (const { name, spent, callers } of times) {
    if (name === '(idle)') continue;
    const stage = [name, ...callers].map(stageOf).find(Boolean) ?? 'event loop and reads';
    sums.set(stage, (sums.get(stage) ?? 0) + spent);
  }
  for (const [stage, spent] of sums) console.log(`${(spent / operations).toFixed(2).padStart(7)} us  ${stage}`);
}

function printCallers(times, { operations }, wanted) {
  const paths = new Map();
  for (const { name, spent, callers } of times) {
    if (!name.startsWith(wanted)) continue;
    const path = callers.slice(0, 5).join(' < ');
    paths.set(path, (paths.get(path) ?? 0) + spent);
  }
  for (const [path, spent] of [...paths].sort((a, b) => b[1] - a[1]).slice(0, 12)) {
    console.log(`${(spent / operations).toFixed(2).padStart(7)}  ${path}`);
  }
}
