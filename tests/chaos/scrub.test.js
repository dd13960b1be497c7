// Proves: damage to the files of running members is found without a request, and so are members whose data differs.
// They are repaired where a majority can help, and named by CORRUPT otherwise. Healthy members raise no alarm.

import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Random } from '../../dist/base/random.js';
import { checkCatalog } from '../../dist/disk/values/stopped-catalog.js';
import { startCluster } from '../harness/cluster.js';
import { Workload } from '../harness/history/workload.js';
import { startMember } from '../harness/member.js';
import { requireRoot } from '../harness/root.js';
import { SmallDisk } from '../harness/small-disk.js';
import { call } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';
import { damageLog, damageValues, falsify, filesOf, flipByte, untilScrubbedClean } from './live-damage.js';
import { blockWith, findBlock } from './value-blocks.ts';

const random = new Random(1);
const scrubbing = ['--scrub-interval=200ms', '--hash-check-interval=0'];
const comparing = ['--hash-check-interval=300ms'];
const [right, wrong] = ['the-right-value', 'the-wrong-value'];

const said = (member, text) => member.process.stderr.split(text).length - 1;
const untilSaid = (member, text, times = 1) =>
  waitFor(`${member.name} to say ${text}`, () => {
    if (!member.process.isRunning) throw new Error(member.process.tail);
    return said(member, text) >= times;
  });
const ownValue = async (member) => (await member.connect().get('key', { serializable: true }))?.text();

/** Resolves when each member has the data in its value files. */
async function fill(members) {
  const etcd = members[0].connect();
  await etcd.put('key', right);
  for (let i = 0; i < 30; i++) await etcd.put(`other/${i}`, `value ${i}`.repeat(50));
  await etcd.put('last', 'the-last-value');
  for (const member of members) {
    await member.connect().get('key');
    if (member.program === 'quorate') await waitFor('the values', () => findBlock(member, 'the-last'));
  }
  return etcd;
}

/** Waits until the cluster has made its own entries, and the member has committed them to its values. */
async function untilCommitted(member) {
  const etcd = member.connect();
  await waitFor('the versions', async () => (await (await fetch(`${member.url}/version`)).json()).storage === '3.7.0');
  await etcd.put('settled', '');
  const { raftAppliedIndex } = await call(member.url, 'status');
  await etcd.maintenance.defragment();
  await waitFor(
    'the commit',
    () => checkCatalog(join(member.dataDir, 'member/snap/values')) >= Number(raftAppliedIndex),
  );
}

/** Returns a text in a record that is too large for the catalog to keep in memory. */
async function storeUnreadRecord({ url }) {
  const post = async (verb, body) =>
    ok((await fetch(`${url}/v3/auth/role/${verb}`, { method: 'POST', body: JSON.stringify(body) })).ok);
  const name = 'r'.repeat(2000);
  await post('add', { name });
  await post('grant', { name, perm: { key: btoa('a-permission') } });
  return 'a-permission';
}

function flipEach(path, text) {
  const bytes = readFileSync(path);
  for (let at = bytes.indexOf(text); at >= 0; at = bytes.indexOf(text, at + 1)) flipByte(path, at + 1);
}

test('the scrub finds damaged and missing values and a damaged catalog, and the member repairs itself', async (t) => {
  const cluster = await startCluster(t, { flags: scrubbing });
  await fill(cluster.members);
  const victim = await cluster.leader();
  const permission = await storeUnreadRecord(victim);
  const damages = [
    () => damageValues(victim, random),
    () => flipEach(filesOf(victim, 'snap/values', 'catalog')[0], permission),
    () => rmSync(filesOf(victim, 'snap/values', '.values')[0]),
  ];
  for (const [i, damage] of damages.entries()) {
    await untilCommitted(victim);
    damage();
    await untilSaid(victim, '"repaired this member"', i + 1);
    await untilScrubbedClean(victim);
    equal(await ownValue(victim), right);
    equal(
      await victim.metric('quorate_scrub_damaged_files_total'),
      i + 1,
      victim.process.stderr.match(/halting.*/g).at(-1),
    );
  }
  ok((await victim.metric('quorate_scrub_last_completed_timestamp_seconds')) > 0);

  const identity = join(victim.dataDir, 'member', 'identity');
  const found = said(victim, 'scrub found a damaged file');
  flipByte(identity, 20);
  await untilSaid(victim, 'scrub found a damaged file', found + 1);
  await untilScrubbedClean(victim);
  for (const other of cluster.members) if (other !== victim) equal(said(other, 'scrub found'), 0);
});

test('a lone member replaces a damaged log and snapshot file by itself, and loses nothing', async (t) => {
  const member = await startMember(t, { flags: [...scrubbing, '--snapshot-count=10'] });
  const etcd = await fill([member]);
  await waitFor('a snapshot', () => filesOf(member, 'snap', '.snap').length > 0);
  flipByte(filesOf(member, 'snap', '.snap').at(-1), 30);
  await untilSaid(member, 'snap: crc mismatch');
  await untilScrubbedClean(member);
  const path = damageLog(member, random);
  await waitFor('the segment to go', () => !existsSync(path));
  await etcd.put('after', 'yes');
  await member.stop('SIGKILL');
  await member.start().ready();
  equal((await etcd.list({ from: '\0' })).pairs.length, 33);
});

test('with --auto-repair=false, damage is only reported', async (t) => {
  const member = await startMember(t, { flags: [...scrubbing, '--auto-repair=false'] });
  const etcd = await fill([member]);
  const path = damageLog(member, random);
  await untilSaid(member, 'the damaged file was not repaired', 2);
  equal(await member.metric('quorate_scrub_damaged_files_total'), 1);
  ok(existsSync(path));
  await etcd.put('still', 'serving');
});

test('damage below the page cache is found', async (t) => {
  requireRoot('to mount ext4');
  const disk = await SmallDisk.mount(t, { megabytes: 32, type: 'ext4' });
  const flags = [...scrubbing, `--data-dir=${join(disk.path, 'data')}`, `--wal-dir=${join(disk.image, '..', 'wal')}`];
  const member = await startMember(t, { flags });
  member.dataDir = join(disk.path, 'data');
  await fill([member]);
  await untilScrubbedClean(member);
  const { file, start, end } = blockWith(member, right);
  flipEach(disk.image, file.bytes.subarray(start, end));
  await untilSaid(member, 'the damaged file was not repaired');
  match(member.process.stderr, /scrub found a damaged file.*\.values.*are damaged/);
  equal(await ownValue(member), right);
});

/** The last member is the one that differs. Resolves to its id. */
async function withFalseMember(t, programs, flags = []) {
  const cluster = await startCluster(t, { programs });
  const etcd = await fill(cluster.members);
  const victim = cluster.members.at(-1);
  const { memberId } = await victim.connect().maintenance.status();
  await Promise.all(cluster.members.map((member) => member.stop()));
  falsify(victim, right, wrong);
  for (const member of cluster.members) {
    if (member.program === 'quorate') member.flags = [...comparing, ...flags];
    cluster.start(member);
  }
  return { cluster, etcd, victim, memberId };
}

const untilCorrupt = (etcd) =>
  waitFor('CORRUPT', async () => {
    const alarms = await etcd.maintenance.alarms().catch(() => []);
    return alarms.length > 0 && alarms.map(({ kind, memberId }) => [kind, memberId]);
  });

for (const others of ['quorate', 'etcd']) {
  test(`a member that differs from two of ${others} rebuilds itself, without an alarm`, async (t) => {
    const { etcd, victim } = await withFalseMember(t, [others, others, 'quorate']);
    await untilSaid(victim, '"repaired this member"');
    await victim.ready();
    equal(await ownValue(victim), right);
    deepEqual(await etcd.maintenance.alarms(), []);
    await etcd.put('still', 'serving');
  });
}

test('a leader that differs rebuilds itself, and checks itself as soon as another member tells it to', async (t) => {
  const { cluster, etcd, victim, memberId } = await withFalseMember(t, Array(3).fill('quorate'), [
    '--hash-check-interval=1h',
  ]);
  const [checker] = cluster.members;
  await checker.stop();
  await cluster.members[1].ready();
  await waitFor('the victim to lead', async () => {
    const leader = await cluster.leader();
    if (leader !== victim) await leader.connect().maintenance.moveLeader(memberId);
    return leader === victim;
  });
  checker.flags = comparing;
  cluster.start(checker);
  await untilSaid(victim, '"repaired this member"');
  await victim.ready();
  equal(await ownValue(victim), right);
  deepEqual(await etcd.maintenance.alarms(), []);
});

test('CORRUPT names a Go member that differs', async (t) => {
  const { etcd, memberId } = await withFalseMember(t, ['quorate', 'quorate', 'etcd']);
  deepEqual(await untilCorrupt(etcd), [['corrupt', memberId]]);
});

test('CORRUPT names a member that differs if repairs are off', async (t) => {
  const { etcd, victim, memberId } = await withFalseMember(t, Array(3).fill('quorate'), ['--auto-repair=false']);
  deepEqual(await untilCorrupt(etcd), [['corrupt', memberId]]);
  equal(await ownValue(victim), wrong);
});

test('without a majority, CORRUPT names member 0, and nobody rebuilds', async (t) => {
  const { cluster, etcd } = await withFalseMember(t, ['quorate', 'quorate']);
  deepEqual(await untilCorrupt(etcd), [['corrupt', 0n]]);
  deepEqual(await Promise.all(cluster.members.map(ownValue)), [right, wrong]);
});

for (const program of ['etcd-3.5', 'etcd-3.6', 'etcd']) {
  test(`no false alarm beside ${program}, across compactions, kills and deletions`, async (t) => {
    const flags = ['--snapshot-count=100'];
    const cluster = await startCluster(t, { programs: [program, program, 'quorate'], flags });
    const [go, , own] = cluster.members;
    await own.stop();
    own.flags = [...flags, '--hash-check-interval=100ms', '--scrub-interval=300ms'];
    await cluster.start(own).ready();
    const workload = await Workload.open(t, cluster, { rate: 1000 });
    const { problems } = await workload.round(async () => {});
    deepEqual(problems, []);
    const etcd = own.connect();
    const metric = 'quorate_hash_last_match_timestamp_seconds';
    for (let round = 0; round < 12; round++) {
      for (let i = 0; i < 10; i++) await etcd.put(`key/${random.below(6)}`, `${round}`);
      // Compactions end on a tombstone, on an empty store, or on a put.
      if (round % 3 > 0) await etcd.delete(round % 3 === 1 ? { prefix: 'key/' } : { from: '\0' });
      await etcd.compact((await etcd.maintenance.status()).revision);
      if (round === 6) {
        await go.stop('SIGKILL');
        await cluster.start(go).ready();
      }
      await untilSaid(own, 'finished scrub', said(own, 'finished scrub') + 1);
    }
    await etcd.put('alive', '');
    const since = Math.ceil(Date.now() / 1000);
    await waitFor('a match', async () => {
      await etcd.put('alive', '');
      return (await own.metric(metric)) >= since;
    });
    doesNotMatch(own.process.stderr, /differs|scrub found|failed to scrub/);
    deepEqual(await etcd.maintenance.alarms(), []);
  });
}
