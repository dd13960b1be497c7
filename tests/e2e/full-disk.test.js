// Proves: on real small file systems, a full disk ends no member that the quorum needs, and loses no write. NOSPACE is raised, deleting,
// compacting and defragmenting work, and the alarm ends by itself. Needs Linux with namespaces, and root for ext4.
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { closeSync, existsSync, openSync, readdirSync, readFileSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../dist/client/index.js';
import { startMember as embed } from '../../dist/host/embed.js';
import { createCluster, startCluster, untilFollowerIsForgotten } from '../harness/cluster.js';
import { freePort, startMember } from '../harness/member.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';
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

async function exitOf(member) {
  await member.process.logged('the disk is full; stopping');
  await member.process.ended();
  return member.stop();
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

test('a follower on a full disk raises the alarm only once it is needed, and exits at a snapshot that does not fit', async (t) => {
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
  equal(await exitOf(small), 74);
  match(small.process.stderr, /failed to save incoming database snapshot.*no space left on device/);
  await etcd.put('meanwhile', 'data');
  deepEqual(await alarmsOf(etcd), []);

  await reclaim(etcd, 'gone/');
  cluster.start(small);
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

/** Starts three members. The last `count` have a small disk each. */
async function onSmallDisks(t, count, flags = []) {
  const cluster = await createCluster(t);
  const disks = [];
  for (const member of cluster.members.slice(-count)) {
    disks.push(await SmallDisk.mount(t, { megabytes: 64 }));
    member.flags = [...onDisk(disks.at(-1)), ...flags];
  }
  await cluster.boot();
  return { cluster, disks };
}

for (const role of ['follower', 'leader'])
  test(`a ${role} that waits for space exits at each start, and returns once it has room`, async (t) => {
    const { cluster, disks } = await onSmallDisks(t, 1, ['--disk-reserve-bytes=-1']);
    const [healthy, , full] = cluster.members;
    const wanted = role === 'leader' ? full : healthy;
    const { memberId } = await wanted.connect().maintenance.status();
    await (await cluster.leader()).connect().maintenance.moveLeader(memberId);
    const etcd = healthy.connect();
    const stopFilling = keepFull(t, disks[0]);
    await waitFor('it to wait', async () => {
      await etcd.put('data', randomBytes(100_000)).catch(() => {});
      return full.process.stderr.includes('waiting for space');
    });
    equal(await exitOf(full), 74);
    await etcd.put('meanwhile', 'data');
    deepEqual(await alarmsOf(etcd), []);
    cluster.start(full);
    await full.process.ended();
    equal(await full.stop(), 74);
    stopFilling();
    disks[0].clear();
    await cluster.start(full).ready();
    equal((await full.connect().get('meanwhile'))?.text(), 'data');
  });

test('a member that waits for space stays while the quorum needs it, and counts for no membership change', async (t) => {
  const { cluster, disks } = await onSmallDisks(t, 1, ['--disk-reserve-bytes=-1']);
  const [healthy, other, full] = cluster.members;
  const etcd = healthy.connect();
  await etcd.put('kept', 'yes');
  await other.stop();
  keepFull(t, disks[0]);
  // This takes longer than a member waits before it exits.
  await rejects(etcd.delete('x'.repeat(500_000)));
  equal(await full.metric('quorate_clients_sent_away'), 1);
  const probes = [healthy, full].flatMap(({ url }) =>
    ['/livez', '/readyz', '/health'].map((path) => fetch(url + path)),
  );
  deepEqual(
    (await Promise.all(probes)).map(({ status }) => status),
    [200, 503, 503, 200, 503, 503],
  );
  equal((await full.connect().get('kept', { serializable: true }))?.text(), 'yes');
  const ctl = (...args) => run(commandOf('quoratectl', `--endpoints=${healthy.endpoint}`, ...args));
  const { stdout } = await ctl('doctor');
  match(stdout, /m3 is waiting for disk space/);
  doesNotMatch(stdout, /still work/);
  const listed = (await ctl('member', 'list')).stdout;
  match((await ctl('member', 'remove', /^(\w+), started, m2,/m.exec(listed)[1])).stderr, /unhealthy cluster/);
  cluster.start(other);
  equal(await exitOf(full), 74);
  await untilPut(etcd);
});

test('three disks that fill in turn can be rescued by deleting, however often the members restart', async (t) => {
  const { cluster, disks } = await onSmallDisks(t, 3);
  const [first, second, third] = cluster.members;
  const etcd = third.connect();
  await putMany(etcd, 'gone/', 40, 100_000);
  const overwrite = () => etcd.put('gone/0', randomBytes(20_000));
  keepFull(t, disks[0]);
  await waitFor(
    'the first to wait',
    async () => {
      for (let i = 0; i < 20; i++) await overwrite().catch(() => {});
      return !first.process.isRunning || first.process.stderr.includes('waiting for space');
    },
    timeoutMs,
  );
  equal(await exitOf(first), 74);
  // The second fills with the cluster's own writes.
  writeFileSync(join(disks[1].foreign, 'large'), Buffer.alloc(Math.max(0, disks[1].freeBytes - 8e6), 1));
  await putUntilRefused(etcd, 'gone/', { writers: 4, bytes: 20_000, keys: 1 });
  for (const member of [first, second, first, third]) {
    await member.stop('SIGKILL');
    cluster.start(member);
    if (member === first) await first.process.ended();
    await waitFor(
      'a quorum',
      () =>
        etcd.delete('none').then(
          () => true,
          () => false,
        ),
      timeoutMs,
    );
    await putUntilRefused(etcd, 'gone/', { writers: 4, bytes: 20_000, keys: 1 });
  }
  keepFull(t, disks[2]);
  await untilAlarm(etcd);
  await reclaim(etcd, 'gone/');
  equal(await countOf(second.connect(), 'gone/'), 0);
  for (const member of [second, third]) neverWaited(member);
});

test('an embedded member that waits for space ends, and its program goes on', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 32 });
  const peerUrls = [];
  for (let i = 0; i < 3; i++) peerUrls.push(`http://127.0.0.1:${await freePort()}`);
  const initialCluster = peerUrls.map((url, i) => `m${i}=${url}`).join();
  const dirs = [join(disk.path, 'data'), tempDir(t), tempDir(t)];
  const start = async (i) => {
    const member = await embed({ dir: dirs[i], name: `m${i}`, listenPeerUrls: peerUrls[i], initialCluster });
    defer(t, () => member.close());
    return member;
  };
  const [full, healthy] = await Promise.all([0, 1, 2].map(start));
  const etcd = connect(healthy.clientUrl);
  defer(t, () => etcd.close());
  const stopFilling = keepFull(t, disk);
  const warn = t.mock.method(process, 'emitWarning', () => {});
  let ending;
  full.left.catch((cause) => {
    ending = cause;
  });
  // This uses up the reserve, and still fits the disk when the member returns.
  let puts = 0;
  await waitFor(
    'its end',
    () =>
      etcd
        .put('data', randomBytes(puts++ < 40 ? 200_000 : 100))
        .catch(() => {})
        .then(() => ending),
    timeoutMs,
  );
  match(warn.mock.calls.map((call) => call.arguments[0]).join(), /the embedded member has stopped/);
  equal(ending.code, 'ENOSPC');
  stopFilling();
  disk.clear();
  await etcd.put('meanwhile', 'data');
  const own = connect((await start(0)).clientUrl);
  defer(t, () => own.close());
  equal((await own.get('meanwhile'))?.text(), 'data');
});

test('closing an embedded member that waits for space does not end its program', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 32 });
  const lines = [];
  const record = (message) => lines.push(message);
  const log = { debug() {}, info: record, warn: record, error: record };
  const member = await embed({ dir: join(disk.path, 'data'), log });
  const etcd = connect(member.clientUrl, { requestTimeoutMs: 2000 });
  defer(t, () => etcd.close());
  await etcd.put('kept', 'data');
  const stopFilling = keepFull(t, disk);
  const waits = async () => {
    await etcd.delete(randomBytes(500_000)).catch(() => {});
    return lines.some((line) => /waiting for space/.test(line));
  };
  await waitFor('a wait for space', waits, timeoutMs);
  await member.close();
  stopFilling();
  disk.clear();
  const again = await embed({ dir: join(disk.path, 'data') });
  defer(t, () => again.close());
  const own = connect(again.clientUrl);
  defer(t, () => own.close());
  equal((await own.get('kept'))?.text(), 'data');
});

test('as root, a member uses the blocks that ext4 reserves', async (t) => {
  const disk = await SmallDisk.mount(t, { megabytes: 512, type: 'ext4', reservedPercent: 50 });
  await outputOf(['fallocate', '--length', String(disk.freeBytes), join(disk.foreign, 'large')]);
  ok(disk.freeBytes < 1e6);
  const member = await startMember(t, { flags: onDisk(disk) });
  await putMany(member.connect(), 'data/', 20, 100_000);
  ok((await member.metric('quorate_disk_available_bytes')) > 100e6);
  disk.fill();
  await waitFor('no space', async () => (await member.metric('quorate_disk_available_bytes')) < 2e6);
});
