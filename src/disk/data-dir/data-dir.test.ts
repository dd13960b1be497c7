// Proves: only one process at a time can use a data directory, `kill -9` releases it, and an unusable directory is
// rejected with a clear error.
import { equal, ok, rejects, throws } from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { silentLogger } from '../../base/logger.js';
import { DiskFailure } from '../../wire/wal/disk.js';
import { NodeDisk } from '../os/node-disk.js';
import { acquireDataDir } from './data-dir.js';
import { lockHolder } from './data-dir-lock.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-dir-'));
after(() => rmSync(home, { recursive: true }));

test('a directory is created with private permissions, locked and released', async () => {
  const dir = join(home, 'a', 'b');
  const lock = await acquireDataDir(dir, silentLogger, 0);
  if (process.platform !== 'win32') equal(statSync(dir).mode & 0o777, 0o700);
  ok(!existsSync(join(dir, '.touch')));
  await rejects(acquireDataDir(dir, silentLogger, 0), /is in use by this process: db file is flocked/);
  lock.release();
  (await acquireDataDir(dir, silentLogger, 0)).release();
});

test('another process keeps the lock until it is killed', async () => {
  const dir = join(home, 'c');
  const holder = `const { acquireDataDir } = await import(${JSON.stringify(new URL('./data-dir.js', import.meta.url).href)});
    const { silentLogger } = await import(${JSON.stringify(new URL('../../base/logger.js', import.meta.url).href)});
    await acquireDataDir(${JSON.stringify(dir)}, silentLogger, 0);
    console.log('held');
    setInterval(() => {}, 1000);`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', holder], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  try {
    await once(child.stdout, 'data');
    await rejects(
      acquireDataDir(dir, silentLogger, 0),
      new RegExp(`is in use by process ${child.pid}: db file is flocked`),
    );
    const waiting = acquireDataDir(dir, silentLogger, 5000);
    child.kill('SIGKILL');
    (await waiting).release();
  } finally {
    child.kill('SIGKILL');
  }
});

test('a flock is seen without the flock program', { skip: process.platform !== 'linux' }, async (t) => {
  const dir = join(home, 'flocked');
  mkdirSync(join(dir, 'member'), { recursive: true });
  // Unlike etcd's database, this file is never looked up in /proc/locks, which hides other containers' locks.
  const file = openSync(join(dir, 'member', 'lock'), 'w');
  equal(spawnSync('flock', ['-x', '3'], { stdio: ['ignore', 'ignore', 'inherit', file] }).status, 0);
  const { PATH } = process.env;
  t.after(() => Object.assign(process.env, { PATH }));
  process.env.PATH = dir;
  equal(await lockHolder(dir), 'another process');
  closeSync(file);
  equal(await lockHolder(dir), undefined);
});

test('a path that is a file is refused', async () => {
  const path = join(home, 'file');
  writeFileSync(path, '');
  await rejects(acquireDataDir(path, silentLogger, 0), /^Error: cannot access data directory: /);
});

// Windows allows links only to some users.
test('a link to a volume that is not there is named', { skip: process.platform === 'win32' }, async () => {
  symlinkSync(join(home, 'unmounted'), join(home, 'link'));
  for (const dir of [join(home, 'link'), join(home, 'link', 'data')])
    await rejects(acquireDataDir(dir, silentLogger, 0), /link is a link to .*unmounted, which does not exist/);
});

test('a file system that creates no directories is reported', { skip: process.platform !== 'linux' }, async () => {
  await rejects(acquireDataDir('/proc/none/such', silentLogger, 0), {
    message: 'cannot access data directory: mkdir /proc/none: no such file or directory',
  });
  // The log may have its own directory.
  throws(() => new NodeDisk().makeDirectoryNow('/proc/none/such'), DiskFailure);
});
