// Proves: a restore has the leases, users and v2 keys of its moment; restored members form a cluster; etcdutl reads the
// snapshots; encryption works in S3; and quoratectl brings back a prefix.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createServer } from 'node:tls';
import { chainFiles } from '../../../dist/backup/fixtures/memory-store.js';
import { wholeOf } from '../../../dist/backup/store/object-store.js';
import { startMember as embedMember } from '../../../dist/index.js';
import { server, testCa } from '../../../dist/net/fixtures/tls-files.js';
import {
  bucketPlace,
  contentOf,
  ctlCommand,
  ctlJson,
  folderPlace,
  untilSaved,
  untilVerified,
} from '../../harness/backup-places.js';
import { Member, startMember } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { startSeaweed } from '../../harness/seaweedfs.js';
import { waitFor } from '../../harness/wait.js';

const quick = ['--backup-interval=100ms', '--backup-verify-interval=0'];
const ctl = (member, ...args) => outputOf(ctlCommand(member, ...args));
const v2 = (member, method, body) =>
  fetch(`${member.url}/v2/keys/old`, { method, body: body && new URLSearchParams(body) });

test('leases, users and v2 keys are those of the chosen revision or time', async (t) => {
  const place = folderPlace(t);
  const member = await startMember(t, {
    flags: [...place.flags, ...quick, '--enable-v2', '--backup-verify-interval=1s'],
  });
  await untilSaved(member);
  const etcd = member.connect();
  const lease = await etcd.lease(600);
  await etcd.put('held', 'x', { lease });
  await ctl(member, 'user', 'add', 'ada:secret');
  await waitFor('the v2 store', async () => (await v2(member, 'PUT', { value: 'one' })).ok);
  await etcd.put('marker', 'then');
  const { revision } = (await ctlJson(member, 'get', 'marker')).header;
  await v2(member, 'PUT', { value: 'two' });
  await ctl(member, 'user', 'add', 'bob:secret');
  const time = new Date().toISOString();
  await sleep(5);
  await v2(member, 'PUT', { value: 'three' });
  await ctl(member, 'user', 'delete', 'ada');
  await lease.revoke();
  await etcd.compact(revision + 1);
  await untilVerified(member);

  const describe = async (...args) => {
    const restored = await place.restored(args, ['--enable-v2']);
    const { header, kvs } = await ctlJson(restored, 'get', '', '--prefix');
    const old = await waitFor('the v2 store', async () => (await (await v2(restored, 'GET')).json()).node?.value);
    const { users } = await ctlJson(restored, 'user', 'list');
    const leases = (await ctlJson(restored, 'lease', 'list')).leases?.length ?? 0;
    await rejects(ctl(restored, 'get', 'marker', `--rev=${revision}`), /has been compacted/);
    await restored.stop('SIGKILL');
    return { raised: header.revision - 1e9, keys: kvs.map(({ key }) => atob(key)), old, users, leases };
  };
  const then = { raised: revision, keys: ['held', 'marker'], leases: 1 };
  deepEqual(await describe(`--revision=${revision}`), { ...then, old: 'one', users: ['ada'] });
  deepEqual(await describe(`--time=${time}`), { ...then, old: 'two', users: ['ada', 'bob'] });
  deepEqual(await describe(), { raised: revision + 1, keys: ['marker'], leases: 0, old: 'three', users: ['bob'] });

  const { stdout } = await place.tool('diff', `--revision=${revision}`);
  match(stdout, /^- held {2}x\nkeys: 1 deleted, 0 changed, 0 created\nusers deleted: ada\nusers created: bob\n/m);
  const { code, stderr } = await place.tool('restore', '--revision=999', `--data-dir=${tempDir(t)}`);
  equal(code, 1);
  match(stderr, new RegExp(`revision 999 is not in the backup.*\n.*revision 1 .* to revision ${revision + 1} `));
});

test('three members that restore by themselves form a cluster, and etcdutl restores the snapshots', async (t) => {
  const place = folderPlace(t);
  const source = await startMember(t, { flags: [...place.flags, ...quick] });
  await untilSaved(source);
  await ctl(source, 'put', 'a', '1');
  await ctl(source, 'user', 'add', 'root:secret');
  await ctl(source, 'auth', 'enable');
  const login = { method: 'POST', body: JSON.stringify({ name: 'root', password: 'secret' }) };
  const { token } = await (await fetch(`${source.url}/v3/auth/authenticate`, login)).json();
  await ctl(source, '--user=root:secret', 'put', 'b', '2');
  // A member that stops saves its last changes.
  await source.stop();

  const [{ snapshots, changes }] = await chainFiles(place.repository);
  for (const file of changes)
    for (const { data } of (await place.repository.readChanges(file)).entries)
      ok(!Buffer.from(data).includes(token.split('.')[0]), 'no token is in the backup');

  const members = await Promise.all(['x', 'y', 'z'].map((name) => Member.create(t, { name })));
  for (const member of members) {
    member.initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    await place.restoreInto(member, []);
    deepEqual(readdirSync(member.dataDir), ['member']);
  }
  await Promise.all(members.map((member) => member.start().ready()));
  await rejects(contentOf(members[2]), /user name is empty/);
  equal((await contentOf(members[2], '--user=root:secret')).length, 2);

  const dir = tempDir(t);
  equal((await place.tool('fetch', join(dir, 'fetched.db'), '--revision=2')).code, 0);
  for (const [i, file] of [join(place.name, snapshots[0].path), join(dir, 'fetched.db')].entries())
    await outputOf(commandOf('etcdutl', 'snapshot', 'restore', file, `--data-dir=${join(dir, `go${i}`)}`));
  const status = JSON.parse(
    await outputOf(commandOf('etcdutl', 'snapshot', 'status', join(dir, 'fetched.db'), '-wjson')),
  );
  deepEqual([status.revision, status.totalKey], [2, 1]);
});

/** Puts TLS in front of a store, and returns its URL. */
async function withTls(t, endpoint) {
  const { port } = new URL(endpoint);
  const front = createServer({ cert: server.cert, key: server.key }, (socket) =>
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => socket.destroy()),
  );
  await once(front.listen(0, '127.0.0.1').unref(), 'listening');
  defer(t, () => void front.close());
  return `https://127.0.0.1:${front.address().port}`;
}

test('an encrypted backup in S3 goes over TLS, has parts and pages, and needs its key', async (t) => {
  const seaweed = await startSeaweed(t);
  const place = bucketPlace(t, seaweed, 'encrypted');
  const dir = tempDir(t);
  const [key, saved, wrong, ca] = ['key', 'saved', 'wrong', 'ca'].map((name) => join(dir, name));
  const secure = await withTls(t, seaweed.s3.endpoint);
  writeFileSync(ca, testCa.cert);
  const secret = randomBytes(32).toString('hex');
  writeFileSync(key, secret);
  writeFileSync(saved, `\ufeff${secret}\r\n`);
  writeFileSync(wrong, randomBytes(32));
  const member = await startMember(t);
  const etcd = member.connect();
  for (let i = 0; i < 20; i++) await etcd.put(`large/${i}`, 'plain text '.repeat(90_000));
  await member.stop();
  member.flags = [...place.flags, ...quick, `--backup-encryption-key-file=${key}`, '--backup-verify-interval=2s'];
  member.flags.push(`--backup-s3-endpoint=${secure}`, `--backup-s3-ca-file=${ca}`);
  await member.start().ready();
  await untilSaved(member);
  await etcd.put('late', 'plain text');
  await untilVerified(member);
  await member.stop();

  const { store } = place.repository;
  const [{ name, snapshots, changes }] = await chainFiles(place.repository);
  ok(snapshots[0].sizeBytes > 16 << 20);
  for (const { path } of [...snapshots, ...changes]) ok(!(await wholeOf(store.get(path))).includes('plain text'));
  // These sort before the change files, which are then on the second page.
  for (let i = 0; i < 1000; i += 20)
    await Promise.all(
      Array.from({ length: 20 }, (_, j) =>
        store.put(`${name}/changes/${String(snapshots[0].index).padStart(16, '0')}+${i + j}`, [], 0),
      ),
    );

  const refusal = async (...args) => (await place.tool('restore', `--data-dir=${join(dir, 'new')}`, ...args)).stderr;
  match(await refusal(), /is encrypted: pass its key with --encryption-key-file/);
  match(await refusal(`--encryption-key-file=${wrong}`), /wrong key/);
  match(await refusal(`--s3-endpoint=${secure}`), /^Error: GET https.*unknown authority/);
  const restored = await place.restored([`--encryption-key-file=${saved}`]);
  equal((await restored.connect().get('late'))?.text(), 'plain text');
  equal((await contentOf(restored, '--keys-only')).length, 21);

  writeFileSync(wrong, '[default]\naws_access_key_id=test-key\naws_secret_access_key=not-this-one\n');
  match(await refusal(`--s3-credentials-file=${wrong}`), /^Error: GET http.*SignatureDoesNotMatch/);
  const elsewhere = await run(commandOf('quorateutl', 'backup', 'list', 's3://no-such-bucket', ...place.toolFlags));
  match(elsewhere.stderr, /NoSuchBucket/);
});

test('quoratectl previews and restores a prefix within the limits of transactions', async (t) => {
  const place = folderPlace(t);
  const limits = ['--max-txn-ops=10', '--max-request-bytes=20000'];
  const member = await startMember(t, { flags: [...place.flags, ...quick, ...limits] });
  await untilSaved(member);
  const etcd = member.connect();
  for (let i = 0; i < 150; i++) await etcd.put(`app/${i}`, 'v'.repeat(i < 20 ? 8000 : 1));
  const [alive, ended] = [await etcd.lease(600), await etcd.lease(600)];
  await etcd.put('app/alive', 'a', { lease: alive });
  await etcd.put('app/ended', 'e', { lease: ended });
  await etcd.put('other', 'old');
  const { revision } = (await ctlJson(member, 'get', 'other')).header;
  await etcd.delete({ prefix: 'app/' });
  await ended.revoke();
  for (const key of ['app/1', 'app/new\x1b[2J', 'other']) await etcd.put(key, 'now');
  await untilSaved(member);
  const restore = (...flags) =>
    ctl(member, 'backup', 'restore', place.name, '--prefix=app/', `--revision=${revision}`, ...flags);

  const env = { TMPDIR: join(tempDir(t), 'missing') };
  const unpacked = await run(commandOf('quorateutl', 'backup', 'verify', place.name), { env });
  match(unpacked.stderr, /cannot unpack the backup in .*missing: no such file.*TMPDIR/);

  const before = await contentOf(member);
  const preview = await restore('--dry-run');
  deepEqual(await contentOf(member), before);
  for (const line of [
    /^create +app\/alive {2}was a$/m,
    /^keep +app\/1 {2}now now, was v/m,
    /^skip +app\/ended/m,
    /app\/new\\x1b/,
  ])
    match(preview, line);

  match(
    await restore(),
    /150 missing keys are created\n +1 key has changed.*\n +1 key is not in.*\n +1 key is skipped/,
  );
  equal((await etcd.get('app/1'))?.text(), 'now');
  match(
    await restore('--overwrite', '--delete', '--with-leased'),
    /1 missing.*\n +1 changed.*\n +1 newer.*\n +150 keys are the same/,
  );
  const values = (kvs) => kvs.map(({ key, value }) => [key, value]).slice(0, -1);
  deepEqual(values(await contentOf(member)), values(await contentOf(member, `--rev=${revision}`)));
  await alive.revoke();
  const left = await Promise.all(['app/alive', 'app/ended', 'other'].map(async (key) => (await etcd.get(key))?.text()));
  deepEqual(left, [undefined, 'e', 'now']);
});

test('backups work in a configuration file and in an embedded member, and bad options stop the start', async (t) => {
  const [dir, place] = [tempDir(t), folderPlace(t)];
  writeFileSync(join(dir, 'config.yaml'), `backup-to: ${JSON.stringify(place.name)}\nbackup-retention: 48h\n`);
  const checked = await outputOf(commandOf('quorate', `--config-file=${join(dir, 'config.yaml')}`, '--check-config'));
  match(checked, /backup-retention: "48h0m0s"/);

  const backup = { to: place.name, intervalMs: 100 };
  await rejects(embedMember({ backup }), /needs dir for backup/);
  await rejects(
    embedMember({ dir: join(dir, 'data'), backup: { to: 'gs://bucket' } }),
    /backup: to: it must be a folder/,
  );
  const embedded = await embedMember({ dir: join(dir, 'data'), backup });
  defer(t, () => embedded.close());
  await waitFor('a verification', async () => {
    const [name] = await place.repository.chainNames();
    return name !== undefined && (await place.repository.verifiedMs(name)) > 0;
  });

  writeFileSync(join(dir, 'short'), 'secret\n');
  for (const [flag, error] of [
    [`--backup-encryption-key-file=${join(dir, 'short')}`, /has 6 bytes, but needs 32/],
    ['--backup-to=s3://key:hidden@bucket/x', /invalid --backup-to: pass credentials in environment variables/],
    ['--backup-interval=0s', /invalid --backup-interval/],
  ]) {
    const member = await Member.create(t, { flags: [...place.flags, flag] });
    equal(await member.start().process.exited, 1);
    match(readFileSync(member.logFile, 'utf8'), error);
    ok(!readFileSync(member.logFile, 'utf8').includes('hidden'));
  }
});
