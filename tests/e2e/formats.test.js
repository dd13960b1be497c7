// Proves: a frozen directory of each older format passes `verify`, and opens whole wherever its migration is killed. A store
// with old and new files has etcd's hashes. The last release and today's programs refuse a newer format without changing
// a byte.

import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { dataFormat } from '../../dist/disk/data-dir/data-format.js';
import { valuesFolderOf } from '../../dist/disk/data-dir/layout.js';
import { readFrozen, unpackFiles } from '../../dist/disk/fixtures/frozen-data.js';
import { dictionaryIn } from '../../dist/disk/values/dictionary.js';
import { readCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { valueFileName } from '../../dist/disk/values/value-file.js';
import { kindsOf, memberOn, recordedState } from '../harness/frozen-data.js';
import { killAtEachStep, serves } from '../harness/kill-points.js';
import { Member, startMember } from '../harness/member.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { lastRelease, releasedProgram } from '../harness/releases.js';
import { tempDir } from '../harness/scope.js';
import { call, fillCompressed, fillState, hashesOf, logIn, readState } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const kinds = { users: true, v2: true };

async function writtenByLastRelease(t, signal) {
  const flags = ['--snapshot-count=20', '--enable-v2', '--bcrypt-cost=4'];
  const member = await Member.create(t, { program: releasedProgram, flags });
  await member.start().ready();
  await fillState(member.url, kinds);
  await member.stop(signal);
  return member;
}

for (const signal of ['SIGTERM', 'SIGKILL']) {
  test(`this version opens what the last release left at ${signal}, which then refuses the directory`, async (t) => {
    const member = await writtenByLastRelease(t, signal);
    member.flags.push('--auto-compaction-retention=20s');
    let state;
    for (const suffix of [`-${lastRelease.commit}`, '', '']) {
      match(await outputOf(commandOf(`quorateutl${suffix}`, 'verify', '--data-dir', member.dataDir)), /no damage/);
      member.program = `quorate${suffix}`;
      ok(await serves(member), member.process.tail);
      if (state !== undefined) deepEqual(await readState(member.url, kinds), state);
      const etcd = member.connect({ auth: { user: 'root', password: 'secret' } });
      for (const alarm of await etcd.maintenance.alarms()) await etcd.maintenance.disarm(alarm);
      for (let i = 0; i < 60; i++) await etcd.put(`text/${i % 50}`, `line ${i}\n`.repeat(500));
      await etcd.compact((await etcd.put('mark', '')).revision, { physical: true });
      await etcd.maintenance.defragment();
      await etcd.put('mark', member.program);
      // The member records a sample for its periodic compaction every 2 s.
      if (suffix === '') await sleep(3500);
      const { header } = await call(member.url, 'status', {}, await logIn(member.url));
      const alarm = { action: 'ACTIVATE', memberID: header.memberId, alarm: 'NOSPACE' };
      await call(member.url, 'alarm', alarm, await logIn(member.url));
      state = await readState(member.url, kinds);
      await etcd.close();
      await member.stop(signal);
      const records = [];
      readCatalog(valuesFolderOf(member.dataDir), (bucket, key) => records.push(`${bucket}/${Buffer.from(key)}`));
      for (const name of suffix === '' ? ['local/appliedRevision', 'local/compactionSamples'] : [])
        ok(records.includes(name), `${name} is missing from ${records}`);
    }
    const before = hashesOf(member.dataDir);
    member.program = releasedProgram;
    equal(await serves(member), false);
    match(member.process.tail, /specifies data format 5, but this version of Quorate reads formats up to 4/);
    deepEqual(hashesOf(member.dataDir), before);
  });
}

test("a store with old and new files has etcd's hashes, and its start changes no value file", async (t) => {
  const members = await Promise.all([releasedProgram, 'etcd'].map((program) => startMember(t, { program })));
  const [ours] = members;
  const onBoth = (act) => Promise.all(members.map((member) => act(member.connect(), member)));
  const write = (prefix) =>
    onBoth(async (etcd) => {
      for (let i = 0; i < 400; i++)
        await etcd.put(`${prefix}/${i % 300}`, `line ${i}\n`.repeat(i % 50 < 40 ? 20 : 900));
      await etcd.put(`${prefix}/large`, `${prefix} `.repeat(100_000));
      return (await etcd.delete(`${prefix}/7`)).revision;
    });
  const compare = async (...revisions) => {
    for (const revision of [0, ...revisions])
      deepEqual(...(await onBoth((etcd) => etcd.maintenance.hash({ revision }))));
  };
  await onBoth((_, { url }) => fillCompressed(url));
  const [old] = await write('old');
  await ours.stop();
  const folder = valuesFolderOf(ours.dataDir);
  const valueFiles = () => readCatalog(folder).map(({ number }) => readFileSync(join(folder, valueFileName(number))));
  const before = valueFiles();
  equal(dictionaryIn(before[0].subarray(0, readCatalog(folder)[0].index.dictionaryBytes)).codec.name, 'lz');
  await Object.assign(ours, { program: 'quorate' }).start().ready();
  await compare();
  deepEqual(valueFiles(), before);
  const [revision] = await write('new');
  await compare(old, old + 200);
  await onBoth((etcd) => etcd.compact(old + 350, { physical: true }));
  await compare(revision - 10);
  await ours.stop('SIGKILL');
  await ours.start().ready();
  await ours.connect().maintenance.defragment();
  await compare(revision - 10);
});

for (const release of readFrozen()) {
  for (const item of release.items.filter(({ kind }) => kind === 'stopped' || kind === 'killed')) {
    test(`the ${item.kind} directory of ${release.commit} passes verify, and gets today's format`, async (t) => {
      const member = await memberOn(t, item);
      const before = hashesOf(member.dataDir);
      match(await outputOf(commandOf('quorateutl', 'verify', '--data-dir', member.dataDir)), /no damage found/);
      deepEqual(hashesOf(member.dataDir), before);
      ok(await serves(member), member.process.tail);
      await member.stop('SIGKILL');
      equal(readFileSync(join(member.dataDir, 'member', 'format'), 'utf8'), `${dataFormat}\n`);
      ok(await serves(member), member.process.tail);
      deepEqual(await recordedState(member, kindsOf(release)), item.state);
    });
  }

  if (release.dataFormat === dataFormat) continue;
  test(`the migration from format ${release.dataFormat} survives a kill at each step`, async (t) => {
    const killed = release.items.find(({ kind }) => kind === 'killed');
    const member = await memberOn(t, killed);
    const steps = await killAtEachStep(t, member, {
      from: 'format.tmp',
      before() {
        rmSync(member.dataDir, { recursive: true });
        unpackFiles(killed.files, member.dataDir);
      },
      async after(step) {
        ok(await serves(member), `after step ${step}: ${member.process.tail}`);
        deepEqual(await recordedState(member, kindsOf(release)), killed.state);
        await member.stop('SIGKILL');
      },
    });
    t.diagnostic(`${steps} steps`);
    ok(steps > 8);
  });
}

test(`a start waits for the last release to leave the directory`, async (t) => {
  const old = await Member.create(t, { program: releasedProgram });
  await old.start().ready();
  const next = await Member.create(t, { flags: [`--data-dir=${old.dataDir}`] });
  next.start();
  await waitFor('the warning', () => next.process.tail.includes(`"used-by":"process ${old.process.pid}"`));
  await old.stop();
  await next.ready();
});

test('every program refuses a newer format by name, and changes nothing', async (t) => {
  const member = await Member.create(t);
  await member.start().ready();
  await member.stop('SIGKILL');
  const dir = member.dataDir;
  writeFileSync(join(dir, 'member', 'format'), '6\r\n');
  const before = hashesOf(dir);
  const refusal = /member\/format specifies data format 6, but this version of Quorate reads formats up to 5/;
  equal(await serves(member), false);
  match(member.process.tail, refusal);
  const out = join(tempDir(t), 'out');
  for (const args of [
    ['verify', '--data-dir', dir],
    ['defrag', '--data-dir', dir],
    ['migrate', '--data-dir', dir, '--target-version', '3.6'],
    ['snapshot', 'save', out, '--data-dir', dir, '--despite-damage'],
    ['export', dir, '--data-dir', out],
    ['hashkv', dir],
  ]) {
    const { code, stderr } = await run(commandOf('quorateutl', ...args));
    notEqual(code, 0);
    match(stderr, refusal);
  }
  deepEqual(hashesOf(dir), before);
});
