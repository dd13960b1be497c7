// Proves: a restore can be repeated wherever it was cut off, a signal leaves no data behind, and no oddly named directory is made.
import { deepEqual, equal, match, ok, throws } from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { rejectUnfinished } from '../../disk/data-dir/new-directory.js';
import { fillDirectory } from '../fixtures/filled-directory.js';
import { runUtility } from '../fixtures/run-utility.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-interrupted-'));
const file = join(home, 'saved.db');
after(() => rmSync(home, { recursive: true }));
before(async () => {
  await fillDirectory(join(home, 'filled'), 3000);
  equal((await runUtility('snapshot', 'save', file, '--data-dir', join(home, 'filled'))).code, 0);
});

/**
 * Runs `quorateutl`, which signals itself just before it renames a file to a name that ends with `name`. A handler is
 * called directly, because a real signal could arrive after the restore has ended.
 */
function interrupt(argv: readonly string[], signal: NodeJS.Signals, name: string) {
  const program = `import fs from 'node:fs';
    import { syncBuiltinESMExports } from 'node:module';
    const { renameSync } = fs;
    fs.renameSync = (from, to) => {
      if (to.endsWith('${name}')) process.emit('${signal}', '${signal}') || process.kill(process.pid, '${signal}');
      renameSync(from, to);
    };
    syncBuiltinESMExports();
    await (await import('${new URL('./quorateutl.js', import.meta.url)}')).main(process.argv.slice(1));`;
  return spawnSync(process.execPath, ['--input-type=module', '-e', program, ...argv]);
}

const filesIn = (dir: string) =>
  readdirSync(dir, { recursive: true, withFileTypes: true }).flatMap((each) => (each.isFile() ? each.name : []));

for (const wal of ['data/member/wal', 'wal', 'data/wal', 'data', '.'])
  test(`with the log in ${wal}`, { skip: process.platform === 'win32' }, async () => {
    for (const [signal, name] of [
      ['SIGINT', '.wal'],
      ['SIGKILL', '.wal'],
      ['SIGKILL', 'member'],
    ] as const) {
      const root = mkdtempSync(join(home, 'restored-'));
      const argv = ['snapshot', 'restore', file, '--data-dir', join(root, 'data'), '--wal-dir', join(root, wal)];
      equal(interrupt(argv, signal, name).signal, signal);
      if (signal === 'SIGINT') deepEqual(filesIn(root), []);
      throws(() => rejectUnfinished(join(root, 'data')), /is incomplete/);
      const { code, err } = await runUtility(...argv);
      equal(code, 0, `${signal} before ${name}: ${err}`);
      rejectUnfinished(join(root, 'data'));
    }
  });

test('leftovers of an environment file name no new directory', async () => {
  for (const odd of ['data\r', 'data # new', 'data-$NAME'].map((name) => join(home, name)))
    for (const flags of [[`--data-dir=${odd}`], [`--data-dir=${join(home, 'data')}`, `--wal-dir=${odd}`]]) {
      match((await runUtility('snapshot', 'restore', file, ...flags)).err, /contains .*: correct the name/);
      ok(!existsSync(odd));
    }
});

test('hashkv lets a signal end it while it hashes', { skip: process.platform === 'win32' }, () => {
  const program = `import { Store } from '${new URL('../../mvcc/store.js', import.meta.url)}';
    const { checkRevision } = Store.prototype;
    Store.prototype.checkRevision = function (...args) {
      process.kill(process.pid, 'SIGTERM');
      return checkRevision.apply(this, args);
    };
    await (await import('${new URL('./quorateutl.js', import.meta.url)}')).main(process.argv.slice(1));`;
  const argv = ['--input-type=module', '-e', program, 'hashkv', join(home, 'filled')];
  const { signal, stdout } = spawnSync(process.execPath, argv, { encoding: 'utf8' });
  deepEqual([signal, stdout], ['SIGTERM', '']);
});

test('an empty --data-dir does not stand for the default', () => {
  const cwd = mkdtempSync(join(home, 'cwd-'));
  const binary = fileURLToPath(new URL('../../../bin/quorateutl.js', import.meta.url));
  for (const words of [
    ['snapshot', 'restore', file],
    ['backup', 'restore', cwd],
  ]) {
    const { status, stderr } = spawnSync(process.execPath, [binary, ...words, '--data-dir='], {
      cwd,
      encoding: 'utf8',
    });
    match(stderr, /--data-dir is empty/);
    deepEqual([status, readdirSync(cwd)], [1, []]);
  }
});

test('a signal ends a save that waits for the reader of a pipe', { skip: process.platform === 'win32' }, async () => {
  const [pipe, folder] = [join(home, 'pipe'), mkdtempSync(join(home, 'tmp-'))];
  execFileSync('mkfifo', [pipe]);
  const binary = fileURLToPath(new URL('../../../bin/quorateutl.js', import.meta.url));
  const argv = [binary, 'snapshot', 'save', pipe, '--data-dir', join(home, 'filled')];
  const child = spawn(process.execPath, argv, { env: { TMPDIR: folder }, timeout: 30_000, killSignal: 'SIGKILL' });
  const exited = once(child, 'exit');
  while (child.exitCode === null && readdirSync(folder).length === 0) await sleep(20);
  await sleep(2000);
  child.kill();
  deepEqual([await exited, readdirSync(folder)], [[null, 'SIGTERM'], []]);
});
