// Proves: `revert` leaves etcd's format with all data, can be repeated after an interruption at any step, never deletes
// Quorate's files, and refuses when in doubt. `--require-data` refuses a directory without data. tests/e2e/helm runs etcd
// on the result.
import { deepEqual, equal, match } from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { databaseIn, isGoDataDir } from '../../disk/data-dir/go-data-dir.js';
import { startMember } from '../../host/embed.js';
import { base64, call, putKeys } from '../fixtures/filled-directory.js';
import { Program } from '../fixtures/launched-program.js';
import { runUtility } from '../fixtures/run-utility.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-revert-'));
after(() => {
  for (const { child } of Program.all) child.kill('SIGKILL');
  rmSync(home, { recursive: true });
});

/** Starts a member, adds keys, and returns how many it has. */
async function addKeys(dir: string, count: number, first = 0): Promise<number> {
  await using member = await startMember({ dir });
  await putKeys(member.clientUrl, count, 0, first);
  const all = { key: base64('/'), rangeEnd: base64('0'), countOnly: true };
  return Number((await call(member.clientUrl, 'kv/range', all)).count);
}

async function filled(): Promise<string> {
  const dir = mkdtempSync(join(home, 'data-'));
  await addKeys(dir, 100);
  return dir;
}

const revert = (dir: string, version = '3.7') => runUtility('revert', '--data-dir', dir, '--etcd-version', version);
const exportInside = (dir: string) => runUtility('export', dir, '--data-dir', join(dir, 'reverting'));

async function reverts(dir: string, names: readonly string[]): Promise<void> {
  const { code, err } = await revert(dir);
  equal(code, 0, err);
  equal(isGoDataDir(dir), true);
  deepEqual(readdirSync(dir).sort(), names);
}

async function assertRejected(dir: string, reason: RegExp, version?: string): Promise<void> {
  const before = readdirSync(dir);
  const { code, err } = await revert(dir, version);
  match(err, reason);
  equal(code, 1);
  deepEqual(readdirSync(dir), before);
}

test('it converts once, and keeps the files of each earlier run', async () => {
  const dir = await filled();
  await reverts(dir, ['member', 'member.quorate']);
  await reverts(dir, ['member', 'member.quorate']);
  equal(await addKeys(dir, 100, 100), 200);
  await reverts(dir, ['member', 'member.quorate', 'member.quorate.2']);
  equal(await addKeys(dir, 0), 200);
});

test('an export that was left behind is not used, because the member may have run since', async () => {
  const dir = await filled();
  equal((await exportInside(dir)).code, 0);
  await addKeys(dir, 100, 100);
  await reverts(dir, ['member', 'member.quorate']);
  equal(await addKeys(dir, 0), 200);
});

test('a run that was interrupted between its renames is completed, and no member starts meanwhile', async () => {
  const dir = await filled();
  await exportInside(dir);
  renameSync(join(dir, 'member'), join(dir, 'member.quorate'));
  const program = new Program(dir);
  match((await program.line('this data must not be served')).error ?? '', /conversion for etcd was interrupted/);
  deepEqual(await program.ended, [1, null]);
  await reverts(dir, ['member', 'member.quorate']);
  equal(await addKeys(dir, 0), 100);
});

test('it refuses an older etcd, a running member, an outdated database and an empty directory', async () => {
  const dir = await filled();
  await assertRejected(dir, /version 3\.7, which this etcd cannot run/, '3.6');
  {
    await using _ = await startMember({ dir });
    const { code, err } = await runUtility('revert', '--data-dir', dir, '--etcd-version=3.7', '--timeout=1ms');
    match(err, /in use/);
    equal(code, 1);
  }
  await exportInside(dir);
  await addKeys(dir, 100, 100);
  rmSync(databaseIn(dir), { force: true, recursive: true });
  cpSync(databaseIn(join(dir, 'reverting')), databaseIn(dir));
  await assertRejected(dir, /older than Quorate's data/);
  await assertRejected(mkdtempSync(join(home, 'empty-')), /has no member's data/);
});

test('--require-data starts only on data', async () => {
  const [missing, hollow] = [join(home, 'missing'), join(home, 'hollow')];
  mkdirSync(join(hollow, 'member', 'wal'), { recursive: true });
  for (const dir of [missing, hollow, hollow]) {
    const program = new Program(dir, ['--require-data']);
    match((await program.line('this data must not be served')).error ?? '', /--require-data is set/);
    deepEqual(await program.ended, [1, null]);
  }
  equal(existsSync(missing), false);
  const program = new Program(await filled(), ['--require-data']);
  await program.line('serving client traffic');
  await program.stop();
});

test('a member with a separate WAL is referred to a command that converts it', async () => {
  const dir = await filled();
  renameSync(join(dir, 'member', 'wal'), `${dir}.wal`);
  await assertRejected(dir, /use "quorateutl export" with --wal-dir/);
  equal((await runUtility('export', dir, '--wal-dir', `${dir}.wal`, '--data-dir', `${dir}.new`)).code, 0);
});

test('a log in the folder "wal" goes back there, also after an interruption at each rename', async () => {
  const renames = [
    ['reverting/member/wal', 'reverting/wal'],
    ['member', 'member.quorate'],
    ['wal', 'wal.quorate'],
    ['reverting/wal', 'wal'],
  ] as const;
  for (let done = 0; done <= renames.length; done++) {
    const dir = await filled();
    const log = join(dir, 'wal');
    renameSync(join(dir, 'member', 'wal'), log);
    if (done > 0) await runUtility('export', dir, '--wal-dir', log, '--data-dir', join(dir, 'reverting'));
    for (const [from, to] of renames.slice(0, done)) renameSync(join(dir, from), join(dir, to));
    for (let run = 0; run < 2; run++) await reverts(dir, ['member', 'member.quorate', 'wal', 'wal.quorate']);
    renameSync(log, join(dir, 'member', 'wal'));
    equal(await addKeys(dir, 0), 100);
  }
});

test('an outdated log in the folder "wal" is not used', async () => {
  const dir = await filled();
  cpSync(join(dir, 'member', 'wal'), join(dir, 'wal'), { recursive: true });
  await addKeys(dir, 100, 100);
  rmSync(join(dir, 'member', 'wal'), { recursive: true });
  await assertRejected(dir, /log/);
});

test('a folder "wal" that is a link is refused before anything changes', async () => {
  const dir = await filled();
  renameSync(join(dir, 'member', 'wal'), `${dir}.wal`);
  symlinkSync(`${dir}.wal`, join(dir, 'wal'));
  await assertRejected(dir, /is a link or a mount point.*"quorateutl export" with --wal-dir/);
});

test('an old log in member/wal beside the one in use is named as a cause', async () => {
  const dir = await filled();
  const inMember = join(dir, 'member', 'wal');
  cpSync(inMember, `${dir}.old`, { recursive: true });
  await addKeys(dir, 10, 100);
  renameSync(inMember, join(dir, 'wal'));
  renameSync(`${dir}.old`, inMember);
  await assertRejected(dir, /both hold a log.*move .*member.wal aside/);
});

const ownMounts = ['--map-root-user', '--mount'];
const skip = spawnSync('unshare', [...ownMounts, 'true']).status !== 0 && 'needs a mount namespace';

test('a folder "wal" that is a mount point is refused before anything changes', { skip }, async () => {
  const dir = await filled();
  const log = join(dir, 'wal');
  renameSync(join(dir, 'member', 'wal'), log);
  const program = fileURLToPath(new URL('../../../bin/quorateutl.js', import.meta.url));
  // A bind mount has the device number of its parent.
  const mounted = ['sh', '-c', 'mount --bind "$0" "$0" && exec "$@"', log];
  const command = [process.execPath, program, 'revert', '--data-dir', dir, '--etcd-version=3.7'];
  const { status, stderr } = spawnSync('unshare', [...ownMounts, ...mounted, ...command], { encoding: 'utf8' });
  match(stderr, /is a link or a mount point/);
  equal(status, 1);
  deepEqual(readdirSync(dir).sort(), ['member', 'wal']);
});
