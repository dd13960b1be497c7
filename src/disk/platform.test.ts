// Proves: on macOS each write of the log is followed by a sync, on Windows no folder is synced and a refused rename is
// repeated, and a folder that cannot be synced stops nothing. The platform and its refusals are imitated.
import { deepEqual, equal, throws } from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NodeDisk } from './disk.js';
import { renameNow, syncFolder, syncFolderNow } from './platform.js';

const refusal = (code: string) => Object.assign(new Error(code), { code });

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
      t.mock.method(fs, 'fsync', (_file: number, done: (error: Error) => void) => done(refusal(code)));
      t.mock.method(fs, 'fsyncSync', () => {
        throw refusal(code);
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
      if (++tries % 3 !== 0) throw refusal('EPERM');
    }),
  );
  renameNow('a', 'b');
  equal(tries, 3);
  Object.defineProperty(process, 'platform', { value: 'linux' });
  throws(() => renameNow('a', 'b'), /EPERM/);
});
