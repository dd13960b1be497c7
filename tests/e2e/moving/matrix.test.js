// Proves: a cluster of one or three members moves from each etcd to Quorate and back to the same etcd, in place, by a
// backup and by live replacement. Its data has TLS, users, leases, a compaction, promoted learners, a removed member and
// a restore in its past, and clients write during the rolling ways. After each move, every member has every acknowledged
// write, the same history, users, leases and members, and the cluster has its old version.
//
// One cell: node --test --test-name-pattern='etcd-3.5, 3 members, in place' tests/e2e/moving/matrix.test.js
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { after, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { silentLogger } from '../../../dist/base/logger.js';
import { get } from '../../../dist/net/http-client.js';
import { SecureDialing } from '../../../dist/net/tls/secure-dialing.js';
import { Certificates } from '../../harness/certificates.js';
import { outputOf } from '../../harness/processes.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { MovingCluster } from './moving-cluster.js';

const versions = { 'etcd-3.5.16': '3.5.0', 'etcd-3.5': '3.5.0', 'etcd-3.6': '3.6.0', etcd: '3.7.0' };
const sizes = [1, 3];
const ways = {
  'in place': { move: oneByOne('replaceInPlace'), keepsIds: true },
  'by backup': { move: (cluster, program) => cluster.replaceByBackup(program) },
  'by live replacement': { move: oneByOne('replaceLive') },
};

const password = 'secret';

function oneByOne(method) {
  return async (cluster, program, writes) => {
    writes.start();
    for (const member of [...cluster.members]) {
      await writes.more();
      await cluster[method](member, program);
    }
    await writes.more();
    await writes.stop();
  };
}

/** Puts new keys through all members, and remembers those that were acknowledged. */
class Writes {
  acknowledged = [];
  #cluster;
  #count = 0;
  #writers = [];
  #isWriting = false;

  constructor(scope, cluster) {
    this.#cluster = cluster;
    defer(scope, () => (this.#isWriting = false));
  }

  start() {
    this.#isWriting = true;
    this.#writers = [0, 1, 2].map(async (n) => {
      for (; this.#isWriting; await sleep(40)) await this.put(n).catch(() => {});
    });
  }

  async put(n) {
    const { members } = this.#cluster;
    const key = `written/${this.#count++}`;
    const { revision } = await this.#cluster.client(members[n % members.length]).put(key, key);
    this.acknowledged.push(`${key}=${key}@${revision}`);
  }

  more() {
    const count = this.acknowledged.length;
    return waitFor('more writes', () => this.acknowledged.length >= count + 20);
  }

  async stop() {
    this.#isWriting = false;
    await Promise.all(this.#writers);
  }
}

/** The harness's certificate stands for the user `good`. */
async function fill(etcd) {
  for (const id of [1n, 2n, 3n]) await etcd.leases.grant(7200 + Number(id), { id });
  for (let i = 0; i < 30; i++) await etcd.put(`old/${i % 12}`, `value ${i}`, { lease: BigInt(i % 4) });
  await etcd.auth.addRole('reader');
  await etcd.auth.grantPermission('reader', 'read', { prefix: 'old/' });
  for (const [user, role] of Object.entries({ root: 'root', good: 'root', alice: 'reader' })) {
    await etcd.auth.addUser(user, password);
    await etcd.auth.grantRole(user, role);
  }
  await etcd.auth.enable();
}

const backups = new Map();
const file = { after };
// A hook that is added while a test runs would belong to that test.
defer(file, () => {});

/** The backup of an earlier cluster, which all cells of a version restore. */
async function earlierBackup(program) {
  const cluster = new MovingCluster(file, new Certificates(tempDir(file)));
  await cluster.begin(program);
  await fill(cluster.members[0].connect());
  const backup = await cluster.save();
  await cluster.members[0].stop();
  return backup;
}

async function clusterWithPast(t, { program, size, certificates }) {
  if (!backups.has(program)) backups.set(program, earlierBackup(program));
  const cluster = new MovingCluster(t, certificates);
  await cluster.begin(program, await backups.get(program));
  for (let i = 0; i < size; i++) await cluster.add(program);
  // So a lone member was once a learner, and a cluster of three still has the member that was restored.
  await cluster.remove(cluster.members.at(size === 1 ? 0 : -1));
  await cluster.ask((etcd) => etcd.delete('old/0'));
  const etcd = cluster.members[0].connect();
  await etcd.leases.revoke(3n);
  const { revision } = await etcd.put('old/1', 'newer', { lease: 1n });
  await etcd.compact(revision, { physical: true });
  await etcd.delete('old/4');
  return { cluster, revision: (await etcd.put('old/1', 'newest', { lease: 2n })).revision };
}

/** What no move may change. */
async function stateOf({ auth, leases, maintenance }, revision) {
  const each = async (names, ask) => Promise.all((await names).toSorted().map(async (name) => [name, await ask(name)]));
  return {
    hasAuth: await auth.isEnabled(),
    users: await each(auth.users(), (user) => auth.rolesOf(user)),
    roles: await each(auth.roles(), (role) => auth.permissionsOf(role).catch((error) => error.text)),
    leases: await each(leases.list(), async (id) => {
      const { ttlSeconds, keys } = await leases.status(id, { keys: true });
      return { ttlSeconds, keys: keys.toSorted() };
    }),
    history: (await maintenance.hash({ revision })).hash,
  };
}

const byName = (members) => members.toSorted((a, b) => a.name.localeCompare(b.name));
const membersAt = async (cluster, member) => byName(await cluster.ask((etcd) => etcd.cluster.members(), member));

async function checkMembers(cluster) {
  const listed = await membersAt(cluster);
  deepEqual(
    listed.map(({ name, peerUrls, clientUrls, isLearner }) => [name, peerUrls, clientUrls, isLearner]),
    byName(cluster.members).map(({ name, peerUrl, url }) => [name, [peerUrl], [url], false]),
  );
  for (const member of cluster.members) deepEqual(await membersAt(cluster, member), listed);
  return listed;
}

async function checkWrites(cluster, { acknowledged }) {
  const { revision } = await cluster.ask((etcd) => etcd.put('last', ''));
  const hashes = new Set();
  for (const member of cluster.members) {
    const { pairs } = await cluster.ask((etcd) => etcd.list({ prefix: 'written/' }), member);
    const stored = new Set(pairs.map((pair) => `${pair.key}=${pair.text()}@${pair.modRevision}`));
    const lost = acknowledged.filter((write) => !stored.has(write));
    deepEqual(lost, [], `${member.name} has lost writes`);
    hashes.add((await cluster.ask((etcd) => etcd.maintenance.hash({ revision }), member)).hash);
  }
  equal(hashes.size, 1);
}

async function checkPassword(member) {
  const alice = member.connect({ auth: { user: 'alice', password } });
  equal((await alice.get('old/1'))?.text(), 'newest');
  await rejects(alice.put('old/1', 'mine'), /permission denied/);
  await alice.close();
}

async function clusterVersionAt({ url }, certificates) {
  const dialing = new SecureDialing(certificates.client('good'), silentLogger);
  return waitFor('a cluster version', async () => {
    const { etcdcluster } = JSON.parse((await get(url, '/version', { dialing, timeoutMs: 60_000 })).body);
    return !['not_decided', '3.0.0'].includes(etcdcluster) && etcdcluster;
  });
}

async function moveInAndOut(t, program, size, { move, keepsIds }) {
  const certificates = new Certificates(tempDir(t));
  const { cluster, revision } = await clusterWithPast(t, { program, size, certificates });
  const writes = new Writes(t, cluster);
  const members = await checkMembers(cluster);
  const state = await cluster.ask((etcd) => stateOf(etcd, revision));
  ok(state.hasAuth && state.users.length === 3 && state.leases.length === 2);
  const check = outputOf(cluster.ctl('migrate', 'check'));
  // This cluster moves all the same, because its clients send none of the transactions in question.
  if (program === 'etcd-3.5.16' && size > 1) await rejects(check, /Upgrade etcd to 3\.5\.30 or later first/);
  else match(await check, /Ready to migrate/);
  for (const next of ['quorate', program]) {
    await cluster.ask(() => writes.put(0));
    await move(cluster, next, writes);
    await checkWrites(cluster, writes);
    const listed = await checkMembers(cluster);
    if (keepsIds) deepEqual(listed, members);
    equal(listed.length, size);
    for (const member of cluster.members) {
      equal((await member.series('quorate_heap_used_bytes')).length > 0, next === 'quorate');
      deepEqual(await cluster.ask((etcd) => stateOf(etcd, revision), member), state);
      equal(await clusterVersionAt(member, certificates), versions[program]);
      await checkPassword(member);
    }
  }
  t.diagnostic(`${writes.acknowledged.length} acknowledged writes`);
}

// A cell mostly waits for elections.
describe('to Quorate and back', { concurrency: 3 }, () => {
  for (const program of Object.keys(versions))
    for (const size of sizes)
      for (const [name, way] of Object.entries(ways))
        test(`${program}, ${size} ${size === 1 ? 'member' : 'members'}, ${name}`, (t) =>
          moveInAndOut(t, program, size, way));
});
