// Proves: a data directory is made completely or not at all. Where it was not completed, and where the log is missing, no
// member starts, because it would serve a part of the data as if it were everything.
import { deepEqual, equal, rejects } from 'node:assert/strict';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { uint64Bytes, utf8 } from '../../base/bytes.js';
import type { ClusterId, MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { DiskCounters } from '../../base/metrics/counters.js';
import { appliedKey, buckets } from '../../mvcc/buckets.js';
import { diskStorage } from '../disk-storage.js';
import { onFatal } from '../offline/tool-failure.js';
import { committed } from '../values/stored-values.js';
import { acquireDataDir } from './data-dir.js';
import { createDataDir, isEmptyDir } from './new-directory.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-new-directory-'));
after(() => rmSync(home, { recursive: true }));

const identity = { memberId: 7n as MemberId, clusterId: 9n as ClusterId };
const start = (dir: string) =>
  diskStorage(
    {
      dir,
      walDir: '',
      unsafeNoFsync: true,
      walsMax: 5,
      snapshotsMax: 5,
      log: silentLogger,
      counters: new DiskCounters(),
    },
    async () => identity,
  );

async function write(path: string): Promise<void> {
  mkdirSync(join(path, 'member'));
  writeFileSync(join(path, 'member', 'file'), 'x');
}

test('a directory that was made has only the result', async () => {
  for (const dir of [join(home, 'made'), join(home, 'was-there')]) {
    if (dir.endsWith('there')) mkdirSync(dir);
    await createDataDir(dir, write);
    deepEqual(readdirSync(dir), ['member']);
    equal(isEmptyDir(dir), false);
  }
});

test('a failure leaves nothing behind', async () => {
  const dir = join(home, 'failed');
  const full = Object.assign(new Error('ENOSPC: no space left on device, write'), { code: 'ENOSPC', syscall: 'write' });
  const failing = createDataDir(dir, async (path) => {
    await write(path);
    // The store reports the error, and the failed commit never completes.
    onFatal(full);
    await new Promise(() => {});
  });
  await rejects(failing, /failed cannot be written: no space left on device/);
  equal(existsSync(dir), false);
});

test('a failure does not touch what another command has made next to it', async () => {
  const parent = join(home, 'parent');
  const failing = createDataDir(join(parent, 'a'), async () => {
    await createDataDir(join(parent, 'b'), write);
    throw new Error('damaged');
  });
  await rejects(failing, /damaged/);
  deepEqual(readdirSync(parent), ['b']);
  deepEqual(readdirSync(join(parent, 'b')), ['member']);
});

test('no member starts where a directory was not completed, and another attempt replaces it', async () => {
  const dir = join(home, 'interrupted');
  mkdirSync(join(dir, 'unfinished', 'member', 'snap'), { recursive: true });
  await rejects(acquireDataDir(dir, silentLogger), /interrupted is incomplete/);
  equal(isEmptyDir(dir), true);
  await createDataDir(dir, write);
  deepEqual(readdirSync(dir), ['member']);
});

test('no member starts with values whose log is not there', async () => {
  const dir = join(home, 'other-log');
  const storage = await start(dir);
  const entries = [1, 2, 3, 4, 5].map((index) => ({ type: 0 as const, term: 1, index, data: utf8('') }));
  storage.append({ entries, hardState: undefined, snapshot: undefined, mustSync: true });
  storage.values.append(2, 0, false, utf8('value'));
  storage.values.setRecord(buckets.meta, appliedKey, uint64Bytes(5));
  await committed(storage.values);
  await storage.close(undefined);
  const wal = join(dir, 'member', 'wal');
  renameSync(wal, join(home, 'moved-log'));
  await rejects(start(dir), /has data, but there is no log in .*member[/\\]wal/);
  renameSync(join(home, 'moved-log'), wal);
  await (await start(dir)).close(undefined);
});

test('only the part of a name that does not exist yet can be odd', async () => {
  const odd = join(home, '$(POD_NAME)');
  const create = (dir: string) => createDataDir(dir, async (path) => mkdirSync(join(path, 'member')));
  await rejects(create(join(odd, 'reverting')), /contains a variable/);
  mkdirSync(odd);
  await rejects(create(join(odd, 'data # new')), /contains a comment/);
  await create(join(odd, 'reverting'));
});
