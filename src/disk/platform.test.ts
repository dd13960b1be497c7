// Proves: on macOS each write of the log is followed by a sync, on Windows no folder is synced and a rejected rename is
// repeated, and a folder that cannot be synced stops nothing. No rename on Windows touches an open file. The platform
// and its errors are imitated.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { BoltPlan, BoltWriter } from '../formats/bolt/bolt-writer.js';
import { readBoltRecord, rewriteDatabase } from './offline/rewritten-database.js';
import { NodeDisk } from './os/node-disk.js';
import { checkLockSupport, renameNow, syncFolder, syncFolderNow, tryLock } from './platform.js';
import { replaceValues } from './values/replace-values.js';
import { committed, openStoredValues } from './values/stored-values.js';

const errorOf = (code: string) => Object.assign(new Error(code), { code });

/** Returns a folder. `mock` replaces functions of `fs` until the test ends. */
function on(t: TestContext, platform: string, mock: () => void): string {
  const folder = fs.mkdtempSync(join(tmpdir(), 'quorate-platform-'));
  const real = process.platform;
  Object.defineProperty(process, 'platform', { value: platform });
  mock();
  syncBuiltinESMExports();
  t.after(() => {
    Object.defineProperty(process, 'platform', { value: real });
    t.mock.restoreAll();
    syncBuiltinESMExports();
    fs.rmSync(folder, { recursive: true });
  });
  return folder;
}

for (const platform of ['darwin', 'win32']) {
  test(`on ${platform}, every write is followed by a sync`, async (t) => {
    let syncs = 0;
    const folder = on(t, platform, () => {
      t.mock.method(fs, 'fdatasyncSync', () => syncs++);
      t.mock.method(fs, 'fdatasync', (_file: number, done: (error: null) => void) => {
        syncs++;
        done(null);
      });
    });
    const file = new NodeDisk().open(join(folder, 'log'));
    for (const [i, length] of [10, 10, 10, 10, 5000].entries()) {
      await new Promise((done) => file.write(new Uint8Array(length), length, 0, done));
      equal(syncs, i + 1);
    }
    file.close();
  });
}

for (const [platform, code] of [
  ['win32', 'EPERM'],
  ['linux', 'EINVAL'],
  ['linux', 'EIO'],
] as const) {
  test(`on ${platform}, a folder that answers a sync with ${code}`, async (t) => {
    const folder = on(t, platform, () => {
      t.mock.method(fs, 'fsync', (_file: number, done: (error: Error) => void) => done(errorOf(code)));
      t.mock.method(fs, 'fsyncSync', () => {
        throw errorOf(code);
      });
    });
    const outcomes = await Promise.allSettled([syncFolder(folder), (async () => syncFolderNow(folder))()]);
    const expected = code === 'EIO' ? 'rejected' : 'fulfilled';
    deepEqual(
      outcomes.map(({ status }) => status),
      [expected, expected],
    );
  });
}

test('only Windows repeats a rename that was refused', (t) => {
  let tries = 0;
  on(t, 'win32', () =>
    t.mock.method(fs, 'renameSync', () => {
      if (++tries % 3 !== 0) throw errorOf('EPERM');
    }),
  );
  renameNow('a', 'b');
  equal(tries, 3);
  Object.defineProperty(process, 'platform', { value: 'linux' });
  throws(() => renameNow('a', 'b'), /EPERM/);
});

const isLinux = process.platform === 'linux';

/** Imitates Windows, which cannot rename a folder with an open file in it, or replace an open file. */
function rejectOpenFiles(t: TestContext): void {
  // Only Linux lists a process's open files.
  if (!isLinux) return;
  const { renameSync } = fs;
  const targetOf = (descriptor: string) => (fs.existsSync(descriptor) ? [fs.readlinkSync(descriptor)] : []);
  t.mock.method(fs, 'renameSync', (from: string, to: string) => {
    const open = fs.readdirSync('/proc/self/fd').flatMap((number) => targetOf(`/proc/self/fd/${number}`));
    if (open.some((path) => path === to || path.startsWith(`${from}/`))) throw errorOf('EPERM');
    renameSync(from, to);
  });
}

test('on Windows, a snapshot replaces values that a view still reads, and the view is lost', async (t) => {
  const folder = join(
    on(t, 'win32', () => rejectOpenFiles(t)),
    'values',
  );
  const options = { onFatal: (cause: unknown) => Promise.reject(cause) };
  const values = openStoredValues(folder, options);
  values.append(2, 0, false, utf8('old'));
  await committed(values);
  const lost = t.mock.fn();
  values.view(lost);
  await replaceValues(values, folder, options, (next) => {
    next.append(2, 0, false, utf8('new'));
    return committed(next);
  });
  deepEqual([values.get(2, 0)?.slice(), lost.mock.callCount()], [utf8('new'), 1]);
  await values.close();
});

test("on Windows, etcd's database can be rewritten in place", (t) => {
  const path = join(
    on(t, 'win32', () => rejectOpenFiles(t)),
    'db',
  );
  const plan = new BoltPlan(4096);
  plan.begin(utf8('meta'));
  const writer = new BoltWriter(plan.end());
  writer.begin(utf8('meta'));
  writer.end();
  for (let piece = writer.take(); piece !== undefined; piece = writer.take()) fs.appendFileSync(path, piece);
  rewriteDatabase(path, () => {}, { key: utf8('key'), value: utf8('value') });
  deepEqual(readBoltRecord(path, utf8('key')), utf8('value'));
});

test("on Windows, a lock keeps other locks out, but leaves the file's content readable", { skip: !isLinux }, (t) => {
  // The library must be loaded for the real platform.
  equal(checkLockSupport(), undefined);
  const path = join(
    on(t, 'win32', () => {}),
    'pid',
  );
  const [first, second] = [fs.openSync(path, 'w+'), fs.openSync(path, 'r+')];
  deepEqual(
    [tryLock(first, 'exclusive'), tryLock(second, 'exclusive'), tryLock(second, 'shared')],
    [true, false, false],
  );
  const [, firstLockedByte] = /^lock:.* (\d+) \w+$/m.exec(fs.readFileSync(`/proc/self/fdinfo/${first}`, 'utf8')) ?? [];
  ok(Number(firstLockedByte) > 2 ** 30);
  for (const file of [first, second]) fs.closeSync(file);
});
