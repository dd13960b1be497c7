// @ts-check
/** Counts the scenarios for one build. Scenarios that need the same kind of member share a run, and its warm-up. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { releaseFolder, root } from '../../tests/harness/programs.js';
import { shippedNode } from '../../tests/harness/shipped.js';
import { callgrind, readProfile, startCounting } from './callgrind.js';
import { loads, turnMs } from './scenarios.js';
import { SteppedCluster } from './stepped-cluster.js';

/**
 * @import { Load } from './scenarios.js'
 * @typedef {import('./callgrind.js').Profile & { allocatedBytes: number, requests: number, isWarm: boolean }} Cost
 * @typedef {Record<string, Cost>} Costs
 * @typedef {{ build: string, dir: string }} Place
 */

/** @type {Record<string, (place: Place) => Promise<Costs>>} */
export const runs = {
  start: coldCosts,
  leader: (place) =>
    warmCosts(place, 'leader', {
      'a put alone, on the leader': loads.put,
      'a put in a batch, on the leader': loads.batch,
      'a Kubernetes update and its event': loads.kubernetes,
      'a linearizable get': loads.get,
      'a page of 500 keys': loads.page,
      'a lease renewal': loads.renewal,
    }),
  follower: (place) =>
    warmCosts(place, 'follower', {
      'a put alone, on a follower': loads.put,
      'a put in a batch, on a follower': loads.batch,
    }),
  list: (place) => warmCosts(place, 'single', { 'a put, and a page at an older revision': loads.pinnedPage }),
  watchers: (place) => warmCosts(place, 'single', { 'a put that reaches 100 watchers': loads.fanOut }),
  compaction: (place) => warmCosts(place, 'single', { 'a compaction that keeps 2,000 pods': loads.compaction }),
  overwrites: (place) =>
    warmCosts(place, 'single', { 'an overwrite, compressed and compacted': loads.overwrites }, 30_000),
};

/**
 * The figure that builds are compared by. A warm member still compiles a function or collects garbage now and
 * then, and any change moves those moments into another scenario, so they are left out. The allocated bytes stand for
 * the collector's work.
 *
 * @param {Cost} cost
 */
export const instructionsOf = ({ instructions, compiling, collecting, isWarm, requests }) =>
  (instructions - (isWarm ? compiling + collecting : 0)) / requests;

/** @type {(build: string, run: string) => Promise<Costs>} */
export async function measure(build, run) {
  // Syncs are counted, not timed, so a real disk would only make the run longer.
  const dir = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'quorate-cost-'));
  try {
    return (await runs[run]?.({ build, dir })) ?? {};
  } finally {
    rmSync(dir, { recursive: true });
  }
}

/** Builds a commit with its bundles, as a release would, and returns its folder. Undefined if there is no such commit. */
export function buildOf(/** @type {string} */ revision) {
  const { status, stdout } = spawnSync('git', ['rev-parse', '--short=8', '--verify', `${revision}^{commit}`], {
    cwd: root,
    encoding: 'utf8',
  });
  if (status !== 0) return undefined;
  const cwd = releaseFolder(stdout.trim());
  execFileSync(process.execPath, ['tools/bundle.js'], { cwd });
  execFileSync(shippedNode()[0], ['tools/release/compile.js', join(cwd, 'dist', 'bundle')], { cwd });
  return cwd;
}

/** Returns a function that gives the cost since its last call. */
function meterOf(/** @type {SteppedCluster} */ { measured }, /** @type {string} */ dir) {
  let [marks, lastBytes] = [0, 0];
  return () => {
    const allocatedBytes = measured.step(-1) - lastBytes;
    lastBytes += allocatedBytes;
    // Every second file holds only the cost of adding up those bytes.
    return {
      ...readProfile(join(dir, `counts.${2 * marks++ + 1}`), join(dir, `perf-${measured.process.pid}.map`)),
      allocatedBytes,
    };
  };
}

/**
 * @template T
 * @param {ConstructorParameters<typeof SteppedCluster>[0]} options
 * @param {(cluster: SteppedCluster) => Promise<T>} use
 */
async function withCluster(options, use) {
  const cluster = new SteppedCluster(options);
  try {
    await cluster.connect();
    await cluster.pass(500);
    return await use(cluster);
  } finally {
    await cluster.close();
  }
}

/** Returns a function that runs the next turns of a load. */
async function begin(/** @type {SteppedCluster} */ cluster, /** @type {Load} */ load) {
  const send = await cluster.until(load.prepare(cluster), 0);
  let turn = 0;
  return async (/** @type {number} */ turns) => {
    for (let i = 0; i < turns; i++) await cluster.until(send(turn++), turnMs);
  };
}

/** @type {(place: Place) => Promise<Costs>} */
async function coldCosts(place) {
  await withCluster({ ...place, role: 'single' }, (cluster) => cluster.pass(2000));
  // Naming the compiled JavaScript takes a flag, with which V8 would reject the bundles' cached code.
  return withCluster({ ...place, role: 'single', wrap: (node) => [...callgrind(true), ...node] }, async (cluster) => {
    const read = meterOf(cluster, place.dir);
    const restart = { ...read(), requests: 1, isWarm: false };
    const senders = [];
    for (const load of [loads.put, loads.kubernetes, loads.get, loads.renewal])
      senders.push(await begin(cluster, load));
    for (let i = 0; i < 500; i++) for (const send of senders) await send(1);
    await cluster.pass(1000);
    return { 'a restart': restart, 'one of the first 2,000 requests': { ...read(), requests: 2000, isWarm: false } };
  });
}

/**
 * @param {Place} place
 * @param {'single' | 'leader' | 'follower'} role
 * @param {Record<string, Load>} scenarios
 * @param {number} restMs The time that background work gets after each scenario, and that counts towards it.
 */
function warmCosts(place, role, scenarios, restMs = 1000) {
  const wrap = (/** @type {string[]} */ node) => [
    ...callgrind(false),
    ...node,
    '--perf-basic-prof',
    '--perf-basic-prof-path=.',
  ];
  return withCluster({ ...place, role, wrap }, async (cluster) => {
    const begun = [];
    for (const [name, load] of Object.entries(scenarios))
      begun.push({ name, ...load, send: await begin(cluster, load) });
    // The loads alternate, so that none of them discards the code that another has had optimized.
    for (let i = 0; i < 20; i++) for (const { send, warmUp } of begun) await send(warmUp / 20);
    await cluster.pass(restMs);
    startCounting(place.dir);
    const read = meterOf(cluster, place.dir);
    read();
    /** @type {Costs} */
    const costs = {};
    for (const { name, send, turns, requests } of begun) {
      await send(turns);
      await cluster.pass(restMs);
      costs[name] = { ...read(), requests: turns * requests, isWarm: true };
    }
    const backlogBytes = await cluster.metric('quorate_db_backlog_bytes');
    // The metric includes the value file that is still being filled.
    if (backlogBytes >= 64 << 20) throw new Error(`${backlogBytes} bytes of background work were left uncounted`);
    return costs;
  });
}
