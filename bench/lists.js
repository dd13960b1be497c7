// @ts-check
/**
 * `node bench/lists.js [PROGRAM...]`: what Kubernetes' lists and compactions cost a server with 100,000 pods. By default,
 * it compares etcd, the last release and this build. It needs Linux, and root the first time.
 *
 * A CPU time covers all threads, until the server is idle again.
 */
import { equal, ok } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../dist/base/random.js';
import { startApiServer } from '../tests/harness/kubernetes/lone-api-server.js';
import { startMember } from '../tests/harness/member.js';
import { outputOf } from '../tests/harness/processes.js';
import { commandOf } from '../tests/harness/programs.js';
import { lastRelease } from '../tests/harness/releases.js';
import { cpuSeconds } from '../tests/harness/resource-usage.js';
import { processScope, tempDir } from '../tests/harness/scope.js';
import { buildOf } from './cost/measure.js';
import { evict, recordedObjects } from './objects/objects.js';
import { numberIn } from './report/processes.js';

/**
 * @import { Member } from '../tests/harness/member.js'
 * @typedef {ReturnType<Member['connect']>} Client
 */

const pods = 100_000;
const prefix = '/registry/pods/';
/** Between two compactions, a tenth of the pods change, and 1,000 nodes renew their leases every ten seconds. */
const churned = { pods: 10_000, nodes: 1000, renewalsPerPod: 3 };
/** Background work, such as compression, runs during this pause, and is not counted later. */
const pauseMs = 7000;

/** @type {(etcd: Client) => Promise<number>} */
const write = async (etcd) => (await etcd.put('/other', '')).revision;

/** @type {(etcd: Client, keys: string[]) => Promise<void>} Lists at one revision, with a write before each page. */
async function list(etcd, keys) {
  const revision = await write(etcd);
  for (let at = 0; at < keys.length; at += 500) {
    await write(etcd);
    const range = { from: at === 0 ? prefix : `${keys[at - 1]}\0`, to: `${keys.at(-1)}\0` };
    const { pairs, count } = await etcd.list(range, { revision, limit: 500 });
    equal(pairs.length, 500);
    equal(count, keys.length - at);
  }
}

/** @type {(etcd: Client, keys: string[], random: Random) => Promise<number>} Returns the last revision. */
async function churn(etcd, keys, random) {
  let next = 0;
  const change = async () => {
    for (let n = next++; n < churned.pods; n = next++) {
      const key = String(keys[random.below(keys.length)]);
      const pod = await etcd.get(key);
      // Another caller is replacing it.
      if (pod === undefined) continue;
      if (n % 10 === 0) await etcd.delete(key);
      await etcd.put(key, pod.valueBytes);
      for (let i = 0; i < churned.renewalsPerPod; i++)
        await etcd.put(`/registry/leases/node-${(n + i) % churned.nodes}`, pod.valueBytes.subarray(0, 500));
    }
  };
  await Promise.all(Array.from({ length: 200 }, change));
  return write(etcd);
}

/** Waits until a process is idle, and returns its CPU time in seconds. */
async function idleCpuOf(/** @type {string} */ pid) {
  for (;;) {
    const before = cpuSeconds(pid);
    await sleep(1000);
    if (cpuSeconds(pid) - before < 0.035) return before;
  }
}

/** @type {(pid: string, work: () => Promise<unknown>) => Promise<{ waits: number, megabytes: number, seconds: number }>} */
async function mainThreadDuring(pid, work) {
  const read = (/** @type {string} */ name) => readFileSync(`/proc/${pid}/task/${pid}/${name}`, 'utf8');
  const waits = () => numberIn(read('status'), /^voluntary_ctxt_switches:\s+(\d+)/m);
  const bytes = () => numberIn(read('io'), /^read_bytes: (\d+)/m);
  const before = { waits: waits(), bytes: bytes(), ms: performance.now() };
  await work();
  return {
    waits: waits() - before.waits,
    megabytes: (bytes() - before.bytes) / 1e6,
    seconds: (performance.now() - before.ms) / 1000,
  };
}

/** @type {(member: Member, podBytes: number) => Promise<number>} Starts a kube-apiserver, and stops it once it is ready. */
async function secondsUntilReady(member, podBytes) {
  const sentBytes = async () => Number(await member.metric('etcd_network_client_grpc_sent_bytes_total'));
  /** @type {(() => unknown)[]} */
  const releases = [];
  const [sentBefore, beganMs] = [await sentBytes(), performance.now()];
  await startApiServer({ after: (release) => releases.push(release) }, { etcdUrl: member.url, encrypted: ['secrets'] });
  const seconds = (performance.now() - beganMs) / 1000;
  for (const release of releases) await release();
  ok((await sentBytes()) - sentBefore >= podBytes, 'kube-apiserver has not read all pods');
  return seconds;
}

/** @type {(program: string, recorded: string) => Promise<void>} */
async function measure(program, recorded) {
  const member = await startMember(processScope, { program });
  const [etcd, pid] = [member.connect(), `${member.process?.pid}`];
  const fill = [`-recorded=${recorded}`, `-keys=${pods}`, `-puts=${pods}`, 'fill', member.endpoint];
  const { bytes } = JSON.parse(await outputOf(commandOf('objects', ...fill), { timeoutMs: 600_000 }));
  console.log(`${program}, with ${pods} pods of ${Math.round(bytes / pods)} bytes`);
  const keys = (await etcd.list({ prefix }, { keysOnly: true })).pairs.map(({ key }) => key);
  /** @type {(figure: string | number, label: string) => void} */
  const print = (figure, label) => console.log(`${String(figure).padStart(10)}  ${label}`);
  /** @type {(label: string, times: number, work: () => Promise<unknown>) => Promise<void>} */
  const printCpu = async (label, times, work) => {
    const before = await idleCpuOf(pid);
    for (let time = 0; time < times; time++) await work();
    print(`${(((await idleCpuOf(pid)) - before) / times).toFixed(2)} s`, `CPU for ${label}`);
  };
  const compact = (/** @type {number} */ revision) => etcd.compact(revision, { physical: true });

  await sleep(pauseMs);
  await printCpu('the first compaction', 1, async () => compact(await write(etcd)));
  await printCpu('a compaction with little to drop', 2, async () => compact(await write(etcd)));
  await printCpu('a list of a tenth of the pods', 5, () => list(etcd, keys.slice(0, pods / 10)));
  let warm = { waits: 0, seconds: 0 };
  await printCpu('a list in pages of 500, beside a writer', 1, async () => {
    warm = await mainThreadDuring(pid, () => list(etcd, keys));
  });
  // etcd has no main thread, and its mapped pages cannot be evicted.
  if (program.startsWith('quorate')) {
    evict(member.dataDir);
    const cold = await mainThreadDuring(pid, () => list(etcd, keys));
    // The kernel counts waits for the client and the log too, and a warm list has only those.
    print(
      cold.waits - warm.waits,
      `waits of the main thread for the disk in a cold list (${cold.waits}, less ${warm.waits} when warm)`,
    );
    print(`${cold.megabytes.toFixed(0)} MB`, 'that the main thread read from the disk');
    print(`${cold.seconds.toFixed(2)} s`, `elapsed, against ${warm.seconds.toFixed(2)} s when warm`);
  }
  await printCpu('that start', 1, async () =>
    print(`${(await secondsUntilReady(member, bytes)).toFixed(0)} s`, 'until a starting kube-apiserver is ready'),
  );
  // Kubernetes compacts up to the revision that it saw at its previous compaction.
  const random = new Random(1);
  const revision = await churn(etcd, keys, random);
  await churn(etcd, keys, random);
  await sleep(pauseMs);
  await printCpu('a compaction after churn', 1, () => compact(revision));
  await etcd.close();
  await member.stop('SIGKILL');
}

const release = lastRelease.commit;
const programs = process.argv.length > 2 ? process.argv.slice(2) : ['etcd', `quorate-${release}`, 'quorate'];
for (const program of programs) if (program.startsWith('quorate-')) buildOf(program.slice('quorate-'.length));
/** @type {{ key: string }[]} */
const objects = JSON.parse(readFileSync(await recordedObjects(), 'utf8'));
const recorded = join(tempDir(processScope), 'pods.json');
writeFileSync(recorded, JSON.stringify(objects.filter(({ key }) => key.startsWith(prefix))));
for (const program of programs) await measure(program, recorded);
process.exit(0);
