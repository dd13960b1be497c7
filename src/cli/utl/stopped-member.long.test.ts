// Proves: a member moves to the files of a Go etcd and back without losing its identity, keys, leases or users. The other
// commands for stopped members work on both kinds of files.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import {
  chownSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { text } from '../../base/bytes.js';
import { valuesFolderOf } from '../../disk/data-dir/layout.js';
import { rewriteDatabase } from '../../disk/offline/rewritten-database.js';
import { catalogIn } from '../../disk/values/catalog-entries.js';
import { StoppedCatalog } from '../../disk/values/stopped-catalog.js';
import { startMember } from '../../host/embed.js';
import { termKey } from '../../mvcc/buckets.js';
import { base64, call, fillDirectory } from '../fixtures/filled-directory.js';
import { runUtility } from '../fixtures/run-utility.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-stopped-'));
const ours = join(home, 'ours.etcd');
const go = join(home, 'go.etcd');
const back = join(home, 'back.etcd');

async function done(...argv: string[]): Promise<string> {
  const { code, out, err } = await runUtility(...argv);
  equal(code, 0, err);
  return out;
}

async function stateOf(dir: string) {
  await using member = await startMember({ dir });
  const request = (path: string, body: object) => call(member.clientUrl, path, body);
  const all = await request('kv/range', { key: base64('\0'), rangeEnd: base64('\0') });
  const { cluster_id, member_id } = all.header as Record<string, string>;
  const { leases } = await request('lease/leases', {});
  const { users } = await request('auth/user/list', {});
  return {
    member: [cluster_id, member_id],
    kvs: all.kvs,
    leases,
    users,
    role: await request('auth/role/get', { role: 'reader' }).then(({ perm }) => perm),
  };
}

/** The recorded version of the data. Versions before 3.6 record none. */
async function versionIn(dir: string): Promise<string> {
  const database = join(dir, 'member', 'snap', 'db');
  if (existsSync(database)) return JSON.parse(await done('snapshot', 'status', database, '-w', 'json')).version;
  const catalog = new StoppedCatalog(catalogIn(valuesFolderOf(dir)));
  let version = '';
  catalog.verify((_bucket, key, value) => {
    if (text(key) === 'storageVersion') version = text(value);
  });
  catalog.close();
  return version;
}

after(() => rmSync(home, { recursive: true }));
before(async () => {
  // These are enough entries for a snapshot long before the end.
  await fillDirectory(ours, 8000);
  const out = await done('export', ours, '--data-dir', go);
  match(out, /now contains member 8e9e05c52164694d with all its data/);
});

test('a member moves to the files of a Go etcd and back', async () => {
  ok(existsSync(join(go, 'member', 'snap', 'db')) && !existsSync(join(go, 'member', 'snap', 'values')));
  match((await runUtility('export', go, '--data-dir', back)).err, /is already a Go etcd data directory/);
  match((await runUtility('adopt', ours, '--data-dir', back)).err, /is not a Go etcd data directory/);
  match((await runUtility('adopt', go, '--data-dir', ours)).err, /ours.etcd is not empty/);
  await done('adopt', go, '--data-dir', back);
  deepEqual(await stateOf(back), await stateOf(ours));
});

test('what root converts belongs to the user of the original', { skip: process.getuid?.() !== 0 }, async () => {
  const [etcd, quorate] = [65534, 65533];
  const ownersIn = (dir: string) => {
    const paths = [dir, ...readdirSync(dir, { recursive: true }).map((name) => join(dir, name.toString()))];
    return [...new Set(paths.map((path) => lstatSync(path).uid))];
  };
  for (const [command, source] of [
    ['export', ours],
    ['adopt', go],
  ] as const) {
    const original = join(home, `${command}-from`);
    cpSync(source, original, { recursive: true });
    for (const name of ['', ...readdirSync(original, { recursive: true })])
      chownSync(join(original, name.toString()), etcd, etcd);
    const [fresh, empty, others] = ['new', 'empty', 'others'].map((name) => join(home, `${command}-${name}`)) as [
      string,
      string,
      string,
    ];
    for (const dir of [empty, others]) mkdirSync(dir);
    chownSync(others, quorate, quorate);
    for (const dir of [fresh, empty, others]) await done(command, original, '--data-dir', dir);
    deepEqual([fresh, empty, others].map(ownersIn), [[etcd], [etcd], [quorate]]);
  }
});

test('hashes of both kinds of files are equal', async () => {
  const hash = await done('hashkv', join(go, 'member', 'snap', 'db'));
  match(hash, /^\d+, \d+, \d+\n$/);
  equal(await done('hashkv', ours), hash);
  equal(await done('hashkv', go), hash);
  match((await runUtility('hashkv', ours, '--rev', '3')).err, /^Error: mvcc: required revision has been compacted\n$/);
});

test('both kinds of files are defragmented and migrated', async () => {
  for (const dir of [ours, go]) {
    const hash = await done('hashkv', dir);
    await done('defrag', '--data-dir', dir);
    const rejected = await runUtility('migrate', '--data-dir', dir, '--target-version', '3.6');
    match(rejected.err, /the cluster has version 3.7, so etcd 3.6 would crash.*downgrade enable 3.6/);
    for (const [version, recorded] of [
      ['3.6', '3.6.0'],
      ['3.5', ''],
      ['3.7', '3.7.0'],
    ] as const) {
      await done('migrate', '--data-dir', dir, '--target-version', version, '--force');
      equal(await versionIn(dir), recorded);
    }
    equal(await done('hashkv', dir), hash);
    match(await done('verify', '--data-dir', dir), /no damage found/);
  }
  ok(statSync(join(go, 'member', 'snap', 'db')).size > 0);
});

test('a database without a term, as etcd 3.4 writes it, gets that of its log', async () => {
  const [old, adopted] = [join(home, 'old.etcd'), join(home, 'new.etcd')];
  cpSync(go, old, { recursive: true });
  rewriteDatabase(join(old, 'member', 'snap', 'db'), () => {}, { key: termKey, value: undefined });
  await done('adopt', old, '--data-dir', adopted);
  equal(await done('hashkv', adopted), await done('hashkv', go));
});

test('the log is shown in words', async () => {
  const out = await done('wal', 'dump', '--data-dir', ours);
  match(out, /: log of member 8e9e05c52164694d of cluster cdf818194e3a8c32\n/);
  match(out, /: entry \d+, term 2: put:<key:"leased" value_size:1 lease:7> {2}\[\d+:[0-9a-f]{8}\]\n/);
  match(out, /: snapshot at entry \d+, term 2\n/);
  const part = await done('wal', 'dump', '--data-dir', ours, '--from', '5', '--to', '6');
  deepEqual(part.match(/entry \d+,/g), ['entry 5,', 'entry 6,']);
});
