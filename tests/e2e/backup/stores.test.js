// @ts-check
// Proves: a backup goes through its whole life on real stores that are not AWS, and their listings and ranges are read
// correctly.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { paddedIndex, subfolderOf } from '../../../dist/backup/format/names.js';
import { wholeOf } from '../../../dist/backup/store/object-store.js';
import { S3Client } from '../../../dist/backup/store/s3-client.js';
import { S3Store } from '../../../dist/backup/store/s3-store.js';
import { connect } from '../../../dist/client/index.js';
import { backupLog, Place, untilSaved, untilVerified } from '../../harness/backup-places.js';
import { startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { rcloneCommand, startRclone } from '../../harness/rclone.js';
import { defer, tempDir } from '../../harness/scope.js';
import { startSeaweed } from '../../harness/seaweedfs.js';
import { waitFor } from '../../harness/wait.js';

/** @import { TestContext } from 'node:test' */
/** @typedef {Awaited<ReturnType<typeof startRclone>>} Server */

for (const [name, start] of Object.entries({ SeaweedFS: startSeaweed, rclone: startRclone })) {
  test(name, async (t) => {
    const server = await start(t);
    // This comes first, because rclone answers differently until a bucket has had an upload in parts.
    await t.test('the life of a backup', (t) => lifeOfBackup(t, server));
    await t.test('listings of several pages', (t) => listings(t, server));
    await t.test('ranges and abandoned uploads', (t) => partialTransfers(t, server));
  });
}

/** @type {(t: TestContext, server: Server, bucket?: string) => S3Client} */
function clientOf(t, server, bucket = server.bucket) {
  const client = new S3Client(bucket, server.s3);
  defer(t, () => client.close());
  return client;
}

/** @type {(t: TestContext, server: Server) => Promise<void>} */
async function lifeOfBackup(t, server) {
  const { bucket, s3 } = server;
  const place = new Place(t, `s3://${bucket}/etcd`, { s3, leave() {}, comeBack() {} });
  const keyFile = join(tempDir(t), 'key');
  const keyFlag = `--encryption-key-file=${keyFile}`;
  const flags = [...place.flags, `--backup-encryption-key-file=${keyFile}`, '--backup-interval=100ms'];
  writeFileSync(keyFile, randomBytes(32).toString('hex'));
  const member = await startMember(t, { flags });
  const etcd = connect(member.url, { requestTimeoutMs: 60_000, dialTimeoutMs: 60_000 });
  defer(t, () => etcd.close());
  await untilVerified(member);

  const rotate = async (/** @type {string[]} */ ...more) => {
    const [old] = await place.repository.chainNames().then((names) => names.slice(-1));
    await member.stop();
    writeFileSync(keyFile, randomBytes(32).toString('hex'));
    member.flags = [...flags, '--backup-retention=3s', '--backup-snapshot-interval=2s', ...more];
    await member.start().ready();
    await untilVerified(member);
    await waitFor('retention to delete the old chain', async () => {
      await etcd.put('tick', String(Date.now()));
      return (await namesOf(place.repository.store.walk(`${old}/`, ''))).length === 0;
    });
  };
  await rotate();
  const large = Array.from({ length: 12 }, () => randomBytes(700_000).toString('base64'));
  for (const [i, value] of large.entries()) await etcd.put(`large/${i}`, value);
  await rotate('--backup-s3-part-size=5242880');
  member.flags = flags;
  await member.restart();
  await etcd.put('last', 'write');
  await untilSaved(member);
  await member.stop();
  deepEqual(
    backupLog(member).filter(({ msg }) => msg === 'backup failed'),
    [],
  );
  const [chain, ...others] = await place.chains();
  deepEqual(others, []);
  ok((await place.repository.snapshots(chain.name)).every(({ sizeBytes }) => sizeBytes > 5 << 20));

  await clientOf(t, server, 'copy').send('CreateBucket', {});
  await copyBucket(server, 'copy');
  for (const each of [place, new Place(t, 's3://copy/etcd', { s3, leave() {}, comeBack() {} })]) {
    const { code, stdout, stderr } = await each.tool('verify', keyFlag);
    deepEqual({ code, stderr }, { code: 0, stderr: '' });
    match(stdout, /with 14 keys/);
    const restored = connect((await each.restored([keyFlag])).url, { requestTimeoutMs: 60_000 });
    defer(t, () => restored.close());
    equal((await restored.get('last'))?.text(), 'write');
    for (const [i, value] of large.entries()) ok((await restored.get(`large/${i}`))?.text() === value);
  }
}

/** @type {(server: Server, to: string) => Promise<unknown>} */
function copyBucket({ bucket, s3 }, to) {
  const [id, secret] = readFileSync(s3.credentialsFile, 'utf8').match(/(?<= = ).*/g) ?? [];
  const access = [`--s3-endpoint=${s3.endpoint}`, `--s3-access-key-id=${id}`, `--s3-secret-access-key=${secret}`];
  return outputOf(rcloneCommand('copy', `:s3:${bucket}/etcd`, `:s3:${to}/etcd`, '--s3-provider=Other', ...access));
}

/** @param {AsyncIterable<{ name: string }>} listing */
async function namesOf(listing) {
  const names = [];
  for await (const { name } of listing) names.push(name);
  return names;
}

/** @type {(t: TestContext, server: Server) => Promise<void>} */
async function listings(t, server) {
  const store = new S3Store(clientOf(t, server), { bucket: server.bucket, prefix: 'a b+c/' });
  const pathOf = (/** @type {number} */ index) => subfolderOf(index) + paddedIndex(index);
  const names = Array.from({ length: 2100 }, (_, i) => `${pathOf(i * 100)}-file`);
  // A tool that copies a backup writes its files in any order.
  const left = names.map((_, i) => String(names[(i * 11) % names.length]));
  const write = async () => {
    for (let name = left.pop(); name !== undefined; name = left.pop()) await store.put(name, [Buffer.of(1)], 1);
  };
  await Promise.all([write(), write(), write(), write()]);
  for (const after of ['', pathOf(700), pathOf(150_050), paddedIndex(100_000), String(names[100])]) {
    const [found, expected] = [await namesOf(store.walk('', after)), names.filter((name) => name > after)];
    ok(found.join() === expected.join(), `after "${after}": ${found.length} of ${expected.length} names, or unsorted`);
  }
  const removed = [];
  for await (const { name } of store.walk('', '')) if (removed.push(name) % 10 === 0) await store.remove(name);
  ok(removed.join() === names.join(), 'deletions do not disturb a listing');
}

/** @type {(t: TestContext, server: Server) => Promise<void>} */
async function partialTransfers(t, server) {
  const client = clientOf(t, server);
  const store = new S3Store(client, { bucket: server.bucket, prefix: 'partial/' });
  await store.put('whole', [Buffer.from('abcdef')], 6);
  equal(String(await wholeOf(client.download('partial/whole', 2))), 'cdef');

  const key = 'partial/snapshots/abandoned';
  const { UploadId } = await client.send('CreateMultipartUpload', { Key: key });
  await client.send('UploadPart', { Key: key, UploadId, PartNumber: 1, Body: Buffer.of(1) });
  const uploadsAfterCleaning = async (/** @type {number} */ beforeMs) => {
    await store.removeUnfinished('snapshots/', beforeMs);
    const { Uploads = [] } = await client.send('ListMultipartUploads', { Prefix: 'partial/' });
    return Uploads.length;
  };
  equal(await uploadsAfterCleaning(Date.now() - 3_600_000), 1);
  equal(await uploadsAfterCleaning(Date.now() + 3_600_000), 0);
}
