// Proves: repairs do no harm when several members are hit at once, when a source is wrong, or when histories conflict.
// Most members are embedded, so an exception that no boundary catches fails the test.
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { silentLogger } from '../../dist/base/logger.js';
import { startMember } from '../../dist/index.js';
import { startCluster } from '../harness/cluster.js';
import { freePort } from '../harness/member.js';
import { run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { Reader, stepsOf } from '../harness/reader.js';
import { defer, tempDir } from '../harness/scope.js';
import { call, hashesOf } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';
import { falsify, filesOf, flipByte } from './live-damage.js';
import { blockWith } from './value-blocks.ts';

const values = Array.from({ length: 30 }, (_, i) => `right-${i + 10}-${'x'.repeat(3000)}`);
const everything = { key: btoa('key/'), rangeEnd: btoa('key0') };

class Embedded {
  program = 'quorate';
  said = '';

  constructor(dataDir, options) {
    Object.assign(this, { dataDir, options });
  }

  async start(settings) {
    const note = (message) => {
      this.said += `${message}\n`;
    };
    const log = Object.assign(Object.create(silentLogger), { info: note, warn: note, error: note });
    // Snapshots cut the log, so that no member can simply apply it again.
    const member = { snapshotCount: 5, hashCheckMs: 0, ...settings };
    this.running = await startMember({ dir: this.dataDir, ...this.options, member, log });
  }

  stop() {
    return this.running?.close();
  }

  async read() {
    return (await call(this.running.clientUrl, 'range', everything)).kvs.map(({ value }) => atob(value));
  }

  async hasAll() {
    deepEqual(await waitFor('a read', () => this.read().catch(() => undefined)), values);
  }

  /** With `isLost`, the checksum of the block goes too. */
  damage(number, isLost = false) {
    const { path, file, start, end } = blockWith(this, values[number]);
    if (isLost) fs.writeFileSync(path, file.bytes.fill(0, start, end));
    else flipByte(path, (start + end) >> 1);
  }
}

const all = (members, act) => Promise.all(members.map(act));

/** Stopped members that have all values. */
async function filled(t, count = 3) {
  const urls = await all(Array.from({ length: count }), async () => `http://127.0.0.1:${await freePort()}`);
  const initialCluster = urls.map((url, i) => `m${i}=${url}`).join();
  const members = urls.map(
    (url, i) => new Embedded(tempDir(t), { name: `m${i}`, listenPeerUrls: url, initialCluster }),
  );
  defer(t, () => all(members, (member) => member.stop()));
  await all(members, (member) => member.start());
  for (const [i, value] of values.entries())
    await call(members[0].running.clientUrl, 'put', { key: btoa(`key/${i + 10}`), value: btoa(value) });
  await all(members, (member) => member.hasAll());
  await waitFor('snapshots', () => members.every((member) => filesOf(member, 'snap', '.snap').length > 0));
  await all(members, (member) => member.stop());
  return members;
}

/** Makes reads of value files fail, until the result is called. */
function failReads(t) {
  const { readSync } = fs;
  const use = (read) => {
    fs.readSync = read;
    syncBuiltinESMExports();
  };
  use((file, ...rest) => {
    if (!fs.readlinkSync(`/proc/self/fd/${file}`).endsWith('.values')) return readSync(file, ...rest);
    throw Object.assign(new Error('EIO: i/o error, read'), { code: 'EIO', syscall: 'read' });
  });
  defer(t, () => use(readSync));
  return () => use(readSync);
}

for (const [count, until] of [
  [1, 'halting this member'],
  [3, 'halting this member'],
  [3, 'repairing this member'],
]) {
  test(`${count} members outlast reads that fail within an apply, until each is ${until}`, async (t) => {
    const members = await filled(t, count);
    await all(members, (member) => member.start());
    const recover = failReads(t);
    const put = { key: btoa('key/10'), value: btoa(values[0]), prevKv: true };
    await rejects(call(members[0].running.clientUrl, 'put', put));
    await waitFor(until, async () => {
      const read = { ...everything, serializable: true };
      await all(members, ({ running }) => call(running.clientUrl, 'range', read).catch(() => {}));
      return members.every(({ said }) => said.includes(until));
    });
    recover();
    await all(members, (member) => member.hasAll());
    equal((await call(members[0].running.clientUrl, 'range', { key: put.key })).kvs[0].version, '2');
    for (const { dataDir, said } of members) ok(!fs.existsSync(join(dataDir, 'member/damaged/member')), said);
  });
}

test('members that are all damaged in different places repair each other', async (t) => {
  const members = await filled(t);
  for (const [i, member] of members.entries()) {
    member.damage(3 * i + 1);
    // A block has at most four of these values, and a lost one needs both other members as witnesses.
    member.damage(5 * i + 12, true);
  }
  await all(members, (member) => member.start());
  await all(members, (member) => member.hasAll());
  for (const { said } of members) match(said, /repaired this member/);
});

test('a member that has lost its catalog takes the data that agrees with its value files', async (t) => {
  const members = await filled(t);
  const [right, victim, wrong] = members;
  falsify(wrong, 'right-12', 'wrong-12');
  fs.truncateSync(filesOf(victim, 'snap/values', 'catalog')[0], 100);
  const starts = [wrong.start(), victim.start()];
  await waitFor('the refusal of the wrong data', async () => {
    const answer = await fetch(`${victim.options.listenPeerUrls}/quorate/repair`).catch(() => undefined);
    return /differs from what this one can still read/.test(await answer?.text());
  });
  await Promise.all([...starts, right.start()]);
  await victim.hasAll();
});

test('a member with damage that no request needs serves until the others can do without it', async (t) => {
  const [victim, other, absent] = await filled(t);
  await Promise.all([victim.start({ scrubIntervalMs: 100 }), other.start()]);
  victim.damage(3);
  await waitFor('two scrubs', () => victim.said.split('scrub found').length > 2);
  await call(victim.running.clientUrl, 'put', { key: btoa('still'), value: btoa('serving') });
  doesNotMatch(victim.said, /halting/);
  await absent.start();
  await waitFor('the repair', () => victim.said.includes('repaired this member'));
  await victim.hasAll();
});

/** With the later term, the others lead whatever term a survivor has reached. */
async function raiseTerm(cluster, others) {
  for (let i = 0; i < 3; i++) {
    const leader = await cluster.leader();
    const { memberId } = await others
      .find((other) => other !== leader)
      .connect()
      .maintenance.status();
    await leader.connect().maintenance.moveLeader(memberId);
  }
}

test('a survivor beside members that have bootstrapped again keeps its data, until a person decides', async (t) => {
  const cluster = await startCluster(t, { flags: ['--snapshot-count=5', '--snapshot-catchup-entries=1'] });
  const [survivor, ...others] = cluster.members;
  for (let i = 0; i < 10; i++) await survivor.connect().put(`old/${i}`, 'acknowledged');
  await survivor.stop();
  await all(others, (member) => member.stop('SIGKILL'));
  for (const member of others) {
    fs.rmSync(member.dataDir, { recursive: true });
    member.flags = [...member.flags, '--allow-absent-members'];
  }
  await all(others, (member) => cluster.start(member).ready());
  const etcd = others[0].connect();
  for (let i = 0; i < 50; i++) await etcd.put(`new/${i}`, 'acknowledged');
  await raiseTerm(cluster, others);
  let files;
  for (const _ of ['found', 'recorded']) {
    cluster.start(survivor);
    const [alarm] = await waitFor('CORRUPT', () =>
      etcd.maintenance.alarms().then((found) => found.length > 0 && found),
    );
    equal((await fetch(`${survivor.url}/readyz`)).status, 503);
    const { stdout } = await run(commandOf('quoratectl', 'doctor', `--endpoints=${others[0].url}`));
    match(stdout, /history of \w+ conflicts.*revision\s+11,.*CORRUPT.*revision\s+51/s);
    match(await (await fetch(`${survivor.url}/readyz`)).text(), /an operator must decide/);
    doesNotMatch(stdout, /Replace|Wait for it|one more failure/);
    await survivor.stop();
    files ??= hashesOf(join(survivor.dataDir, 'member', 'wal'));
    deepEqual(hashesOf(join(survivor.dataDir, 'member', 'wal')), files);
    await etcd.maintenance.disarm(alarm);
  }
  const reader = new Reader(t);
  const [saveBoth, disarm] = stepsOf('recovery.md', 'Conflicting histories', 2);
  await reader.paste(saveBoth, { at: survivor, via: others[0] });
  for (const [file, keys] of Object.entries({ 'halted.db': 10, 'others.db': 50 }))
    equal(JSON.parse(await reader.paste(`quorateutl snapshot status ${file} -w json`)).totalKey, keys);
  await all(others, (member) => member.stop());
  survivor.flags = [];
  await reader.paste(stepsOf('recovery.md', 'Quorum lost', 2)[1], { at: survivor });
  await survivor.ready();
  await reader.paste(disarm, { via: survivor });
  await survivor.connect().put('written', '');
  equal((await survivor.connect().list({ prefix: 'old/' })).pairs.length, 10);
});

for (const isForked of [true, false])
  test(`a Go leader's snapshot of ${isForked ? 'another history is refused' : 'the same history is taken'}`, async (t) => {
    const flags = ['--snapshot-count=5', '--snapshot-catchup-entries=1'];
    const cluster = await startCluster(t, { programs: ['quorate', 'etcd', 'etcd'], flags });
    const [ours, ...others] = cluster.members;
    for (let i = 0; i < 10; i++) await ours.connect().put(`old/${i}`, 'acknowledged');
    await ours.stop();
    if (isForked) {
      await all(others, (member) => member.stop('SIGKILL'));
      for (const { dataDir } of others) fs.rmSync(dataDir, { recursive: true });
      await all(others, (member) => cluster.start(member).ready());
    }
    await raiseTerm(cluster, others);
    const etcd = others[0].connect();
    // etcd cuts its log in memory every 100 entries.
    for (let i = 0; i < 250; i++) await etcd.put(`new/${i}`, 'acknowledged');
    cluster.start(ours);
    if (isForked) {
      await waitFor('CORRUPT', async () => (await etcd.maintenance.alarms()).length > 0);
      match(ours.process.stderr, /the snapshot of leader \w+ contradicts revision 11/);
      await all(cluster.members, (member) => member.stop());
      ours.flags = ['--force-new-cluster'];
      cluster.start(ours);
    }
    await ours.ready();
    if (!isForked) match(ours.process.stderr, /applied snapshot/);
    equal((await ours.connect().list({ prefix: 'old/' })).pairs.length, 10);
  });
