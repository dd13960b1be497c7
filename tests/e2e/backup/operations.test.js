// Proves: unknown times are refused and listed; keys rotate but never lapse; a snapshot can be asked for; a backup of an
// older format goes on; and backups work in a strict bucket and in a folder that a group shares.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { chmodSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { readFrozen, unpackFiles } from '../../../dist/disk/fixtures/frozen-data.js';
import {
  activeOf,
  backupLog,
  contentOf,
  ctlCommand,
  folderPlace,
  Place,
  restoresLike,
  untilSaved,
} from '../../harness/backup-places.js';
import { startCluster } from '../../harness/cluster.js';
import { memberOn } from '../../harness/frozen-data.js';
import { serves } from '../../harness/kill-points.js';
import { Member, startMember } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { refusal, startBucket } from './mock-bucket.js';

const quick = ['--backup-interval=100ms', '--backup-verify-interval=0'];
const ctl = (member, ...args) => run(ctlCommand(member, ...args));
const fetchAt = (place, time) => place.tool('fetch', join(tempDir(place.scope), 'at.db'), `--time=${time}`);

function mockPlace(t, endpoint) {
  const credentialsFile = join(tempDir(t), 'credentials');
  writeFileSync(credentialsFile, '[default]\naws_access_key_id=a\naws_secret_access_key=b\n');
  return new Place(t, 's3://bucket/etcd', { s3: { endpoint, credentialsFile } });
}

/** Returns a time after the write, in an idle period. */
async function putAndPause(member, key) {
  await outputOf(ctlCommand(member, 'put', key, 'value'));
  const time = new Date().toISOString();
  await sleep(600);
  return time;
}

test('the times of an outage are restored, unless a crash has lost them', async (t) => {
  const place = folderPlace(t);
  const member = await startMember(t, { flags: [...place.flags, ...quick] });
  await untilSaved(member);
  place.leave();
  const known = await putAndPause(member, 'a');
  await putAndPause(member, 'b');
  place.comeBack();
  await untilSaved(member);
  place.leave();
  const lost = await putAndPause(member, 'c');
  await putAndPause(member, 'd');
  await member.stop('SIGKILL');
  place.comeBack();
  await member.start().ready();
  await untilSaved(member);

  match(
    (await fetchAt(place, known)).stderr,
    new RegExp(`^Fetching revision 2 \\(${known}\\) of cluster \\w+, chain \\S+\n$`),
  );
  const refused = await ctl(member, 'backup', 'restore', place.name, '--prefix=', `--time=${lost}`, '--delete');
  equal(refused.code, 1);
  match(refused.stderr, /is not in the backup.*gap .* between revisions 3 and 5/s);
  ok((await place.chains())[0].gaps.some(({ from, to }) => from < lost && lost < to));
  await putAndPause(member, 'e');
  match((await fetchAt(place, 'now')).stdout, /revision 6 /);

  await member.stop();
  member.flags = [];
  await member.start().ready();
  for (const more of [[], ['--delete']]) {
    const unconfirmed = await ctl(member, 'backup', 'restore', place.name, '--prefix=', '--revision=2', ...more);
    match(unconfirmed.stderr, /^Error: cannot confirm that this backup chain/);
  }
});

test('the present is restored although no upload is due, and refused with the latest time once the member is gone', async (t) => {
  const place = folderPlace(t);
  const member = await startMember(t, {
    flags: [...place.flags, '--backup-interval=1h', '--backup-verify-interval=0'],
  });
  const chain = await waitFor('a snapshot', async () => {
    const [found] = await place.chains().catch(() => []);
    return found?.snapshots.length > 0 && readdirSync(place.name)[0];
  });
  await sleep(3000);
  await putAndPause(member, 'a');
  match((await fetchAt(place, 'now')).stdout, /revision 2 /);
  await putAndPause(member, 'b');
  match((await ctl(member, 'backup', 'restore', place.name, '--prefix=', '--time=now')).stdout, /2 keys are the same/);

  await member.stop('SIGKILL');
  const refused = await fetchAt(place, 'now');
  equal(refused.code, 1);
  const [, latest] = /The latest time that works is --time (\S+Z)/.exec(refused.stderr);
  match((await fetchAt(place, latest)).stdout, /revision 3 /);
  ok(!readdirSync(join(place.name, chain)).includes('save-request'));
});

test('a restore asks for the present through a bucket, and fails without the right to write', async (t) => {
  const requests = [];
  let isReadOnly = false;
  const { endpoint, objects } = await startBucket(t, ({ method }, key) => {
    if (!key.endsWith('/save-request') || method === 'GET') return undefined;
    if (isReadOnly) return refusal(403, 'AccessDenied');
    requests.push(method);
  });
  const place = mockPlace(t, endpoint);
  const member = await startMember(t, {
    flags: [...place.flags, '--backup-interval=1h', '--backup-verify-interval=0'],
  });
  await waitFor('a snapshot', async () => (await place.chains().catch(() => []))[0]?.snapshots.length > 0);
  await sleep(3000);
  await putAndPause(member, 'a');
  match((await fetchAt(place, 'now')).stdout, /revision 2 /);
  deepEqual([requests[0], requests.at(-1)], ['PUT', 'DELETE']);
  ok(![...objects.keys()].some((key) => key.endsWith('/save-request')));

  isReadOnly = true;
  await putAndPause(member, 'b');
  const refused = await fetchAt(place, 'now');
  equal(refused.code, 1);
  match(refused.stderr, /The latest time that works is --time/);
  equal(await member.metric('quorate_backup_failures_total'), 0);
});

test("the uploader's heap limit holds under the release's flags, and the member keeps its own", async (t) => {
  const dir = tempDir(t);
  const probe = `
    const { isMainThread, workerData } = require('node:worker_threads');
    const write = (name) =>
      require('node:fs').writeFileSync(__dirname + '/' + name, String(require('node:v8').getHeapStatistics().heap_size_limit));
    if (isMainThread) process.on('worker', () => write('member'));
    else if (workerData?.access) write('uploader');`;
  writeFileSync(join(dir, 'probe.cjs'), probe);
  const env = { NODE_OPTIONS: `--require=${join(dir, 'probe.cjs')} --max-old-space-size=32768` };
  const member = await startMember(t, { flags: [...folderPlace(t).flags, ...quick], env });
  await untilSaved(member);
  await member.stop();
  const [ofMember, ofUploader] = ['member', 'uploader'].map((name) => readFileSync(join(dir, name), 'utf8') / 2 ** 20);
  ok(ofUploader >= 512 && ofUploader < 600, `the uploader may use ${ofUploader} MiB`);
  ok(ofMember >= 32768, `the member may use ${ofMember} MiB`);
});

test('a member without the key uploads nothing and fails doctor, and a rotation begins one new chain', async (t) => {
  const place = folderPlace(t);
  const keys = ['a', 'b'].map((name) => join(tempDir(t), name));
  for (const key of keys) writeFileSync(key, key.padEnd(32, 'x'));
  const [plain, [withOld, withNew]] = [
    [...place.flags, ...quick],
    keys.map((key) => `--backup-encryption-key-file=${key}`),
  ];
  const cluster = await startCluster(t, { flags: [...plain, withOld] });
  const [first, second, third] = cluster.members;
  const restart = async (member, flags) => {
    await member.stop();
    member.flags = flags;
    await cluster.start(member).ready();
  };
  const doctorFails = (pattern) =>
    waitFor(`doctor to say ${pattern}`, async () => {
      const { code, stdout } = await ctl(first, 'doctor');
      return code === 1 && pattern.test(stdout);
    });
  await untilSaved(first);
  for (const member of cluster.members) await restart(member, [...plain, withNew]);
  await untilSaved(third);
  equal((await place.chains()).length, 2);
  equal((await place.tool('verify', ...keys.map((key) => `--encryption-key-file=${key}`))).code, 0);

  await restart(first, plain);
  await doctorFails(/different backup settings.*flags that differ: --backup-encryption-key-file\n/s);
  for (const member of [second, third]) await restart(member, []);
  await restart(first, plain);
  await doctorFails(/Backup error on m1: the backup is encrypted, but this member has no key/);
  ok((await place.chains()).every(({ keyId }) => keyId !== ''));
  await restart(first, [...plain, '--backup-allow-unencrypted']);
  await untilSaved(first);
  await restoresLike(place, first);
  await restart(second, [...plain, withNew]);
  await waitFor('the member with a key to take over', async () => (await activeOf([first, second])) === second);
});

test('any member takes the request for a snapshot from root, and a restore drops alarms', async (t) => {
  const place = folderPlace(t);
  const cluster = await startCluster(t, { flags: [...place.flags, ...quick] });
  await untilSaved(cluster.members[0]);
  const active = await activeOf(cluster.members);
  const [asked, other] = cluster.members.filter((member) => member !== active);
  const root = '--user=root:secret';
  await ctl(asked, 'put', 'a', '1');
  await ctl(asked, 'user', 'add', 'root:secret');
  const alarm = { method: 'POST', body: JSON.stringify({ action: 'ACTIVATE', memberID: '7', alarm: 'NOSPACE' }) };
  ok((await fetch(`${asked.url}/v3/maintenance/alarm`, alarm)).ok);
  await ctl(asked, 'auth', 'enable');
  match((await ctl(asked, 'backup', 'snapshot')).stderr, /user name is empty/);
  match((await ctl(asked, root, 'backup', 'snapshot')).stdout, /^Snapshot of revision 2 /);
  equal((await place.chains())[0].snapshots.at(-1).revision, 2);
  equal((await ctl(await place.restored([]), root, 'put', 'b', '2')).code, 0);

  place.leave();
  const failed = await ctl(asked, root, 'backup', 'snapshot');
  equal(failed.code, 1);
  match(failed.stderr, /the snapshot was not saved\n.*does not exist/);

  await other.stop();
  const save = (...members) =>
    run(
      commandOf(
        'quoratectl',
        root,
        `--endpoints=${members.map(({ url }) => url)}`,
        '--dial-timeout=10s',
        'snapshot',
        'save',
        join(tempDir(t), 's.db'),
      ),
    );
  await waitFor('a leader', async () => (await ctl(asked, root, 'get', 'a')).code === 0);
  match((await save(other, asked, active)).stdout, /^Snapshot saved/);
  match((await save(asked, await startMember(t))).stderr, /one selected node, not multiple/);
});

test('a backup of format 1 is followed, and its times come with a warning', async (t) => {
  const place = folderPlace(t);
  const { items } = readFrozen().find(({ backupFormat }) => backupFormat === 1);
  const [backup, stopped] = ['backup', 'stopped'].map((kind) => items.find((item) => item.kind === kind));
  unpackFiles(backup.files, place.name);
  const member = await memberOn(t, stopped);
  member.flags.push(...place.flags, ...quick, '--backup-retention=0');
  ok(await serves(member), member.process.tail);
  await untilSaved(member);
  const [old, current] = await place.chains();
  deepEqual([old.format, current.format, current.follows], [1, 2, old.name]);
  // While the frozen backup was written.
  const time = '2027-01-05T15:41:44.600Z';
  match((await fetchAt(place, time)).stderr, /^Warning: .* format 1.*\nFetching revision \d+ /);
  const restored = await Member.create(t);
  await place.restoreInto(restored, []);
  ok(await serves(restored), restored.process.tail);
  deepEqual(await contentOf(restored, '--user=root:secret'), await contentOf(member, '--user=root:secret'));
});

test('a bucket that demands encryption, hides missing keys, has another time and archives objects', async (t) => {
  const archived = new Set();
  const { endpoint, objects } = await startBucket(t, ({ method, headers, query }, key) => {
    if (!headers['x-amz-date'].startsWith('2001'))
      return refusal(403, 'RequestTimeTooSkewed', { Date: 'Fri, 01 Jun 2001 00:00:00 GMT' });
    const isEncrypted =
      headers['x-amz-server-side-encryption'] === 'aws:kms' &&
      headers['x-amz-server-side-encryption-aws-kms-key-id'] === 'alias/k';
    const isHidden = method === 'GET' && key !== '' && !objects.has(key);
    if (isEncrypted !== (method === 'PUT') || isHidden || !(key || query.get('prefix')).startsWith('etcd/'))
      return refusal(403, 'AccessDenied');
    return archived.has(key) ? refusal(403, 'InvalidObjectState') : undefined;
  });
  const place = mockPlace(t, endpoint);
  const member = await startMember(t, { flags: [...place.flags, ...quick] });
  await waitFor('a failure', async () => (await member.metric('quorate_backup_failing')) === 1);
  const { code, stdout } = await ctl(member, 'doctor');
  equal(code, 1);
  match(stdout, /Backup error on default: PUT .*AccessDenied: refused/);
  await member.stop();
  member.flags.push('--backup-s3-sse-kms-key-id=alias/k');
  await member.start().ready();
  await untilSaved(member);
  await putAndPause(member, 'a');
  equal((await ctl(member, 'backup', 'snapshot')).code, 0);
  archived.add([...objects.keys()].findLast((key) => key.endsWith('.db')));
  await restoresLike(place, member);

  for (const key of objects.keys()) archived.add(key);
  await waitFor('a new chain', () => backupLog(member).some(({ previous }) => previous));
  await putAndPause(member, 'b');
  await untilSaved(member);
  await restoresLike(place, member);
});

test('files are private, unless the group may write to the folder', async (t) => {
  for (const [mode, expected] of [
    [0o755, ['600', '700']],
    [0o1777, ['600', '700']],
    [0o2770, ['2770', '660']],
  ]) {
    const place = folderPlace(t);
    chmodSync(place.name, mode);
    const member = await startMember(t, { flags: [...place.flags, ...quick] });
    await untilSaved(member);
    await member.stop();
    const modes = readdirSync(place.name, { recursive: true }).map((path) =>
      (statSync(join(place.name, path)).mode & 0o7777).toString(8),
    );
    deepEqual([...new Set(modes)].sort(), expected);
  }
});
