// Proves: a rollback leaves the marks and the catalog of an older format, and the next start raises it again. It refuses a running
// member, damage and unknown files without a change. The suite `upgrade` runs the older release on the result.
import { deepEqual, equal, match } from 'node:assert/strict';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { open } from 'lmdb';
import { formatFileOf, oldLockOf } from '../../disk/data-dir/data-format.js';
import { valuesFolderOf } from '../../disk/data-dir/layout.js';
import { catalogIn } from '../../disk/values/catalog-entries.js';
import { valueFileName } from '../../disk/values/value-file.js';
import { loadBackups } from '../../host/backups.js';
import { startMember } from '../../host/embed.js';
import { base64, call, putKeys } from '../fixtures/filled-directory.js';
import { runUtility } from '../fixtures/run-utility.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-rollback-'));
const original = join(home, 'original');
const format4 = { format: true, lock: true, summary: undefined };
const format2 = { format: false, lock: false, summary: false };

before(async () => {
  await using member = await startMember({ dir: original });
  await putKeys(member.clientUrl, 200);
});
after(() => rmSync(home, { recursive: true }));

function copy(): string {
  const dir = mkdtempSync(join(home, 'copy-'));
  cpSync(original, dir, { recursive: true });
  return dir;
}

async function marksOf(dir: string) {
  const marks = { format: existsSync(formatFileOf(dir)), lock: existsSync(oldLockOf(dir)) };
  if (!catalogIn(valuesFolderOf(dir)).endsWith('.lmdb')) return { ...marks, summary: undefined };
  const encoding = { keyEncoding: 'binary', encoding: 'binary' } as const;
  const root = open({ path: catalogIn(valuesFolderOf(dir)), noSubdir: true, maxDbs: 2, ...encoding });
  const summary = root.openDB('segments', encoding).getBinary(Buffer.from('committed'))?.length !== 0;
  await root.close();
  return { ...marks, summary };
}

const rollBack = (dir: string, ...flags: string[]) => runUtility('rollback', '--data-dir', dir, ...flags);

async function assertRejected(dir: string, reason: RegExp): Promise<void> {
  const { code, err } = await rollBack(dir);
  match(err, reason);
  equal(code, 1);
}

test('a rollback can be repeated, and a start raises the format again', async () => {
  const dir = copy();
  const identity = join(dir, 'member', 'identity');
  writeFileSync(identity, '');
  match((await rollBack(dir, '--to-format=3')).out, /now has data format 3\. Start Quorate 0\.2\.0 on it/);
  deepEqual([await marksOf(dir), existsSync(identity)], [{ ...format4, summary: true }, true]);
  match((await rollBack(dir)).out, /now has data format 2\. Start Quorate 0\.1\.0 at commit 9825c776 on it/);
  equal(existsSync(identity), false);
  deepEqual(await marksOf(dir), format2);
  match((await rollBack(dir)).out, /already .* Quorate 0\.1\.0 at commit 9825c776 can start/);
  const member = await startMember({ dir });
  const { count } = await call(member.clientUrl, 'kv/range', { key: base64('/'), rangeEnd: base64('0') });
  await member.close();
  equal(count, '200');
  deepEqual(await marksOf(dir), format4);
});

for (const [name, markOf] of Object.entries({ format: formatFileOf, lock: oldLockOf })) {
  test(`a rollback completes a directory from which ${name} is gone`, async () => {
    const dir = copy();
    rmSync(markOf(dir), { recursive: true });
    equal((await rollBack(dir)).code, 0);
    deepEqual(await marksOf(dir), format2);
  });
}

test('the help names the release that each format and the default lead to', async () => {
  const { out } = await runUtility('rollback', '--help');
  match((await runUtility('--help')).out, /rollback .*by default for Quorate 0\.1\.0 at commit 9825c776/);
  match(out, /2 for Quorate 0\.1\.0 at commit 9825c776, 3 for 0\.2\.0, or 4 for 0\.3\.0 and 0\.4\.0.*\(default "2"\)/);
});

test('a running member is refused', async () => {
  const dir = copy();
  await using _member = await startMember({ dir });
  await assertRejected(dir, /is in use by/);
  equal(readFileSync(formatFileOf(dir), 'utf8'), '4\n');
});

test('damage, a repair and unknown files are refused without a change', async () => {
  const [damaged, repaired, unknown] = [copy(), copy(), copy()];
  writeFileSync(join(repaired, 'member', 'repair'), '');
  await assertRejected(repaired, /is in the middle of a repair/);
  truncateSync(join(valuesFolderOf(damaged), valueFileName(1)), 100);
  await assertRejected(damaged, /\.values: .*nothing was changed/);
  writeFileSync(join(unknown, 'member', 'promise'), '');
  await assertRejected(unknown, /would ignore .*promise.*nothing was changed/);
  for (const dir of [damaged, repaired, unknown]) deepEqual(await marksOf(dir), format4);
});

test('a start with backups and --force-new-cluster does not prevent a rollback', async () => {
  const dataDir = copy();
  await loadBackups({
    backup: { to: join(home, 'backup'), walDir: '' },
    urls: { dataDir },
    member: { memoryLimitBytes: Infinity },
    forceNewCluster: true,
  });
  equal((await rollBack(dataDir)).err, '');
  deepEqual(await marksOf(dataDir), format2);
});

test('a log elsewhere must be named', async () => {
  const dir = copy();
  renameSync(join(dir, 'member', 'wal'), `${dir}.wal`);
  await assertRejected(dir, /pass --wal-dir/);
  equal((await rollBack(dir, '--wal-dir', `${dir}.wal`)).code, 0);
});

test('a missing directory is not created', async () => {
  await assertRejected(join(home, 'missing'), /is not a data directory/);
  equal(existsSync(join(home, 'missing')), false);
});
