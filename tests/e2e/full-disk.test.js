// Proves: on real small file systems, a full disk ends no member and loses no write. NOSPACE is raised, deleting,
// compacting and defragmenting work, and the alarm ends by itself. Needs Linux with namespaces, and root for ext4.
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createCluster, startCluster, untilFollowerIsForgotten } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { defer } from '../harness/scope.js';
import { SmallDisk } from '../harness/small-disk.js';
import { waitFor } from '../harness/wait.js';

const noSpace = /database space exceeded/;
const timeoutMs = Number(process.env.FULL_DISK_TIMEOUT_MS ?? 180_000);
const types = ['tmpfs', 'ext4'];

const onDisk = (disk) => [`--data-dir=${join(disk.path, 'data')}`];
const alarmsOf = async (etcd) => (await etcd.maintenance.alarms()).map(({ kind }) => kind);
const untilAlarm = (etcd) => waitFor('NOSPACE', async () => (await alarmsOf(etcd)).includes('noSpace'), timeoutMs);
const untilNoAlarm = (etcd) => waitFor('no alarm', async () => (await alarmsOf(etcd)).length === 0, timeoutMs);
const untilPut = (etcd) => waitFor('a put', () => etcd.put('more', 'data').catch(() => false), timeoutMs);
const countOf = async (etcd, prefix) => (await etcd.list({ prefix }, { keysOnly: true })).pairs.length;

/** Returns the number of acknowledged puts. */
async function putUntilRefused(etcd, prefix, { writers, bytes, keys = Infinity, pauseMs = 0 }) {
  let [next, acknowledged] = [0, 0];
  const value = randomBytes(bytes);
  const write = async () => {
    for (;;) {
      await etcd.put(`${prefix}${next++ % keys}`, value);
      acknowledged++;
      if (pauseMs > 0) await sleep(pauseMs);
    }
  };
  await Promise.all(Array.from({ length: writers }, () => rejects(write(), noSpace)));
  return acknowledged;
}

async function putMany(etcd, prefix, count, bytes) {
  for (let i = 0; i < count; i++) await etcd.put(`${prefix}${i}`, randomBytes(bytes));
}

async function reclaim(etcd, prefix) {
  await etcd.delete({ prefix });
  await etcd.compact((await etcd.maintenance.status()).revision, { physical: true });
  await etcd.maintenance.defragment();
}

async function disarm(etcd) {
  for (const alarm of await etcd.maintenance.alarms()) await etcd.maintenance.disarm(alarm);
}

/** Another program takes whatever becomes free, until the result is called. */
function keepFull(t, disk) {
  disk.fill();
  const timer = setInterval(() => disk.fill(), 20);
  defer(t, () => clearInterval(timer));
  return () => clearInterval(timer);
}

function neverWaited(member) {
  ok(member.process.isRunning, member.process.tail);
  doesNotMatch(member.process.stderr, /waiting for space/);
}

for (const type of types) {
  test(`${type}: a member that fills its disk refuses in time, and gets the space back each time`, async (t) => {
    const disk = await SmallDisk.mount(t, { megabytes: 48, type });
    const member = await startMember(t, { flags: onDisk(disk) });
    const etcd = member.connect();
    await etcd.put('kept', 'yes');
    // An alarm ends as soon as a trimmed log leaves room again, so asking for it could miss it.
    const alarmsRaised = () => member.process.stderr.split('the disk is nearly full; raising alarm').length;
    // Together, the writers of the second round send more at once than the disk holds.
    for (const load of [
      { writers: 4, bytes: 100_000 },
      { writers: 60, bytes: 1_000_000 },
      { writers: 4, bytes: 100_000 },
    ]) {
      const alarmsBefore = alarmsRaised();
      const acknowledged = await putUntilRefused(etcd, 'data/', load);
      ok(acknowledged * load.bytes > 8e6, `only ${acknowledged} puts fit`);
      // Updates go on until the space that was kept for them is used up too.
      await putUntilRefused(etcd, 'data/', { ...load, keys: 1 });
      await waitFor('NOSPACE', () => alarmsRaised() > alarmsBefore, timeoutMs);
      equal(await countOf(etcd, 'data/'), acknowledged);
      await reclaim(etcd, 'data/');
      await waitFor('the log to shrink', () => disk.freeBytes > 22e6, timeoutMs);
      await untilNoAlarm(etcd);
      await etcd.put('kept', 'still');
    }
    neverWaited(member);
    await member.stop('SIGKILL');
    await member.start().ready();
    equal((await etcd.get('kept'))?.text(), 'still');
  });

  test(`${type}: while another program keeps the disk full, a member restarts, deletes and defragments`, async (t) => {
    const disk = await SmallDisk.mount(t, { megabytes: 128, type });
    const member = await startMember(t, { flags: onDisk(disk) });
    const etcd = member.connect();
    for (let i = 0; i < 40; i++) await etcd.put(`${i % 2 === 0 ? 'kept' : 'gone'}/${i}`, randomBytes(100_000));
    // The reserve grows with the data, but only once a second.
    await waitFor('the reserve', async () => (await member.metric('quorate_disk_reserved_bytes')) >= 11 * 2 ** 20);
    const stopFilling = keepFull(t, disk);
    await untilAlarm(etcd);
    await rejects(etcd.put('more', 'data'), noSpace);
    ok((await member.metric('quorate_disk_available_bytes')) < 8e6);
    for (const signal of ['SIGTERM', 'SIGKILL']) {
      await member.stop(signal);
      if (signal === 'SIGKILL') tearLog(join(disk.path, 'data', 'member', 'wal'));
      disk.fill();
      member.start();
      await untilAlarm(etcd);
    }
    const before = (await etcd.maintenance.status()).databaseBytes;
    await reclaim(etcd, 'gone/');
    ok((await etcd.maintenance.status()).databaseBytes < before - 1.5e6);
    await disarm(etcd);
    // The space that was freed has gone to the other program.
    await putUntilRefused(etcd, 'more/', { writers: 1, bytes: 1000 });
    await untilAlarm(etcd);
    stopFilling();
    disk.clear();
    await untilPut(etcd);
    equal(await countOf(etcd, 'kept/'), 20);
    neverWaited(member);
  });
}

/** Leaves the end of the log as a write does that ran out of space halfway. */
function tearLog(folder) {
  const path = join(
    folder,
    readdirSync(folder).findLast((name) => name.endsWith('.wal')),
  );
  const bytes = readFileSync(path);
  let end = 0;
  while (bytes.readUIntLE(end, 6) > 0) end += 8 + Math.ceil(bytes.readUIntLE(end, 6) / 8) * 8;
  if (end % 4096 === 0) return;
  const file = openSync(path, 'r+');
  writeSync(file, Buffer.from([0, 0, 1, 0, 0, 0, 0, 0]), 0, 8, end);
  closeSync(file);
}

test('without a free inode, a member restarts, raises NOSPACE and defragments', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 64, inodes: 200 });
  const member = await startMember(t, { flags: onDisk(disk) });
  const etcd = member.connect();
  await putMany(etcd, 'gone/', 20, 100_000);
  await member.stop('SIGKILL');
  disk.fillInodes();
  member.start();
  await untilAlarm(etcd);
  match(member.process.stderr, /"out-of-inodes":true/);
  await reclaim(etcd, 'gone/');
  ok((await etcd.maintenance.status()).databaseBytes < 1e6);
  disk.clear();
  await untilPut(etcd);
  neverWaited(member);
});

test('a --wal-dir on a full disk has a reserve of its own', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 32 });
  const member = await startMember(t, { flags: [`--wal-dir=${join(disk.path, 'wal')}`] });
  const etcd = member.connect();
  await putMany(etcd, 'gone/', 2, 1000);
  keepFull(t, disk);
  await untilAlarm(etcd);
  for (let i = 0; i < 20; i++) await etcd.delete('x'.repeat(5000));
  await reclaim(etcd, 'gone/');
  await member.stop('SIGKILL');
  member.start();
  equal(await countOf(etcd, 'gone/'), 0);
  doesNotMatch(member.process.stderr, /ignored file/);
  neverWaited(member);
});

test('without a reserve, a member waits for space, serves reads meanwhile, and can be stopped', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 32 });
  const member = await startMember(t, { flags: [...onDisk(disk), '--disk-reserve-bytes=-1'] });
  const etcd = member.connect();
  await etcd.put('kept', 'yes');
  ok(!existsSync(join(disk.path, 'data', 'member', 'reserve', 'space')));
  const blocked = async (times) => {
    disk.fill();
    const deleted = etcd.delete('x'.repeat(50_000)).catch(() => {});
    await waitFor('it to wait', () => member.process.stderr.split('waiting for space').length > times, timeoutMs);
    return { deleted };
  };
  const { deleted } = await blocked(1);
  equal((await etcd.get('kept', { serializable: true }))?.text(), 'yes');
  disk.clear();
  await deleted;
  await untilPut(etcd);
  await blocked(member.process.stderr.split('waiting for space').length);
  await etcd.close();
  equal(await member.stop(), 74);
});

test('a follower on a full disk raises the alarm only once it is needed, and survives a snapshot that does not fit', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 64 });
  const flags = ['--snapshot-count=20', '--snapshot-catchup-entries=5'];
  const cluster = await startCluster(t, { flags });
  const small = cluster.members[2];
  const etcd = cluster.members[0].connect();
  await small.stop();
  await outputOf(['cp', '-a', '--sparse=always', small.dataDir, join(disk.path, 'data')]);
  small.flags = [...flags, ...onDisk(disk)];
  await cluster.start(small).ready();
  await small.stop();
  await untilFollowerIsForgotten(etcd);
  await putMany(etcd, 'gone/', 80, 100_000);
  await putMany(etcd, 'kept/', 50, 1000);
  disk.fill();
  cluster.start(small);
  await waitFor('a refused snapshot', () => /no space left on device/.test(small.process.stderr), timeoutMs);
  await etcd.put('meanwhile', 'data');
  deepEqual(await alarmsOf(etcd), []);

  await reclaim(etcd, 'gone/');
  const own = small.connect();
  const caughtUp = () => own.get('kept/49', { serializable: true }).catch(() => undefined);
  await waitFor('the small snapshot to be taken in', caughtUp, timeoutMs);
  const stopFilling = keepFull(t, disk);
  await cluster.members[1].stop();
  // The stopped voter is counted on for 10 s. At full speed, a fast machine would use up the reserve before then.
  await putUntilRefused(etcd, 'last/', { writers: 1, bytes: 100, pauseMs: 20 });
  await untilAlarm(etcd);

  // A put through another member must not reach the log.
  const { raftIndex } = await etcd.maintenance.status();
  for (let i = 0; i < 100; i++) await rejects(etcd.put('more', 'data'), noSpace);
  ok((await etcd.maintenance.status()).raftIndex < raftIndex + 100);
  stopFilling();
  disk.clear();
  await untilPut(own);
  deepEqual([await countOf(own, 'kept/'), await countOf(own, 'gone/')], [50, 0]);
  neverWaited(small);
});

test('members that fill their disks refuse new keys without an alarm, and accept them again by themselves', async (t) => {
  const disks = [];
  for (let i = 0; i < 3; i++) disks.push(await SmallDisk.mount(t, { megabytes: 64 }));
  const cluster = await createCluster(t);
  for (const [i, member] of cluster.members.entries()) member.flags = [...member.flags, ...onDisk(disks[i])];
  await cluster.boot();
  const etcd = cluster.members[0].connect();
  await putUntilRefused(etcd, 'data/', { writers: 4, bytes: 50_000 });
  await etcd.put('data/0', 'terminating');
  await etcd.put('compact_rev_key', '1');
  await reclaim(etcd, 'data/');
  await waitFor('a new key', () => etcd.put('more', 'data').catch(() => false), timeoutMs);
  deepEqual(await alarmsOf(etcd), []);
  for (const member of cluster.members) neverWaited(member);
});

test('a member that waits for space sends its clients away, answers probes and doctor, and takes clients again', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 64 });
  const cluster = await createCluster(t);
  const [healthy, other, full] = cluster.members;
  full.flags = [...onDisk(disk), '--disk-reserve-bytes=-1'];
  await cluster.boot();
  const etcd = healthy.connect();
  const get = (path) => fetch(full.url + path);
  const range = () => fetch(`${full.url}/v3/kv/range`, { method: 'POST', body: '{"key":"YQ==","serializable":true}' });
  const doctor = ({ endpoint }) => run(commandOf('quoratectl', `--endpoints=${endpoint}`, 'doctor'));
  const watch = await fetch(`${full.url}/v3/watch`, { method: 'POST', body: '{"create_request":{"key":"YQ=="}}' });
  const watchEnded = watch.text().catch(() => {});

  const stopFilling = keepFull(t, disk);
  await putMany(etcd, 'data/', 20, 100_000);
  await watchEnded;
  const responses = await Promise.all([range(), ...['/livez', '/readyz', '/metrics'].map(get)]);
  deepEqual(
    responses.map(({ status }) => status),
    [503, 200, 503, 200],
  );
  match((await doctor(healthy)).stdout, /m3 is waiting for disk space/);
  match((await doctor(full)).stderr, /is waiting for disk space/);
  deepEqual(await alarmsOf(etcd), []);

  // Without a quorum, its serializable reads are as good as any.
  await other.stop();
  await waitFor('a read', async () => (await range()).ok);
  cluster.start(other);
  await waitFor('a refusal', async () => (await range().catch(() => undefined))?.status === 503);
  stopFilling();
  disk.clear();
  await waitFor('readiness', async () => (await get('/readyz').catch(() => undefined))?.ok, timeoutMs);
  equal(await countOf(full.connect(), 'data/'), 20);
});
