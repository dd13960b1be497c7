// Proves: real members repair themselves, at the start and while they serve, also among Go members, and the history of
// their clients stays correct. What cannot be repaired is left as it is, and the member says why.
import { deepEqual, equal, match, notEqual, ok, rejects } from 'node:assert/strict';
import { closeSync, cpSync, existsSync, openSync, readdirSync, readFileSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCluster } from '../harness/cluster.js';
import { Workload } from '../harness/history/workload.js';
import { run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { tempDir } from '../harness/scope.js';
import { call, hashesOf } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const flags = ['--snapshot-count=50', '--heartbeat-interval=50', '--election-timeout=500'];
const rate = 500;
const folders = { values: ['snap', 'values'], log: ['wal'] };

/** Overwrites some bytes near the beginning of the oldest value file, or of the newest segment of the log. */
function damage({ dataDir }, what) {
  const folder = join(dataDir, 'member', ...folders[what]);
  const names = readdirSync(folder).filter((name) => /\.(values|wal)$/.test(name));
  const path = join(folder, names.sort().at(what === 'log' ? -1 : 0));
  const file = openSync(path, 'r+');
  // The first block of values may be shorter than 60 bytes, because it is compressed.
  writeSync(file, 'damage', what === 'log' ? 60 : 24);
  closeSync(file);
  return path;
}

const logOf = (member) => readFileSync(member.logFile, 'utf8');
const repairsOf = (member) => logOf(member).split('"repaired this member"').length - 1;
const repairOf = (port) =>
  fetch(`http://127.0.0.1:${port}/quorate/repair`).then(
    async (answer) => (answer.ok ? (await answer.json()).repair : undefined),
    () => undefined,
  );
const waits = (member, detail) =>
  waitFor(`${member.name} to say ${detail}`, async () => detail.test((await repairOf(member.port))?.detail));

async function repairedAfterStart(cluster, member, what) {
  const before = repairsOf(member);
  await member.stop('SIGKILL');
  damage(member, what);
  await cluster.start(member).ready();
  equal(repairsOf(member), before + 1);
  return repairOf(member.peerPort);
}

async function filled(t, options) {
  const cluster = await startCluster(t, { flags, ...options });
  const client = cluster.members[0].connect();
  for (let i = 0; i < 120; i++) await client.put(`key/${i}`, 'x'.repeat(100));
  for (const member of cluster.members) await member.connect().get('none');
  return cluster;
}

async function valueAt(member, key) {
  const { kvs } = await call(member.url, 'range', { key: btoa(key) });
  return atob(kvs[0].value);
}

test('a follower repairs its values and its log under load, without an election', async (t) => {
  const cluster = await startCluster(t, { flags: ['--snapshot-count=50', '--election-timeout=4000'] });
  const workload = await Workload.open(t, cluster, { rate });
  const leader = await cluster.leader();
  const victim = cluster.members.find((member) => member !== leader);
  const { problems } = await workload.round(async () => {
    equal((await repairedAfterStart(cluster, victim, 'values')).cause, 'values');
    ok(!logOf(victim).includes('without voting'));
    const { cause, setAside } = await repairedAfterStart(cluster, victim, 'log');
    equal(cause, 'log');
    equal(await victim.metric('quorate_repairs_total'), 1);
    // The files are kept as a data directory.
    const rescue = ['snapshot', 'save', join(tempDir(t), 'db'), `--data-dir=${setAside}`, '--despite-damage'];
    const saved = await run(commandOf('quorateutl', ...rescue));
    equal(saved.code, 0, saved.stderr);
  });
  deepEqual(problems, []);
  match(logOf(leader), /has lost the entries after/);
  await victim.stop();
  const verified = await run(commandOf('quorateutl', 'verify', `--data-dir=${victim.dataDir}`));
  equal(verified.code, 0, verified.stdout + verified.stderr);
});

test('a leader that reads damaged values repairs itself in the same process', async (t) => {
  const cluster = await filled(t);
  const leader = await cluster.leader();
  await waitFor('the values to be written', () => logOf(leader).includes('saved snapshot to disk'));
  const { pid } = leader.process;
  const path = damage(leader, 'values');
  await rejects(call(leader.url, 'range', { key: btoa('key/0'), serializable: true }), /server stopped/);
  equal((await fetch(`${leader.url}/livez`)).status, 200);
  await waitFor('the repair', () => repairsOf(leader) === 1);
  await leader.ready();
  equal(await valueAt(leader, 'key/0'), 'x'.repeat(100));
  equal((await repairOf(leader.peerPort)).path, path);
  ok(leader.process.isRunning && leader.process.pid === pid);
});

test('a member repairs its log and its values from a Go leader', async (t) => {
  const goFlags = [...flags, '--snapshot-catchup-entries=500'];
  const cluster = await startCluster(t, { programs: ['quorate', 'etcd', 'etcd'], flags: goFlags });
  const workload = await Workload.open(t, cluster, { rate });
  const [victim] = cluster.members;
  await victim.stop();
  await cluster.leader();
  await cluster.start(victim).ready();
  const { problems } = await workload.round(async () => {
    for (const what of ['log', 'values']) {
      await waitFor('a snapshot', async () =>
        readdirSync(join(victim.dataDir, 'member', 'snap'))
          .join()
          .includes('.snap'),
      );
      await workload.writes(300);
      await repairedAfterStart(cluster, victim, what);
    }
  });
  // This is how a Go leader refuses writes while it hands over.
  const unexpected = problems.filter((problem) => !problem.endsWith('raft proposal dropped'));
  deepEqual(unexpected, []);
  match(logOf(victim), /asking the leader to hand over/);
});

test('a member whose directory has lost its last writes notices that, and repairs itself', async (t) => {
  const cluster = await filled(t);
  const leader = await cluster.leader();
  const victim = cluster.members.find((member) => member !== leader);
  const copy = tempDir(t);
  await victim.stop();
  cpSync(victim.dataDir, copy, { recursive: true });
  await cluster.start(victim).ready();
  await victim.connect().put('late', 'write');
  await victim.stop();
  rmSync(victim.dataDir, { recursive: true });
  cpSync(copy, victim.dataDir, { recursive: true });
  await cluster.start(victim).ready();
  equal(await valueAt(victim, 'late'), 'write');
});

for (const what of ['values', 'log']) {
  test(`no write is lost when the only running member that has it has damaged ${what}`, async (t) => {
    const cluster = await filled(t);
    const leader = await cluster.leader();
    const [survivor, behind] = cluster.members.filter((member) => member !== leader);
    await waitFor('a snapshot', () => logOf(survivor).includes('saved snapshot to disk'));
    await behind.stop();
    await survivor.connect().put('only', 'here');
    await leader.stop('SIGKILL');
    await survivor.stop('SIGKILL');
    const path = damage(survivor, what);
    const damaged = readFileSync(path);
    for (const member of [behind, survivor]) cluster.start(member);
    if (what === 'log') {
      await waits(survivor, /has heard from 1/);
      ok(damaged.equals(readFileSync(path)));
      for (const port of [survivor.port, survivor.metricsPort]) {
        const statusOf = async (page) => (await fetch(`http://127.0.0.1:${port}${page}`)).status;
        deepEqual([await statusOf('/livez'), await statusOf('/readyz')], [200, 503]);
      }
      equal(await survivor.metric('quorate_repair_in_progress'), 1);
      const client = survivor.connect({ requestTimeoutMs: 1000, dialTimeoutMs: 1000 });
      const refusal = await client.put('never', 'written').catch((cause) => cause);
      ok(refusal instanceof Error && refusal.outcomeUnknown !== true, String(refusal));
      cluster.start(leader);
    }
    for (const member of [survivor, behind]) await member.ready();
    equal(await valueAt(behind, 'only'), 'here');
  });
}

test('a member that is killed during its repair still abstains, and no tool takes its directory for complete', async (t) => {
  const cluster = await filled(t);
  const [victim, ...others] = cluster.members;
  await victim.stop();
  damage(victim, 'log');
  // The others answer, but elect nobody for a long time.
  for (const other of others) await other.stop('SIGKILL');
  for (const other of others) {
    other.flags = ['--election-timeout=50000', '--initial-election-tick-advance=false'];
    cluster.start(other);
  }
  cluster.start(victim);
  await waits(victim, /without voting/);
  await victim.stop('SIGKILL');
  for (const other of others) await other.stop('SIGKILL');

  const saved = await run(
    commandOf('quorateutl', 'snapshot', 'save', join(tempDir(t), 'db'), `--data-dir=${victim.dataDir}`),
  );
  match(saved.stderr, /in the middle of a repair/);
  for (const [program, flag] of [
    ['quorate', '--force-new-cluster'],
    ['etcd', '--log-level=error'],
  ]) {
    Object.assign(victim, { program, flags: [flag] });
    notEqual(await cluster.start(victim).process.exited, 0);
  }

  Object.assign(victim, { program: 'quorate', flags: [...flags, '--auto-repair=false'] });
  for (const other of others) other.flags = flags;
  for (const member of [victim, others[0]]) cluster.start(member);
  await waitFor('a refused vote', () => /rejected Msg(Pre)?Vote/.test(logOf(victim).split('without voting').at(-1)));
  cluster.start(others[1]);
  await victim.ready();
  equal(await valueAt(victim, 'key/119'), 'x'.repeat(100));
  ok(!existsSync(join(victim.dataDir, 'member', 'repair')));
});

test('damaged logs on a majority wait for a person, and any damage is refused with --auto-repair=false', async (t) => {
  const cluster = await filled(t);
  const [intact, ...victims] = cluster.members;
  for (const member of cluster.members) await member.stop();
  const logsOf = () => victims.map(({ dataDir }) => hashesOf(join(dataDir, 'member', 'wal')));
  for (const victim of victims) damage(victim, 'log');
  const before = logsOf();
  for (const member of cluster.members) cluster.start(member);
  for (const victim of victims) {
    await waits(victim, /no leader can be elected without 2 of 3/);
    match(logOf(victim), /repairing this member.*\.wal/);
  }
  await victims[0].stop();
  victims[0].flags = ['--auto-repair=false'];
  equal(await cluster.start(victims[0]).process.exited, 1);
  match(victims[0].process.tail, /a file in the data directory is damaged/);
  deepEqual(logsOf(), before);
  ok(intact.process.isRunning);
});
