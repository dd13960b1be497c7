// Proves: what people get wrong when they set up backups, or restore twice, is noticed at once and named.
import { doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { startMember as embedMember } from '../../../dist/index.js';
import { ctlCommand, ctlJson, folderPlace, untilSaved } from '../../harness/backup-places.js';
import { Member, startMember } from '../../harness/member.js';
import { run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const quick = ['--backup-interval=100ms', '--backup-verify-interval=0'];
const ctl = async (member, ...args) => (await run(ctlCommand(member, ...args))).stdout;

test('a backup that fails is a finding at once, and until it works', async (t) => {
  const place = folderPlace(t);
  rmSync(place.name, { recursive: true });
  writeFileSync(place.name, 'not a folder');
  const member = await startMember(t, { flags: [...place.flags, ...quick] });
  const until = (failing) =>
    waitFor('the gauge', async () => (await member.metric('quorate_backup_failing')) === failing);
  await until(1);
  match(await ctl(member, 'doctor'), /Backups are failing on default\. No member has a record of a successful backup/);
  rmSync(place.name);
  await untilSaved(member);
  await until(0);
  doesNotMatch(await ctl(member, 'doctor'), /Backups are failing/);
  place.leave();
  await member.connect().put('a', '1');
  await until(1);
  match(await ctl(member, 'doctor'), /Backups are failing on default\. Changes were last saved/);
});

test('a second restore uses no revision of the first, and chains from before the encryption are verified', async (t) => {
  const place = folderPlace(t);
  const flags = [...place.flags, ...quick];
  const source = await startMember(t, { flags });
  await untilSaved(source);
  for (const value of ['1', '2', '3']) await source.connect().put('a', value);
  await untilSaved(source);
  match(await ctl(source, 'backup', 'restore', place.name, '--prefix=a'), /1 key is the same\n.*--time or --revision/);
  await source.stop();
  const [original] = await place.repository.chainNames();

  const key = join(tempDir(t), 'key');
  writeFileSync(key, 'k'.repeat(32));
  const withKey = `--encryption-key-file=${key}`;
  const first = await place.restored(['--revision=4'], [...flags, `--backup-encryption-key-file=${key}`]);
  const used = (await ctlJson(first, 'put', 'a', '4')).header.revision;
  await untilSaved(first);
  match(await ctl(first, 'backup', 'restore', place.name, '--prefix=', withKey), /:\n +1 key is the same\n/);
  await first.stop();
  const second = await place.restored(['--revision=2']);
  ok((await ctlJson(second, 'get', 'a')).header.revision > used);
  await second.stop();

  const [verified, keyless, plain, parent] = await Promise.all([
    place.tool('verify', withKey),
    place.tool('verify'),
    place.tool('restore', withKey, '--revision=2', `--data-dir=${tempDir(t)}`),
    run(commandOf('quorateutl', 'backup', 'list', dirname(place.name))),
  ]);
  equal(verified.code, 0, verified.stderr);
  equal(verified.stdout.match(/with 1 key and/g).length, 2);
  match(verified.stderr, new RegExp(`${original} predates encryption`));
  match(keyless.stderr, /was not checked: verify it separately with --chain \S+ and that key/);
  match(plain.stderr, /is not encrypted/);
  equal(plain.code, 1);
  match(parent.stderr, /^Try a location inside it: .*backups'?\n$/);
});

test('a member that restores after the others have started is asked which amount it needs', async (t) => {
  const place = folderPlace(t);
  const flags = [...place.flags, ...quick];
  const source = await startMember(t, { flags });
  await untilSaved(source);
  await source.stop();
  const members = await Promise.all(['x', 'y', 'z'].map((name) => Member.create(t, { name, flags })));
  for (const member of members) member.initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  const [late, ...early] = members;
  await Promise.all(early.map((member) => place.restoreInto(member, ['--revision=1'])));
  await Promise.all(early.map((member) => member.start().ready()));
  await untilSaved(early[0]);
  await rejects(place.restoreInto(late, ['--revision=1']), /again.* 2000000000\n.*are already running.* 1000000000\n/);
});

test('wrong options stop the start with their cause, and without a stack', async (t) => {
  const dir = tempDir(t);
  await rejects(embedMember({ dir, backup: { to: join(dir, 'bk') } }), /is inside the data directory/);
  writeFileSync(join(dir, 'config.yaml'), 'backup-retention: 7d\n');
  for (const [flagOf, error] of [
    [({ dataDir }) => `--backup-to=${join(dataDir, 'bk')}`, /invalid --backup-to: .* is inside the data directory/],
    [() => '--backup-retention=7d', /units ms, s, m and h, so write 168h/],
    [() => `--config-file=${join(dir, 'config.yaml')}`, /backup-retention: .*so write 168h/],
    [() => `--backup-encryption-key-file=${join(dir, 'none')}`, /failed to start.*cannot read the encryption key/],
  ]) {
    const member = await Member.create(t);
    member.flags = [`--backup-to=${join(dir, 'bk')}`, flagOf(member)];
    ok((await member.start().process.exited) > 0);
    match(readFileSync(member.logFile, 'utf8'), error);
    doesNotMatch(readFileSync(member.logFile, 'utf8'), /stacktrace|discovery failed/);
  }
});
