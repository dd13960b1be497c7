// Proves: a backup goes on in mixed clusters, across partitions and with folders that are not shared; at most five
// seconds are lost with all members; a broken chain is named and followed by a new one; and retention spares others.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { chainFiles } from '../../../dist/backup/fixtures/memory-store.js';
import {
  activeOf,
  backupLog,
  contentOf,
  ctlCommand,
  ctlJson,
  folderPlace,
  restoresLike,
  untilSaved,
  untilVerified,
} from '../../harness/backup-places.js';
import { startCluster } from '../../harness/cluster.js';
import { startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const quick = ['--backup-interval=100ms', '--backup-verify-interval=0'];
const newChainLine = (member, reason) =>
  waitFor(`a new chain because ${reason}`, () => backupLog(member).find((line) => reason.test(line.reason ?? '')));

async function putSome(member, prefix, count = 3) {
  const etcd = member.connect();
  for (let i = 0; i < count; i++) await etcd.put(`${prefix}${i}`, prefix);
  await etcd.close();
}

test('one member with the flag backs up a cluster with a Go leader, and changes nothing in it', async (t) => {
  const place = folderPlace(t);
  const cluster = await startCluster(t, { programs: ['etcd', 'quorate', 'quorate'] });
  const [go, plain, flagged] = cluster.members;
  await flagged.stop();
  flagged.flags = [...place.flags, ...quick, '--backup-verify-interval=1s'];
  await cluster.start(flagged).ready();
  const goId = /^([0-9a-f]+), started, m1,/m.exec(await outputOf(ctlCommand(go, 'member', 'list')))[1];
  const leader = await cluster.leader();
  if (leader !== go) await outputOf(ctlCommand(leader, 'move-leader', goId));
  await untilSaved(flagged);
  // The leader proposes the cluster's version up to 4 s after it has reached all members.
  const clusterVersion = async () => (await (await fetch(`${go.url}/version`)).json()).etcdcluster;
  await waitFor("the cluster's version", async () => (await clusterVersion()) === '3.7.0');
  await putSome(go, 'a');
  // A linearizable read waits until this follower has applied the last put.
  await ctlJson(plain, 'get', 'a2');
  const applied = await plain.metric('etcd_server_proposals_applied_total');
  // The cluster is idle now, and its backup stays current.
  await untilVerified(flagged);
  await untilSaved(flagged);
  equal(await plain.metric('etcd_server_proposals_applied_total'), applied);
  equal((await ctlJson(go, 'get', 'a0')).header.revision, 4);
  equal(await plain.metric('quorate_backup_enabled'), 0);
  await restoresLike(place, go);
});

test('members that do not share their folder each keep a backup', async (t) => {
  const places = [folderPlace(t), folderPlace(t)];
  const cluster = await startCluster(t, { programs: ['quorate', 'quorate'] });
  for (const [i, member] of cluster.members.entries()) {
    await member.stop();
    member.flags = [...places[i].flags, ...quick];
    await cluster.start(member).ready();
  }
  await putSome(cluster.members[0], 'a');
  for (const [i, member] of cluster.members.entries()) {
    await untilSaved(member);
    await restoresLike(places[i], member);
  }
  ok(backupLog(cluster.members[1]).some(({ msg }) => msg.includes('does not share')));
});

test('two active members across a partition keep one chain, also when one then receives a snapshot', async (t) => {
  const place = folderPlace(t);
  const flags = [...place.flags, ...quick, '--snapshot-count=20', '--snapshot-catchup-entries=5'];
  const cluster = await startCluster(t, { flags, faultyLinks: true });
  await untilSaved(cluster.members[0]);
  const isolated = await activeOf(cluster.members);
  const others = cluster.members.filter((member) => member !== isolated);
  for (const other of others) {
    await cluster.links.blackhole(isolated, other);
    await cluster.links.blackhole(other, isolated);
  }
  // After a restart, a leader keeps no entries for a follower that it has never reached.
  for (const other of others) await other.stop('SIGKILL');
  await Promise.all(others.map((other) => cluster.start(other).ready()));
  const second = await activeOf(others);
  await untilSaved(second);
  const staleSeconds = await isolated.metric('quorate_backup_last_success_timestamp_seconds');
  for (let round = 0; round < 4; round++) await putSome(second, `r${round}`, 30).then(() => untilSaved(second));
  equal(await isolated.metric('quorate_backup_active'), 1);
  equal(await isolated.metric('quorate_backup_last_success_timestamp_seconds'), staleSeconds);
  await cluster.links.heal();
  await untilSaved(isolated);
  await activeOf(cluster.members);
  await waitFor('the member to receive a snapshot', () => isolated.process.stderr.includes('applied snapshot'));
  await second.stop('SIGKILL');
  await untilSaved(isolated);
  await putSome(isolated, 'last');
  await untilSaved(isolated);
  equal((await place.chains()).length, 1);
  await restoresLike(place, isolated);
});

test('with the default interval, the loss of all members costs at most five seconds of writes', async (t) => {
  const place = folderPlace(t);
  const cluster = await startCluster(t, { flags: [...place.flags, '--backup-verify-interval=0'] });
  await untilSaved(cluster.members[0]);
  const etcd = (await cluster.leader()).connect();
  let lastMs = 0;
  for (const endMs = Date.now() + 6000 + Math.random() * 2000; lastMs < endMs; await sleep(10)) {
    lastMs = Date.now();
    await etcd.put('time', String(lastMs));
  }
  await Promise.all(cluster.members.map((member) => member.stop('SIGKILL')));
  const lostMs = lastMs - Number((await (await place.restored([])).connect().get('time')).text());
  t.diagnostic(`lost ${lostMs} ms of writes`);
  ok(lostMs <= 5000);
});

test('a missing file, a damaged file and a log that has moved on each begin a new chain', async (t) => {
  const place = folderPlace(t);
  const member = await startMember(t, { flags: [...place.flags, ...quick, '--backup-verify-interval=1s'] });
  const writtenFile = async (prefix) => {
    await untilSaved(member);
    await putSome(member, prefix);
    await untilSaved(member);
    return (await chainFiles(place.repository)).at(-1).changes.at(-1).path;
  };
  const missing = await writtenFile('a');
  rmSync(join(place.name, missing));
  equal((await newChainLine(member, /is missing/)).previous, missing.split('/')[0]);
  const damaged = await writtenFile('b');
  writeFileSync(join(place.name, damaged), 'garbage');
  ok((await newChainLine(member, /is damaged/)).reason.includes(damaged));
  ok((await member.metric('quorate_backup_failures_total')) >= 2);

  // A kill loses nothing, because the log is the backlog.
  await untilSaved(member);
  place.leave();
  await putSome(member, 'c');
  await member.stop('SIGKILL');
  place.comeBack();
  member.flags = [...place.flags, ...quick, '--max-wals=1', '--snapshot-count=5'];
  await member.start().ready();
  await untilSaved(member);
  equal((await place.chains()).length, 3);

  place.leave();
  const etcd = member.connect();
  for (let i = 0; i < 100; i++) await etcd.put('large', 'x'.repeat(1_000_000));
  const segments = () => readdirSync(join(member.dataDir, 'member', 'wal'));
  await waitFor('the first segment to go', async () => {
    await etcd.put('large', 'small');
    await sleep(200);
    return !segments().some((name) => name.startsWith('0000000000000000-'));
  });
  await etcd.compact((await ctlJson(member, 'get', 'a0')).header.revision, { physical: true });
  place.comeBack();
  await newChainLine(member, /the log no longer has/);
  await untilSaved(member);
  await restoresLike(place, member);
});

test('retention keeps what the period needs, files of others, and the backup of a cluster with the same id', async (t) => {
  const place = folderPlace(t);
  const short = ['--backup-snapshot-interval=1s', '--backup-retention=2s'];
  const member = await startMember(t, { flags: [...place.flags, ...quick] });
  await putSome(member, 'lost');
  await untilSaved(member);
  const lostContent = await contentOf(member);
  await member.stop();
  const [lost] = await chainFiles(place.repository);

  // The member comes back empty, as after the loss of its volume.
  rmSync(member.dataDir, { recursive: true });
  member.flags = [...member.flags, ...short];
  await member.start().ready();
  await newChainLine(member, /another cluster with the same id/);
  await untilSaved(member);
  const [, { name, snapshots }] = await chainFiles(place.repository);
  const foreign = ['notes.txt', `${name}/snapshots/0000000000000001.db`, `${name}/changes/0-notes`];
  for (const path of foreign) writeFileSync(join(place.name, path), 'not ours');
  await waitFor('retention', async () => {
    await putSome(member, `${Date.now()}`);
    await sleep(100);
    return !existsSync(join(place.name, snapshots[0].path));
  });
  await member.stop();

  const [kept, current] = await chainFiles(place.repository);
  deepEqual(kept, lost);
  ok(current.snapshots[0].timeMs <= Date.now() - 2000);
  ok(foreign.every((path) => existsSync(join(place.name, path))));
  equal((await place.tool('verify')).code, 0);
  match((await place.tool('restore', `--data-dir=${tempDir(t)}`)).stderr, /several clusters: choose one with --chain/);

  // The restored cluster backs up to the same place, in a chain of its own.
  const restored = await place.restored([`--chain=${lost.name}`], [...place.flags, ...quick, ...short]);
  deepEqual(await contentOf(restored), lostContent);
  await untilSaved(restored);
  deepEqual((await chainFiles(place.repository)).slice(0, 2), [lost, current]);
});

for (const flags of [[], ['--force-new-cluster']]) {
  test(`a copy of a quiet member does not take over its backup ${flags}`, async (t) => {
    const place = folderPlace(t);
    const original = await startMember(t, { flags: [...place.flags, ...quick] });
    await putSome(original, 'real');
    await untilSaved(original);
    const dataDir = join(tempDir(t), 'copy');
    original.pause();
    cpSync(original.dataDir, dataDir, { recursive: true });
    const copy = await startMember(t, { dataDir, flags: [...original.flags, ...flags] });
    for (const prefix of ['rehearsal', 'again']) {
      await putSome(copy, prefix);
      await untilSaved(copy);
      await copy.restart();
    }
    await copy.stop();
    original.resume();
    await putSome(original, 'later');
    if (flags.length === 0) await newChainLine(original, /another copy of this cluster/);
    await untilSaved(original);

    const chains = await chainFiles(place.repository);
    equal(chains.length, 2);
    match((await place.tool('restore', `--data-dir=${tempDir(t)}`)).stderr, /choose one with --chain/);
    const restored = await place.restored([`--chain=${chains[flags.length === 0 ? 1 : 0].name}`]);
    deepEqual(await contentOf(restored), await contentOf(original));
  });
}

for (const backsUpWhileForced of [true, false]) {
  const when = backsUpWhileForced ? 'at the forced start' : 'only after a restart without the flag';
  test(`no chain crosses a raised revision, if backups resume ${when}`, async (t) => {
    const place = folderPlace(t);
    const flags = [...place.flags, ...quick];
    const cluster = await startCluster(t, { programs: Array(3).fill('quorate'), flags });
    const [survivor] = cluster.members;
    await putSome(survivor, 'before');
    await untilSaved(await activeOf(cluster.members));
    const before = await contentOf(survivor);
    await cluster.stop('SIGKILL');
    survivor.flags = [...(backsUpWhileForced ? flags : []), '--force-new-cluster'];
    await survivor.restart();
    await putSome(survivor, 'forced');
    if (backsUpWhileForced) await untilSaved(survivor);
    await Object.assign(survivor, { flags }).restart();
    await putSome(survivor, 'after');
    await untilSaved(survivor);

    const chains = await chainFiles(place.repository);
    const restoredFrom = async ({ name }) => contentOf(await place.restored([`--chain=${name}`]));
    deepEqual([await restoredFrom(chains[0]), await restoredFrom(chains.at(-1))], [before, await contentOf(survivor)]);
  });
}
