// Proves: quorateutl parses its command line and words its output as etcdutl does. It describes and restores a snapshot
// file, and refuses one that was truncated or changed.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { type ClusterId, type LeaseId, type MemberId, noLease } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { DiskCounters } from '../../base/metrics/counters.js';
import { clusterIdOf } from '../../cluster/ids.js';
import { diskStorage } from '../../disk/disk-storage.js';
import { beginDump } from '../../member/snapshot/dump.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { PlainIndex } from '../../mvcc/plain-index.js';
import { Store } from '../../mvcc/store.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { runUtility as run } from '../fixtures/run-utility.js';

const home = mkdtempSync(join(tmpdir(), 'quorate-utl-'));
after(() => rmSync(home, { recursive: true }));

/** Writes a snapshot file with the keys `k0` to `k99`, one of them deleted, followed by its digest. */
function snapshotFile(name: string, authEnabled = false): { path: string; bytes: Buffer } {
  const leases = { has: () => true, attach() {}, detach() {} };
  const values = new MemoryValues();
  const store = new Store({ index: new PlainIndex(), values, leases });
  const change = (action: (txn: ReturnType<Store['begin']>) => void) => {
    const txn = store.begin();
    action(txn);
    txn.end();
  };
  const lease = noLease as LeaseId;
  for (let i = 0; i < 100; i++) change((txn) => void txn.put(utf8(`k${i}`), utf8(`value ${i}`), lease));
  change((txn) => void txn.deleteKey(utf8('k7')));
  values.setRecord('members', utf8('a1'), utf8('{"id":161}'));
  if (authEnabled) values.setRecord('auth', utf8('authEnabled'), Uint8Array.of(1));
  const dump = beginDump(values, { index: 1000, term: 9, confState: emptyConfState, revision: store.revision });
  while (!dump.plan(1 << 20));
  const pieces: Uint8Array[] = [];
  for (let piece = dump.next(8192); piece !== undefined; piece = dump.next(8192)) pieces.push(piece);
  const database = Buffer.concat(pieces);
  const bytes = Buffer.concat([database, createHash('sha256').update(database).digest()]);
  const path = join(home, name);
  writeFileSync(path, bytes);
  return { path, bytes };
}

const storageAt = (dir: string) =>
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
    async () => ({ memberId: 0n as MemberId, clusterId: 0n as ClusterId }),
  );

test('a snapshot with auth enabled is restored with it, or without it if asked', async () => {
  const { path } = snapshotFile('guarded.db', true);
  for (const [flags, isEnabled] of [
    [[], 1],
    [['--without-auth'], 0],
  ] as const) {
    const dataDir = join(home, `guarded${isEnabled}`);
    const restored = await run('snapshot', 'restore', path, '--data-dir', dataDir, ...flags);
    equal(restored.code, 0, restored.err);
    const storage = await storageAt(dataDir);
    equal(storage.values.getRecord('auth', utf8('authEnabled'))?.[0], isEnabled);
    await storage.close(undefined);
  }
});

test('the command line is parsed as by etcdutl', async () => {
  match((await run()).out, /^Usage:\n {2}quorateutl \[command\]\n\nAvailable Commands:\n {2}adopt {7}Converts/);
  deepEqual(await run('nope'), {
    code: 1,
    out: '',
    err: 'Error: unknown command "nope" for "quorateutl"\nRun \'quorateutl --help\' for usage.\nError: unknown command "nope" for "quorateutl"\n',
  });
  deepEqual(await run('sn', 'st'), {
    code: 128,
    out: '',
    err: 'Error: snapshot status requires exactly one argument\n',
  });
  match(
    (await run('snapshot', 'status', '--what')).err,
    /^Error: unknown flag: --what\nUsage:\n {2}quorateutl snapshot/,
  );
  match(
    (await run('snapshot', 'restore', 'x', '--bump-revision=x')).err,
    /invalid argument "x" for "--bump-revision" flag/,
  );
  match((await run('snapshot', 'status', '-w')).err, /flag needs an argument: 'w' in -w/);
  const none = join(home, 'none');
  equal((await run('snapshot', 'status', none)).err, `Error: stat ${none}: no such file or directory\n`);
  match((await run('version')).out, /^quorateutl version: 3\.7\.5\nAPI version: 3\.7\n$/);
});

test('the abbreviation of the former command rollback does not mean revert', async () => {
  match((await run('r')).err, /unknown command "r"/);
});

test('a snapshot file is described', async () => {
  const { path } = snapshotFile('status.db');
  const { out } = await run('snapshot', 'status', path, '-wjson');
  const status: unknown = JSON.parse(out);
  ok(typeof status === 'object' && status !== null && 'hash' in status && 'totalSize' in status);
  deepEqual(status, { ...status, revision: 102, totalKey: 99, version: '' });
  const hash = Number(status.hash).toString(16);
  match((await run('snapshot', 'status', path)).out, new RegExp(`^${hash}, 102, 99, \\d+ kB, \n$`));
  match(
    (await run('snapshot', 'status', path, '-w', 'table')).out,
    /│ {3}HASH {3}│ REVISION │ TOTAL KEYS │ TOTAL SIZE/,
  );
});

test('three members are restored from one snapshot file', async () => {
  const { path } = snapshotFile('restore.db');
  const cluster = ['a', 'b', 'c'].map((name, i) => `${name}=http://127.0.0.1:${i + 1}`).join(',');
  const ids = new Set<MemberId>();
  const clusters = new Set<ClusterId>();
  for (const [i, name] of ['a', 'b', 'c'].entries()) {
    const dir = join(home, name);
    const args = [
      '--name',
      name,
      '--initial-cluster',
      cluster,
      '--initial-advertise-peer-urls',
      `http://127.0.0.1:${i + 1}`,
    ];
    const tooFar = ['--bump-revision', `${Number.MAX_SAFE_INTEGER}`, '--mark-compacted'];
    match((await run('snapshot', 'restore', path, '--data-dir', dir, ...args, ...tooFar)).err, /is out of range/);
    const bump = ['--bump-revision', '1000', '--mark-compacted'];
    const restored = await run('snapshot', 'restore', path, '--data-dir', dir, ...args, ...bump);
    equal(restored.code, 0, restored.err);
    const storage = await storageAt(dir);
    ids.add(storage.identity.memberId);
    clusters.add(storage.identity.clusterId);
    const { snapshot, hardState, entries } = storage.takeRecovered();
    equal(snapshot.index, 3);
    equal(snapshot.confState?.voters.length, 3);
    equal(hardState?.commit, 3);
    equal(entries.length, 0);
    const revisions: number[] = [];
    storage.values.scan(0, 0, Number.POSITIVE_INFINITY, (main) => revisions.push(main) > 0);
    equal(revisions.at(-1), 1102);
    const members: string[] = [];
    storage.values.scanRecords('members', (_key, value) => members.push(Buffer.from(value).toString()));
    equal(members.length, 3);
    ok(!members.some((text) => text.includes('161')));
    await storage.close(undefined);
  }
  equal(ids.size, 3);
  equal(clusters.size, 1);
  // Members of the old cluster, which still have their data, must not take the restored ones for their peers.
  equal(clusters.has(clusterIdOf([...ids])), false);
  const again = await run('snapshot', 'restore', path, '--data-dir', join(home, 'a'));
  equal(again.err, `Error: data-dir ${JSON.stringify(join(home, 'a'))} not empty or could not be read\n`);
});

test('an interrupted restore with a log of its own place can be repeated', async () => {
  const { path } = snapshotFile('repeated.db');
  const [dir, wal] = [join(home, 'repeated'), join(home, 'repeated-wal')];
  const restore = async () => (await run('snapshot', 'restore', path, '--data-dir', dir, '--wal-dir', wal)).err;
  equal(await restore(), '');
  // Simulate a restore that was interrupted just before it finished.
  mkdirSync(join(dir, 'unfinished'));
  renameSync(join(dir, 'member'), join(dir, 'unfinished', 'member'));
  equal(await restore(), '');
  rmSync(dir, { recursive: true });
  writeFileSync(join(wal, 'anything'), '');
  snapshotFile('repeated.db', true);
  equal(await restore(), `Error: wal-dir ${JSON.stringify(wal)} exists\n`);
  rmSync(wal, { recursive: true });
  writeFileSync(wal, '');
  equal(await restore(), `Error: wal-dir ${JSON.stringify(wal)} exists\n`);
});

test('what root restores belongs to the user of the service', { skip: process.getuid?.() !== 0 }, async () => {
  const { path } = snapshotFile('owned.db');
  const service = join(home, 'service');
  const dir = join(service, 'new', 'data');
  const wal = join(service, 'wal');
  const nobody = 65534;
  mkdirSync(service);
  chownSync(service, nobody, nobody);
  const ownersIn = (folder: string) =>
    readdirSync(folder, { recursive: true }).map((name) => lstatSync(join(folder, name.toString())).uid);
  const isOwners = () => deepEqual([...new Set(ownersIn(service))], [nobody]);
  equal((await run('snapshot', 'restore', path, '--data-dir', dir, '--wal-dir', wal)).code, 0);
  isOwners();
  // At first, the owner cannot get to the directory.
  for (const mode of [0o700, 0o711]) {
    chmodSync(home, mode);
    equal((await run('defrag', '--data-dir', dir)).code, 0);
    isOwners();
    equal(process.geteuid?.(), 0);
  }
  // Kubernetes runs etcd as root, and its security benchmark gives the folder around the files to another user.
  for (const name of readdirSync(dir, { recursive: true })) chownSync(join(dir, name.toString()), 0, 0);
  equal((await run('defrag', '--data-dir', dir)).code, 0);
  deepEqual([...new Set(ownersIn(dir))], [0]);
});

test('a truncated or changed file is refused, and nothing is left behind', async () => {
  const { path, bytes } = snapshotFile('damaged.db');
  const restore = async (content: Buffer, ...more: string[]) => {
    writeFileSync(path, content);
    const { code, err } = await run('snapshot', 'restore', path, '--data-dir', join(home, 'damaged'), ...more);
    equal(code, 1);
    ok(!existsSync(join(home, 'damaged')));
    return err.slice(err.indexOf('Error:'));
  };
  equal(await restore(bytes.subarray(0, -32)), 'Error: snapshot missing hash but --skip-hash-check=false\n');
  const flipped = Buffer.from(bytes);
  flipped[9000] = (flipped[9000] as number) ^ 1;
  match(await restore(flipped), /^Error: expected sha256 \[\d+ .*\], got \[/);
  match(await restore(bytes.subarray(0, 8192), '--skip-hash-check'), /^Error: the file ends at 8192 of \d+ bytes/);
  const page = Buffer.from(bytes);
  page.fill(0, 8192, 8208);
  match(
    await restore(page, '--skip-hash-check'),
    /integrity check failed. 1 errors found.\npage 2: says that it is page 0/,
  );
});
