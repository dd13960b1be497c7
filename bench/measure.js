/**
 * Measures the targets: with a fresh server for each measurement, alternating between the two kinds, and with medians
 * over all rounds.
 */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startCluster } from './cluster.js';
import { generate } from './generators.js';
import { freePort, startServer } from './servers.js';

/** Figures that every target shows. Others are shown only where a target has a goal for them. */
const always = ['rate', 'p99Ms', 'serverCpuMicrosPerOperation'];

/**
 * Measures all targets in every round, so that a machine that becomes busier affects both kinds and all targets alike.
 *
 * `server` holds additional `startServer` options. The first round always runs in full. No measurement of a later
 * round starts after `deadlineMs`, a time of `Date.now`.
 */
export async function measureAll(targets, { rounds, deadlineMs, told, server = {}, ...timing }) {
  const results = new Map(targets.map((target) => [target, []]));
  for (let round = 0; round < rounds; round++) {
    for (const target of targets) {
      if (round > 0 && (target.once || Date.now() > deadlineMs)) continue;
      const began = Date.now();
      results.get(target).push(await measure(target, round, { server, ...timing }));
      told(target, round, (Date.now() - began) / 1000);
    }
  }
  return targets.flatMap((target) => rowsOf(target, results.get(target)));
}

/** Measures a target once on each kind of server. Returns { etcd: { go: figures, own: figures }, quorate: ... }. */
async function measure(target, round, { server, ...timing }) {
  const figures = {};
  for (const kind of turned(['etcd', 'quorate'], round)) {
    try {
      const work = (servers) => loadInTurn(servers, target, round, timing);
      const { members } = target;
      figures[kind] = await (members === undefined
        ? withServer(kind, work, server)
        : withCluster(kind, work, members, server));
    } catch (error) {
      figures[kind] = { failure: error.message };
    }
  }
  return figures;
}

/** Runs every generator that has a goal on the same server. The second one therefore finds the data of the first. */
async function loadInTurn(servers, { load, to, fill, wishes }, round, { seconds, warmup, shrink }) {
  const server = to === 'leader' ? await leaderOf(servers) : servers;
  if (fill !== undefined) {
    await generate('own', server, {
      work: 'fill',
      clients: 200,
      connections: 20,
      total: fill / shrink,
      keys: fill / shrink,
    });
  }
  const figures = {};
  for (const generator of turned(Object.keys(wishes), round)) {
    const scaled = load.total === undefined ? load : { ...load, total: load.total / shrink };
    const keys = fill === undefined ? {} : { keys: fill / shrink };
    figures[generator] = await generate(generator, server, { ...scaled, ...keys, seconds, warmup });
  }
  return figures;
}

/** Sends load to the leader only, but counts the CPU time of all members. */
async function leaderOf(cluster) {
  const { endpoint } = await cluster.leader();
  return { endpoint, pid: cluster.pid };
}

export function withServer(kind, work, options = {}) {
  return whileUp(work, async (dir) => {
    const ports = { port: await freePort(), peerPort: await freePort() };
    return startServer(kind, { dir: join(dir, 'data'), ...ports, ...options });
  });
}

export function withCluster(kind, work, count, options = {}) {
  return whileUp(work, (dir) => startCluster(kind, { dir, count, ...options }));
}

async function whileUp(work, start) {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-bench-'));
  try {
    const servers = await start(dir);
    try {
      return await work(servers);
    } finally {
      await servers.stop();
    }
  } finally {
    rmSync(dir, { recursive: true, force: true });
    // Flush the disk, so that writes left over from one server do not slow down the next.
    spawnSync('sync');
  }
}

/** Alternates the order from round to round. */
function turned(names, round) {
  return round % 2 === 0 ? names : names.toReversed();
}

/** One row for each figure, with the medians, their ratio, and whether the goal is met. */
function rowsOf({ name, wishes }, results) {
  const failure = results.flatMap(({ etcd, quorate }) => [etcd.failure, quorate.failure]).find(Boolean);
  const rows = [];
  for (const [generator, wished] of Object.entries(wishes)) {
    for (const figure of new Set([...always, ...Object.keys(wished)])) {
      const of = (kind) => median(results.map((result) => result[kind][generator]?.[figure]));
      const [etcd, quorate] = [of('etcd'), of('quorate')];
      rows.push(
        rowOf({ work: name, generator, figure, etcd, quorate, wish: wished[figure], ...(failure && { failure }) }),
      );
    }
  }
  return rows;
}

/** A goal is missed if a figure that it compares is missing. */
export function rowOf(row) {
  const { etcd, quorate, wish } = row;
  const ratio = quorate / etcd;
  const shown = { ...row, ratio: Number.isNaN(ratio) ? undefined : ratio };
  return wish === undefined ? shown : { ...shown, met: holds(wish, ratio, quorate) };
}

/** `atLeast` and `atMost` limit the ratio. `below` and `above` limit our own figure, whatever Go etcd's is. */
function holds({ atLeast, atMost, below, above }, ratio, own) {
  return (
    (atLeast === undefined || ratio >= atLeast) &&
    (atMost === undefined || ratio <= atMost) &&
    (below === undefined || own < below) &&
    (above === undefined || own >= above)
  );
}

export function median(values) {
  const sorted = values.filter((value) => value !== undefined).sort((a, b) => a - b);
  const middle = sorted.length / 2;
  if (sorted.length === 0 || !Number.isInteger(middle)) return sorted[Math.floor(middle)];
  return (sorted[middle - 1] + sorted[middle]) / 2;
}
