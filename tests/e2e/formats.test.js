// Proves: a directory of each release opens whole, whether it was stopped or killed, and wherever its migration is
// killed. Older releases refuse today's format, and today's programs refuse a newer one, without changing a byte.
// A release of today's format opens what this version has written.

import { deepEqual, equal, match, notEqual, ok } from 'node:assert/strict';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { dataFormat } from '../../dist/disk/data-dir/data-format.js';
import { valuesFolderOf } from '../../dist/disk/data-dir/layout.js';
import { readCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { killAtEachStep, serves } from '../harness/kill-points.js';
import { Member } from '../harness/member.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf, root } from '../harness/programs.js';
import { readReleases } from '../harness/releases.js';
import { tempDir } from '../harness/scope.js';
import { call, fillState, hashesOf, logIn, readState } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const table = readReleases();
const releases = table.map(({ commit }) => commit);
const sameFormat = table.filter((each) => each.dataFormat === dataFormat).map(({ commit }) => commit);
const kindsOf = (release) => (release === '1587504' ? {} : { users: true, v2: true });

async function writtenBy(t, release, signal) {
  const kinds = kindsOf(release);
  const flags = ['--snapshot-count=20', ...(kinds.v2 ? ['--enable-v2', '--bcrypt-cost=4'] : [])];
  const member = await Member.create(t, { program: `quorate-${release}`, flags });
  await member.start().ready();
  await fillState(member.url, kinds);
  const state = await readState(member.url, kinds);
  await member.stop(signal);
  member.program = 'quorate';
  return { member, isWhole: async () => deepEqual(await readState(member.url, kinds), state) };
}

test('the table of releases agrees with their commits', async () => {
  for (const release of table) {
    const git = async (...args) => (await run(['git', ...args], { cwd: root })).stdout.trim();
    const constant = async (name) => /\d+/.exec(await git('grep', '-h', `const ${name} = `, commit, '--', 'src'))?.[0];
    const { commit } = release;
    equal(release.version, JSON.parse(await git('show', `${commit}:package.json`)).version);
    equal(release.date, await git('show', '--no-patch', '--format=%cs', commit));
    equal(release.backupFormat?.toString(), await constant('backupFormat'));
    // Formats 1 and 2 got their numbers afterwards.
    equal(release.dataFormat > 2 ? String(release.dataFormat) : undefined, await constant('dataFormat'));
  }
});

for (const [release, format] of [
  ['2b833e84', 3],
  ['2b833e84', 2],
  ['9825c776', 2],
]) {
  test(`${release} opens compressed values whole after a rollback to format ${format}`, async (t) => {
    const { member } = await writtenBy(t, release, 'SIGKILL');
    ok(await serves(member), member.process.tail);
    const etcd = member.connect({ auth: { user: 'root', password: 'secret' } });
    for (const alarm of await etcd.maintenance.alarms()) await etcd.maintenance.disarm(alarm);
    for (let i = 0; i < 300; i++) await etcd.put(`text/${i % 250}`, `line ${i}\n`.repeat(500));
    await etcd.compact((await etcd.put('mark', '')).revision, { physical: true });
    await etcd.maintenance.defragment();
    const state = await readState(member.url, kindsOf(release));
    await member.stop('SIGKILL');
    ok(readCatalog(valuesFolderOf(member.dataDir)).some(({ length, plainBytes }) => length < plainBytes / 2));
    await outputOf(commandOf('quorateutl', 'rollback', '--data-dir', member.dataDir, `--to-format=${format}`));
    for (const program of [`quorate-${release}`, 'quorate']) {
      member.program = program;
      ok(await serves(member), member.process.tail);
      deepEqual(await readState(member.url, kindsOf(release)), state);
      await member.stop();
    }
  });
}

for (const release of sameFormat) {
  for (const signal of ['SIGTERM', 'SIGKILL']) {
    test(`${release} and this version take turns on a directory, and each leaves it at ${signal}`, async (t) => {
      const { member } = await writtenBy(t, release, signal);
      const kinds = kindsOf(release);
      member.flags.push('--auto-compaction-retention=20s');
      let state;
      for (const suffix of [`-${release}`, '', `-${release}`, '']) {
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
    });
  }
}

for (const release of releases.filter((each) => !sameFormat.includes(each))) {
  for (const signal of ['SIGTERM', 'SIGKILL']) {
    test(`a directory that ${release} has left at ${signal} opens whole, and is then refused by it`, async (t) => {
      const { member, isWhole } = await writtenBy(t, release, signal);
      match((await run(commandOf('quorateutl', 'verify', '--data-dir', member.dataDir))).stdout, /no damage found/);
      ok(await serves(member), member.process.tail);
      await isWhole();
      await member.stop(signal);
      equal(readFileSync(join(member.dataDir, 'member', 'format'), 'utf8'), '4\n');
      const before = hashesOf(member.dataDir);
      member.program = `quorate-${release}`;
      equal(await serves(member), false);
      match(member.process.tail, release === '2b833e84' ? /names data format 4/ : /member\/lock/);
      deepEqual(hashesOf(member.dataDir), before);
      member.program = 'quorate';
      ok(await serves(member));
      await isWhole();
    });
  }

  test(`the migration from ${release} survives a kill at each step`, async (t) => {
    const { member, isWhole } = await writtenBy(t, release, 'SIGKILL');
    const original = join(tempDir(t), 'original');
    cpSync(member.dataDir, original, { recursive: true });
    const steps = await killAtEachStep(t, member, {
      from: 'format.tmp',
      before() {
        rmSync(member.dataDir, { recursive: true });
        cpSync(original, member.dataDir, { recursive: true });
      },
      async after(step) {
        ok(await serves(member), `after step ${step}: ${member.process.tail}`);
        await isWhole();
        await member.stop('SIGKILL');
      },
    });
    t.diagnostic(`${steps} steps`);
    ok(steps > 8);
  });
}

for (const release of releases) {
  test(`a start waits for ${release} to leave the directory`, async (t) => {
    const old = await Member.create(t, { program: `quorate-${release}` });
    await old.start().ready();
    const next = await Member.create(t, { flags: [`--data-dir=${old.dataDir}`] });
    next.start();
    await waitFor('the warning', () => next.process.tail.includes(`"used-by":"process ${old.process.pid}"`));
    await old.stop();
    await next.ready();
  });
}

test('every program refuses a newer format by name, and changes nothing', async (t) => {
  const member = await Member.create(t);
  await member.start().ready();
  await member.stop('SIGKILL');
  const dir = member.dataDir;
  writeFileSync(join(dir, 'member', 'format'), '5\r\n');
  const before = hashesOf(dir);
  const refusal = /member\/format specifies data format 5, but this version of Quorate reads formats up to 4/;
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
