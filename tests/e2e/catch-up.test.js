// Proves: new, lagging and damaged members catch up by compressed files, also after a break, and Go members by a database.
// All end with Go's hash. Only a cluster that was founded without a quota has none.

import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createCluster, startCluster } from '../harness/cluster.js';
import { Member } from '../harness/member.js';
import { outputOf } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { releasedProgram } from '../harness/releases.js';
import { call } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const flags = ['--snapshot-count=20', '--snapshot-catchup-entries=20', '--max-learners=2'];
const inSnap = ({ dataDir }, ...names) => join(dataDir, 'member', 'snap', ...names);
const valueFiles = (folder) =>
  (existsSync(folder) ? readdirSync(folder) : [])
    .filter((name) => name.endsWith('.values'))
    .map((name) => join(folder, name));
const bytesIn = (folder) => valueFiles(folder).reduce((sum, path) => sum + statSync(path).size, 0);
const linesOf = ({ process }, message) =>
  process.stderr
    .split('\n')
    .filter((line) => line.includes(`"${message}"`))
    .map((line) => JSON.parse(line));
const flip = (path, at) =>
  writeFileSync(
    path,
    readFileSync(path).map((byte, i) => (i === at ? ~byte : byte)),
  );

async function write(etcd, count, from = 0) {
  for (let i = from; i < from + count; i += 50) {
    const puts = Array.from({ length: 50 }, (_, k) =>
      etcd.at(`key/${i + k}`).put(randomBytes(600).toString('base64').repeat(5)),
    );
    await etcd
      .txn()
      .then(...puts)
      .commit();
  }
}

async function addLearner(t, cluster, options) {
  const member = Object.assign(await Member.create(t, { flags, ...options }), { hasDefaultQuota: false });
  await cluster.members[0].connect().cluster.add([member.peerUrl], { isLearner: true });
  return cluster.join(member);
}

async function promote(leader, { name }) {
  const { cluster } = leader.connect();
  const isPromoted = async () =>
    cluster.promote((await cluster.members()).find((each) => each.name === name).id).then(() => true);
  await waitFor('the promotion', () => isPromoted().catch(() => false));
}

async function agree(members) {
  const { revision } = await members[0].connect().put('mark', '');
  const states = [];
  for (const member of members) {
    await member.ready();
    const etcd = member.connect();
    const { pairs } = await etcd.list({ prefix: 'key/1' });
    const { hash } = await etcd.maintenance.hash({ revision });
    states.push([hash, pairs.map((pair) => pair.text().slice(0, 9)).join(), await etcd.leases.list()]);
  }
  for (const state of states) deepEqual(state, states[0]);
}

test('members catch up by files', async (t) => {
  const cluster = await startCluster(t, {
    programs: ['quorate'],
    flags: [...flags, '--snapshot-send-rate-megabytes=4', '--strict-reconfig-check=false'],
  });
  const [leader] = cluster.members;
  const etcd = leader.connect();
  await write(etcd, 13_000);
  await etcd.put('leased', '', { ttlSeconds: 3600 });
  await etcd.compact((await etcd.delete('key/1')).revision, { physical: true });
  await etcd.maintenance.defragment();
  await write(etcd, 200);
  const { revision } = await etcd.delete({ prefix: 'key/10' });
  // The index is saved before a compaction and further writes.
  await leader.restart();
  await etcd.compact(revision, { physical: true });
  await write(etcd, 100, 150);
  const wholeBytes = bytesIn(inSnap(leader, 'values'));
  ok(wholeBytes < (await etcd.maintenance.status()).databaseBytes / 3);

  const second = await addLearner(t, cluster, { name: 'second' });
  await t.test('a new member resumes after a kill, and fetches a damaged chunk again', async () => {
    await waitFor('half of the files', () => bytesIn(inSnap(second, 'incoming')) > wholeBytes / 2);
    await second.stop('SIGKILL');
    flip(
      valueFiles(inSnap(second, 'incoming')).find((path) => statSync(path).size > 2e6),
      100_000,
    );
    cluster.start(second);
    await promote(leader, second);
    await agree(cluster.members);
    ok(linesOf(leader, 'sent database snapshot')[0].bytes < 0.8 * wholeBytes);
    ok(existsSync(inSnap(second, 'values', 'index')), 'an index that does not fit is deleted');
    deepEqual(
      readdirSync(inSnap(second)).filter((name) => /incoming|snap\.db/.test(name)),
      [],
    );
  });
  await t.test('a Go member gets a database', async () => {
    const transfers = linesOf(leader, 'sending value files').length;
    await promote(leader, await addLearner(t, cluster, { name: 'go', program: 'etcd' }));
    await agree(cluster.members);
    equal(linesOf(leader, 'sending value files').length, transfers);
  });
  const harms = {
    lagging: async () => {
      const before = linesOf(leader, 'saved snapshot to disk').length;
      await waitFor('the log to be cut', () =>
        write(etcd, 50).then(() => linesOf(leader, 'saved snapshot to disk').length > before + 5),
      );
    },
    damaged: () => rmSync(inSnap(second, 'values', 'catalog')),
  };
  // The leader keeps its log for this long after a snapshot.
  await new Promise((resolve) => setTimeout(resolve, 30_000));
  for (const [name, harm] of Object.entries(harms)) {
    await t.test(`a ${name} member gets files`, async () => {
      const transfers = linesOf(leader, 'sending value files').length;
      await second.stop('SIGKILL');
      await harm();
      cluster.start(second);
      await agree(cluster.members);
      ok(linesOf(leader, 'sending value files').length > transfers);
      doesNotMatch(second.process.stderr, /contradicts/);
    });
  }
  await second.stop();
  match(await outputOf(commandOf('quorateutl', 'verify', '--data-dir', second.dataDir)), /no damage found/);
});

test('a damaged block is not passed on', async (t) => {
  const cluster = await startCluster(t, { programs: ['quorate'], flags });
  const [leader] = cluster.members;
  await write(leader.connect(), 10_000);
  flip(valueFiles(inSnap(leader, 'values'))[0], 2_000_000);
  const learner = await addLearner(t, cluster, { name: 'second' });
  await waitFor('the damage to be found', () => /are damaged/.test(leader.process.stderr));
  deepEqual(linesOf(learner, 'received and saved database snapshot'), []);
});

for (const [program, expected] of [
  ['quorate', Infinity],
  [releasedProgram, Infinity],
  ['etcd', 2 ** 31],
]) {
  test(`a cluster that ${program} has founded has a quota of ${expected}, also on a new member`, async (t) => {
    const cluster = await createCluster(t, { programs: [program] });
    const [founder] = cluster.members;
    const quotaOf = async (member) => {
      const { dbSizeQuota } = await call(member.url, 'status');
      equal(dbSizeQuota > 0, true);
      return (await member.metric('quorate_quota_unlimited')) === 1 ? Infinity : Number(dbSizeQuota);
    };
    founder.hasDefaultQuota = false;
    await cluster.boot();
    founder.program = 'quorate';
    await founder.restart();
    const second = await addLearner(t, cluster, { name: 'second' });
    await promote(founder, second);
    deepEqual([await quotaOf(founder), await quotaOf(second)], [expected, expected]);
    second.hasDefaultQuota = true;
    await second.restart();
    equal(await quotaOf(second), 2 ** 31);
  });
}
