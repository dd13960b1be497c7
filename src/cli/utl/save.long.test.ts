// Proves: a snapshot from the files of a stopped member has every acknowledged write, also after `kill -9`. Damage is an
// error, unless the operator wants what is left of the data. The member's own files are never changed.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { committed, openStoredValues } from '../../disk/values/stored-values.js';
import { startMember } from '../../host/embed.js';
import { appliedKey } from '../../mvcc/buckets.js';
import { base64, call, fillDirectory, putKeys, shortenSegments } from '../fixtures/filled-directory.js';
import { serveAndKill } from '../fixtures/killed-member.js';
import { runUtility } from '../fixtures/run-utility.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-save-'));
const filled = join(home, 'filled.etcd');
const file = join(home, 'saved.db');
/** Of the 3,000 keys, those from `/config/500` on were deleted, and some put again. */
const allKeys = 2900;
after(() => rmSync(home, { recursive: true }));
before(() => fillDirectory(filled, 3000));

const save = (dir: string, ...more: string[]) => runUtility('snapshot', 'save', file, '--data-dir', dir, ...more);

const parts = () => readdirSync(home).filter((name) => name.startsWith('.quorate-'));

function sumOf(dir: string): string {
  const hash = createHash('sha256');
  for (const entry of readdirSync(dir, { recursive: true, withFileTypes: true }))
    if (entry.isFile()) hash.update(readFileSync(join(entry.parentPath, entry.name)));
  return hash.digest('hex');
}

/** Restores the snapshot and returns the value of a key, and the number of keys below `/config/`. */
async function restored(key: string): Promise<{ value: string; count: number }> {
  const dir = join(home, 'restored.etcd');
  equal((await runUtility('snapshot', 'restore', file, '--data-dir', dir)).code, 0);
  const member = await startMember({ dir });
  const found = await call(member.clientUrl, 'kv/range', { key: base64(key) });
  const all = await call(member.clientUrl, 'kv/range', {
    key: base64('/config/'),
    rangeEnd: base64('/config0'),
    countOnly: true,
  });
  await member.close();
  rmSync(dir, { recursive: true });
  const [kv] = (found.kvs ?? []) as { value: string }[];
  return { value: Buffer.from(kv?.value ?? '', 'base64').toString(), count: Number(all.count) };
}

/** A copy of the filled directory, in which `change` has damaged a file. */
function damaged(name: string, folder: string, end: string, change: (bytes: Buffer) => void): string {
  const dir = join(home, name);
  cpSync(filled, dir, { recursive: true });
  const [found] = readdirSync(join(dir, 'member', folder)).filter((each) => each.endsWith(end));
  const path = join(dir, 'member', folder, found as string);
  const bytes = readFileSync(path);
  change(bytes);
  writeFileSync(path, bytes);
  return dir;
}

test('acknowledged writes are saved after kill -9, and no file is changed', async () => {
  const killed = join(home, 'killed.etcd');
  const round = await serveAndKill(killed, 7);
  const sum = sumOf(killed);
  const { code, out, err } = await save(killed);
  equal(code, 0, err);
  match(out, /^Snapshot saved at .*saved.db\nrevision \d+, .* everything up to log entry \d+\n$/);
  equal(sumOf(killed), sum);
  const { value, count } = await restored('/config/399');
  ok(JSON.parse(value).round >= round);
  equal(count, 400);
  deepEqual(parts(), []);
});

test('a snapshot that cannot be completed leaves nothing behind', async () => {
  const folder = join(home, 'folder');
  mkdirSync(folder);
  const { code, err } = await runUtility('snapshot', 'save', folder, '--data-dir', filled);
  equal(code, 1);
  // Nothing is damaged, so the error must not suggest --despite-damage.
  ok(!err.includes('despite-damage'), err);
  deepEqual(parts(), []);
});

test('a directory in place of the file is refused, however it is written', async () => {
  const folder = mkdtempSync(join(home, 'backups-'));
  for (const path of [folder, `${folder}/`]) {
    const { code, err } = await runUtility('snapshot', 'save', path, '--data-dir', filled);
    equal(code, 1);
    equal(err, `Error: ${path} is a directory: specify a file, such as ${join(folder, 'backup.db')}\n`);
  }
});

test('damaged values are an error, and nothing is lost while the log still begins at its first entry', async () => {
  const dir = damaged('values.etcd', 'snap/values', '.values', (bytes) => bytes.fill(0, 150_000, 150_010));
  const rejected = await save(dir);
  equal(rejected.code, 1);
  match(rejected.err, /^Error: .* are damaged.*\nquorateutl verify --data-dir=.* lists all damage/);
  const saved = await save(dir, '--despite-damage');
  equal(saved.code, 0, saved.err);
  ok(!saved.out.includes('could not be read'), saved.out);
  equal((await restored('leased')).count, allKeys);
});

test('of a restored member, the data from before are not in its log, so only the damaged values are left out', async () => {
  equal((await save(filled)).code, 0);
  const dir = join(home, 'from-backup.etcd');
  // A raised revision compacts the history, and damage to old versions alone would cost nothing.
  equal((await runUtility('snapshot', 'restore', file, '--data-dir', dir, '--bump-revision=0')).code, 0);
  const member = await startMember({ dir });
  await call(member.clientUrl, 'kv/put', { key: base64('later'), value: base64('x') });
  await member.close();
  const [values] = readdirSync(join(dir, 'member', 'snap', 'values')).filter((name) => name.endsWith('.values'));
  const path = join(dir, 'member', 'snap', 'values', values as string);
  writeFileSync(path, readFileSync(path).fill(0, 50_000, 50_010));
  const { code, out, err } = await save(dir, '--despite-damage');
  equal(code, 0, err);
  match(out, /could not be read:\n {2}bytes \d+ to \d+ of .*\.values\n$/);
  const { value, count } = await restored('later');
  ok(value === 'x' && count > allKeys - 100, `${count} of ${allKeys} keys`);
});

test('with a shortened log, only the damaged values are left out', async () => {
  const dir = damaged('short.etcd', 'snap/values', '.values', (bytes) => bytes.fill(0, 150_000, 150_010));
  await shortenSegments(dir, 20_000);
  rmSync(join(dir, 'member', 'wal', '0000000000000000-0000000000000000.wal'));
  const { code, out, err } = await save(dir, '--despite-damage');
  equal(code, 0, err);
  match(out, /could not be read:\n {2}bytes \d+ to \d+ of .*0001.values\n$/);
  const { value, count } = await restored('leased');
  ok(value === 'x' && count > allKeys - 100 && count < allKeys, `${count} of ${allKeys} keys`);
});

test('a log that is damaged before its snapshot does not stand in for damaged values', async () => {
  const dir = damaged('both.etcd', 'snap/values', '.values', (bytes) => bytes.fill(0, 150_000, 150_010));
  await shortenSegments(dir, 20_000);
  const first = join(dir, 'member', 'wal', '0000000000000000-0000000000000000.wal');
  writeFileSync(first, readFileSync(first).fill(1, 15_000, 15_010));
  const { code, out, err } = await save(dir, '--despite-damage');
  equal(code, 0, err);
  match(out, /may be wrong:\n {2}keys changed in revisions \d+ to \d+ .*\ncould not be read:\n.*0001.values\n$/);
  ok((await restored('leased')).count > allKeys - 100);
});

test('values that end before the log begins are saved without it', async () => {
  const dir = damaged('gap.etcd', 'snap/values', 'catalog', () => {});
  await shortenSegments(dir, 20_000);
  rmSync(join(dir, 'member', 'wal', '0000000000000000-0000000000000000.wal'));
  const values = openStoredValues(join(dir, 'member', 'snap', 'values'), { onFatal: () => ok(false) });
  values.setRecord('meta', appliedKey, Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 9));
  await committed(values);
  await values.close();
  equal((await save(dir)).code, 1);
  const { code, out, err } = await save(dir, '--despite-damage');
  equal(code, 0, err);
  match(out, /could not be read:\n {2}all changes after entry 9:/);
});

test('a damaged commit of the catalog that later ones have outdated costs no key', async () => {
  const dir = damaged('free.etcd', 'snap/values', 'catalog', (bytes) => bytes.fill(0xff, 4096, 4104));
  await shortenSegments(dir, 20_000);
  rmSync(join(dir, 'member', 'wal', '0000000000000000-0000000000000000.wal'));
  equal((await save(dir)).code, 1);
  const { code, out, err } = await save(dir, '--despite-damage');
  equal(code, 0, err);
  match(out, /could not be read:\n {2}bytes 4096 to \d+ of .*catalog\n$/);
  equal((await restored('leased')).count, allKeys);
});

test('of a damaged log, everything before the damage is saved', async () => {
  const killed = join(home, 'log.etcd');
  await serveAndKill(killed, 3);
  const name = join(killed, 'member', 'wal', '0000000000000000-0000000000000000.wal');
  const bytes = readFileSync(name);
  const written = bytes.findLastIndex((byte) => byte !== 0);
  bytes[written - 3000] = (bytes[written - 3000] as number) ^ 1;
  writeFileSync(name, bytes);
  equal((await save(killed)).code, 1);
  const { code, out, err } = await save(killed, '--despite-damage');
  equal(code, 0, err);
  match(out, /could not be read:\n {2}the log after entry \d+, because of damage: .*crc mismatch/);
  equal((await restored('/config/399')).count, 400);
});

test('without the log, the values are saved as they are', async () => {
  const dir = join(home, 'no-log.etcd');
  cpSync(filled, dir, { recursive: true });
  rmSync(join(dir, 'member', 'wal'), { recursive: true });
  match((await save(dir)).err, /cannot read the log: there is no log in/);
  const { code, out, err } = await save(dir, '--despite-damage');
  equal(code, 0, err);
  match(out, /could not be read:\n {2}the log: there is no log in .*wal\n$/);
  equal((await restored('leased')).count, allKeys);
});

test('if not even the head of the log can be read, the values are saved as they are', async () => {
  const dir = damaged('headless.etcd', 'wal', '.wal', (bytes) => bytes.fill(0, 0, 512));
  match((await save(dir)).err, /cannot read the log: a segment without its head/);
  const { code, out, err } = await save(dir, '--despite-damage');
  equal(code, 0, err);
  match(out, /could not be read:\n {2}the log: a segment without its head/);
  equal((await restored('leased')).count, allKeys);
});

test('a member in use is left alone', async () => {
  const dir = join(home, 'running.etcd');
  const member = await startMember({ dir });
  await putKeys(member.clientUrl, 10);
  match((await save(dir)).err, /is in use by this process: stop it first/);
  await member.close();
  equal((await save(dir)).code, 0);
  match((await runUtility('snapshot', 'save', file)).err, /requires --data-dir: it works on a stopped member/);
});
