// Proves: every feature of backups works on every kind of bucket that the manual supports.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  backupLog,
  ctlCommand,
  Place,
  restoreFlagsOf,
  restoresLike,
  untilSaved,
  untilVerified,
} from '../../harness/backup-places.js';
import { Member, startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { refusal, startBucket } from './mock-bucket.js';

const denied = refusal(403, 'AccessDenied');
/** A page that had only delete markers. */
const emptyPage = [
  200,
  '<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>2</NextContinuationToken></ListBucketResult>',
];

const kinds = {
  'versioning and Object Lock': ({ method, query, headers, body }, key) => {
    if (key === '' && query.has('list-type') && !query.has('continuation-token')) return emptyPage;
    if (method === 'PUT' && headers['content-md5'] !== createHash('md5').update(body).digest('base64'))
      return refusal(400, 'InvalidRequest');
  },
  'a policy for one prefix': ({ method, query }, key, objects) => {
    if (!(key || (query.get('prefix') ?? '')).startsWith('etcd/') || query.has('uploads')) return denied;
    if (method === 'GET' && key !== '' && !objects.has(key)) return denied;
  },
  'no listing of uploads': ({ query }) => (query.has('uploads') ? refusal(404, 'NoSuchUpload') : undefined),
  'no deletions': ({ method }) => (method === 'DELETE' ? denied : undefined),
};

async function placeOf(t, refuse) {
  const { endpoint, objects } = await startBucket(t, (request, key) => refuse(request, key, objects));
  const credentialsFile = join(tempDir(t), 'credentials');
  writeFileSync(credentialsFile, '[default]\naws_access_key_id=a\naws_secret_access_key=b\n');
  return { objects, place: new Place(t, 's3://bucket/etcd', { s3: { endpoint, credentialsFile } }) };
}

for (const [kind, refuse] of Object.entries(kinds)) {
  test(`a bucket with ${kind}`, async (t) => {
    const { place, objects } = await placeOf(t, refuse);
    const canDelete = kind !== 'no deletions';
    const tool = async (...args) => {
      const { code, stdout, stderr } = await place.tool(...args);
      equal(code, 0, stderr);
      return stdout;
    };
    const fetched = (...args) => tool('fetch', join(tempDir(t), 'at.db'), ...args);
    const flags = [...place.flags, ...(canDelete ? [] : ['--backup-retention=0'])];
    const member = await startMember(t, { flags: [...flags, '--backup-interval=1h', '--backup-verify-interval=0'] });
    const ctl = (...args) => outputOf(ctlCommand(member, ...args));
    await untilSaved(member);

    // No upload is due, so each of these restores must ask for one.
    for (const revision of [2, 3]) {
      await sleep(2500);
      await ctl('put', `key${revision}`, 'value');
      await sleep(600);
      match(await fetched('--time=now'), new RegExp(`revision ${revision} `));
    }
    const changes = () => [...objects.keys()].filter((key) => key.endsWith('.changes')).length;
    await sleep(5000);
    const before = changes();
    await sleep(5000);
    equal(changes(), before, 'a request that stays is not answered again');

    member.flags = [...flags, '--backup-interval=100ms', '--backup-verify-interval=2s'];
    await member.restart();
    await ctl('del', 'key2');
    await untilVerified(member);
    await ctl('backup', 'snapshot');
    match(await fetched('--revision=2'), /revision 2 /);
    match(await tool('diff', '--prefix=key', '--revision=3'), /key2/);
    await ctl('backup', 'restore', place.name, ...place.toolFlags, '--prefix=key', '--revision=3');
    match(await ctl('get', 'key2'), /value/);
    await untilSaved(member);
    await restoresLike(place, member);
    await tool('verify');
    const restored = await Member.create(t, {});
    for (const expected of [/Moved the restored data/, /keeps its data/])
      match(await tool('restore-once', '--deployment=d', '--revision=3', ...restoreFlagsOf(restored)), expected);

    const keyFile = join(tempDir(t), 'key');
    writeFileSync(keyFile, 'ab'.repeat(32));
    const retention = canDelete ? ['--backup-retention=2s', '--backup-snapshot-interval=1s'] : [];
    member.flags = [...member.flags, ...retention, `--backup-encryption-key-file=${keyFile}`];
    await member.restart();
    await untilVerified(member);
    match(await fetched(`--encryption-key-file=${keyFile}`), /revision 5 /);
    await waitFor('retention', async () => {
      await ctl('put', 'more', '');
      return (await place.chains()).length === (canDelete ? 1 : 2);
    });
    ok((await place.chains()).at(-1).keyId);
    deepEqual(
      backupLog(member).filter(({ msg }) => msg === 'backup failed'),
      [],
    );
  });
}
