// @ts-check
/** Measures a large database of Kubernetes objects. It needs root and Linux. See docs/reference/size.md. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Cluster } from '../../tests/harness/cluster.js';
import { ControlGroup } from '../../tests/harness/control-group.js';
import { Member } from '../../tests/harness/member.js';
import { outputOf } from '../../tests/harness/processes.js';
import { commandOf, goProgram } from '../../tests/harness/programs.js';
import { cpuSeconds } from '../../tests/harness/resource-usage.js';
import { evict, recordedObjects } from './objects.js';

/** @import { Scope } from '../../tests/harness/scope.js' */

const { values: options, positionals: programs } = parseArgs({
  allowPositionals: true,
  options: {
    keys: { type: 'string', default: '200000' },
    revisions: { type: 'string', default: '10' },
    batch: { type: 'string', default: '1' },
    'random-bytes': { type: 'string', default: '0' },
    'memory-mib': { type: 'string' },
    steps: { type: 'string', default: 'start,list,snapshot,join,compact' },
  },
});
const keys = Number(options.keys);
const puts = keys * Number(options.revisions);
const recorded = await recordedObjects();
const patience = { timeoutMs: 3_600_000 };
/** So that a new member needs a snapshot, also after few large transactions. */
const flags = [`--quota-backend-bytes=${2 ** 38}`, '--snapshot-count=10000'];

/** @type {(member: Member, work: string, ...flags: string[]) => Promise<Record<string, number>>} */
async function client({ endpoint }, work, ...more) {
  const shared = [`-recorded=${recorded}`, `-keys=${keys}`, `-random-bytes=${options['random-bytes']}`];
  return JSON.parse(await outputOf(commandOf('objects', ...shared, ...more, work, endpoint), patience));
}

/** @type {(member: Member, ...words: string[]) => Promise<string>} */
const ctl = ({ url }, ...words) =>
  outputOf(commandOf('etcdctl', `--endpoints=${url}`, '--command-timeout=1h', ...words), patience);
/** @type {(path: string) => number} Files may vanish while they are counted. */
const gigabytesIn = (path) =>
  Number.parseInt(String(execFileSync('sh', ['-c', 'du -sB1 "$0" 2>/dev/null; :', path])), 10) / 1e9;
/** @type {(member: Member) => number} */
const peakMiB = ({ process }) =>
  Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${process?.pid}/status`, 'utf8'))?.[1]) / 1024;

/** @param {() => Promise<unknown>} work */
async function secondsFor(work) {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1000;
}

/** @param {Member} member */
async function untilServes({ url, process }) {
  const read = { method: 'POST', body: JSON.stringify({ key: btoa('none'), serializable: true }) };
  while (!(await fetch(`${url}/v3/kv/range`, read).catch(() => undefined))?.ok) {
    if (!process?.isRunning) throw new Error(process?.tail);
    await sleep(20);
  }
}

/** @param {Member} member */
async function untilIdle({ process }) {
  // Background work gets all the time only after a second without writes.
  await sleep(2000);
  for (let before = -1; cpuSeconds(`${process?.pid}`) - before > 0.1; await sleep(1000))
    before = cpuSeconds(`${process?.pid}`);
}

/** @type {(member: Member, ...more: string[]) => Promise<void>} */
async function restartWith(member, ...more) {
  await member.stop();
  member.flags = [...flags, ...more];
  await untilServes(member.start());
}

/** @type {Record<string, (member: Member, scope: Scope) => Promise<object>>} */
const steps = {
  /** Between rounds, it waits if the files that are not compressed yet threaten to fill the disk. */
  async fill(member) {
    const sums = { seconds: 0, gigabytes: 0, peakDiskGB: 0, waitedSeconds: 0 };
    for (let first = 0; first < puts; first += 250_000) {
      const { bavail, bsize } = statfsSync(tmpdir());
      if (bavail * bsize < 8e9) throw new Error('less than 8 GB of the disk are free');
      const { seconds = 0, bytes = 0 } = await client(
        member,
        'fill',
        `-first=${first}`,
        `-puts=${Math.min(250_000, puts - first)}`,
        `-batch=${options.batch}`,
      );
      sums.seconds += seconds;
      sums.gigabytes += bytes / 1e9;
      sums.peakDiskGB = Math.max(sums.peakDiskGB, gigabytesIn(member.dataDir));
      if (gigabytesIn(member.dataDir) > 14) sums.waitedSeconds += await secondsFor(() => untilIdle(member));
    }
    return sums;
  },
  /** Right after the last write, and without the member's files in the page cache. */
  async start(member) {
    await member.stop('SIGKILL');
    evict(member.dataDir);
    const seconds = await secondsFor(() => untilServes(member.start()));
    return { seconds, idleAfterSeconds: await secondsFor(() => untilIdle(member)) };
  },
  list: async (member) => ({ cold: await client(member, 'list'), again: await client(member, 'list') }),
  async snapshot(member) {
    const path = `${member.dataDir}.db`;
    const seconds = await secondsFor(() => ctl(member, 'snapshot', 'save', path));
    rmSync(path);
    return { seconds };
  },
  async join(member, scope) {
    const learner = await Member.create(scope, { program: member.program, name: 'learner', flags });
    const added = await ctl(member, 'member', 'add', learner.name, '--learner', `--peer-urls=${learner.peerUrl}`);
    const [seconds, probe] = await Promise.all([
      secondsFor(() => untilServes(new Cluster([member]).join(learner))),
      client(member, 'probe', `-first=${puts}`, '-duration=4s'),
    ]);
    await ctl(member, 'member', 'remove', /Member +(\w+)/.exec(added)?.[1] ?? '');
    await learner.stop('SIGKILL');
    rmSync(learner.dataDir, { recursive: true });
    return { seconds, ...probe };
  },
  async compact(member) {
    const rate = async () => 40_000 / ((await client(member, 'fill', `-first=${puts}`, '-puts=40000')).seconds ?? 0);
    await rate();
    const putsPerSecondBefore = await rate();
    const { revision } = await member.connect().maintenance.status();
    const compacting = secondsFor(async () => {
      await ctl(member, 'compact', `${revision}`);
      while (!(await member.metric('etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count')))
        await sleep(500);
    });
    const putsPerSecond = await rate();
    const probe = await client(member, 'probe', `-first=${puts}`, '-duration=5s');
    const seconds = await compacting;
    await ctl(member, 'defrag');
    return { seconds, putsPerSecondBefore, putsPerSecond, ...probe };
  },
  async backup(member) {
    const [location, restored] = [`${member.dataDir}.backup`, `${member.dataDir}.restored`];
    mkdirSync(location);
    await restartWith(member, `--backup-to=${location}`, '--backup-verify-interval=0');
    const seconds = await secondsFor(async () => {
      while (member.process?.isRunning && member.process.logLines('saved a full snapshot').length === 0)
        await sleep(200);
    });
    const saved = { seconds, backupGB: gigabytesIn(location), backupPeakMiB: peakMiB(member) };
    await restartWith(member);
    const peakFile = `${restored}.peak`;
    const restore = commandOf('quorateutl', 'backup', 'restore', location, '--data-dir', restored);
    const restoreSeconds = await secondsFor(() => outputOf(['time', '-f%M', `-o${peakFile}`, ...restore], patience));
    const figures = { ...saved, restoreSeconds, restorePeakMiB: Number(readFileSync(peakFile, 'utf8')) / 1024 };
    for (const path of [location, restored]) rmSync(path, { recursive: true });
    return figures;
  },
};

goProgram('etcdctl');

for (const program of programs.length > 0 ? programs : ['quorate', 'etcd']) {
  test(program, async (t) => {
    const member = await Member.create(t, { program, flags });
    if (options['memory-mib'])
      new ControlGroup(t, 'memory', member).limitMemory(Number(options['memory-mib']) * 2 ** 20);
    await member.start().ready();
    for (const name of ['fill', ...options.steps.split(',')]) {
      if (program === 'etcd' && name === 'backup') continue;
      const step = steps[name];
      if (step === undefined) throw new Error(`the steps are ${Object.keys(steps).join(', ')}`);
      const figures = { ...(await step(member, t)), diskGB: gigabytesIn(member.dataDir), peakMiB: peakMiB(member) };
      console.log(
        program,
        name,
        JSON.stringify(figures, (_, value) => (typeof value === 'number' ? Number(value.toPrecision(3)) : value)),
      );
    }
  });
}
