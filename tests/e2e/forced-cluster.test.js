// @ts-check
// Proves: a cluster of three that was forced to one member grows back to three under a load from Go's client. All members
// have the same keys, hash and member list: the uncommitted writes if this version has forced the log, and none of them
// if etcd or 0.8.0 has. This version also raises the revision. That also holds after going back to the last
// release. A snapshot of the survivor's files has them too.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCluster } from '../harness/cluster.js';
import { GoLoad } from '../harness/history/go-load.js';
import { Member } from '../harness/member.js';
import { outputOf } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { olderProgram, releasedProgram } from '../harness/releases.js';
import { tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

/** @import { Cluster } from '../harness/cluster.js' */
/** @import { Scope } from '../harness/scope.js' */

const lateKeys = ['late/1', 'late/2', 'late/3'];
/** With the usual timeout, a leader on a busy machine may step down before it has logged the late writes. */
const flags = ['--election-timeout=3000'];

/**
 * Kills the followers, and then the leader, once it has logged writes that cannot be committed. Returns the leader.
 *
 * @param {Cluster} cluster
 */
async function loseQuorum(cluster) {
  const survivor = await cluster.leader();
  const etcd = survivor.connect();
  await etcd.auth.addRole('kept');
  const written = () => survivor.metric('etcd_disk_wal_write_bytes_total');
  const before = Number(await written());
  await Promise.all(cluster.members.filter((each) => each !== survivor).map((each) => each.stop('SIGKILL')));
  const valueBytes = 10_000;
  const puts = Promise.allSettled(lateKeys.map((key) => etcd.put(key, 'x'.repeat(valueBytes))));
  await waitFor('the writes in the log', async () => Number(await written()) > before + lateKeys.length * valueBytes);
  // By then, either program has stored its commit index or its applied index.
  await waitFor('the leader to step down', async () => (await survivor.metric('etcd_server_is_leader')) === 0);
  await etcd.close();
  await survivor.stop('SIGKILL');
  ok((await puts).every(({ status }) => status === 'rejected'));
  cluster.members = [survivor];
  return survivor;
}

/**
 * Logs more than a member keeps in memory. The transactions change nothing, so the load's history stays complete.
 *
 * @param {Member} member
 */
async function outgrowLogCache(member) {
  const etcd = member.connect();
  const large = etcd.at('never').put('v'.repeat(500_000));
  for (let i = 0; i < 50; i++) await etcd.txn().if(etcd.at('never').version.equals(1)).then(large).commit();
  await member.process?.logged('saved snapshot to disk');
}

/**
 * Adds a learner, promotes it, and lets the load use it.
 *
 * @param {Scope} scope
 * @param {{ cluster: Cluster, load: GoLoad, name: string }} parts
 */
async function addVoter(scope, { cluster, load, name }) {
  const member = await Member.create(scope, { name, flags });
  const api = (await cluster.leader()).connect().cluster;
  /** @type {(cause: Error) => false} */
  const notYet = (cause) => {
    if (/unhealthy cluster|in sync with leader/.test(cause.message)) return false;
    throw cause;
  };
  await waitFor('the addition', () => api.add([member.peerUrl], { isLearner: true }).then(() => true, notYet));
  cluster.join(member);
  const { id } = await waitFor('its name', async () => (await api.members()).find((each) => each.name === name));
  await waitFor('the promotion', () => api.promote(id).then(() => true, notYet));
  await member.ready();
  await use(load, member);
  return member;
}

/** @type {(load: GoLoad, member: Member) => Promise<void>} */
async function use(load, { name: target, endpoint }) {
  await load.command('connect', { target, endpoints: [endpoint] });
  await load.command('use', { target });
  await load.command('watch', { target });
}

/** @param {Member} member */
async function stateOf(member) {
  const etcd = member.connect();
  const { pairs, revision } = await etcd.list({ prefix: 'late/' });
  const { hash } = await etcd.maintenance.hash({ revision });
  const roles = await etcd.auth.roles();
  return { revision, hash, late: pairs.length, roles, members: await etcd.cluster.members() };
}

for (const { program, successor } of [
  { program: 'quorate', successor: 'quorate' },
  { program: releasedProgram, successor: 'quorate' },
  { program: olderProgram, successor: 'quorate' },
  { program: 'etcd', successor: 'quorate' },
]) {
  test(`a cluster that ${program} forced to one member grows back to three under ${successor}`, async (t) => {
    const cluster = await startCluster(t, { programs: Array(3).fill(program), flags });
    const survivor = await loseQuorum(cluster);
    survivor.flags = [...flags, '--force-new-cluster'];
    await survivor.restart();
    const keepsLog = program === 'quorate' || program === releasedProgram;
    await survivor.process?.logged(
      keepsLog ? 'keeping WAL entries that may have been committed' : 'discarding uncommitted WAL entries',
    );
    if (program !== successor) await Object.assign(survivor, { program: successor, flags }).restart();

    const { revision } = await survivor.connect().list({ prefix: 'late/' });
    equal(revision, keepsLog ? 1e9 + 1 + lateKeys.length : 1);
    const load = await GoLoad.open(t, 1, keepsLog ? revision : 0);
    await use(load, survivor);
    // The rate is low, because a member retains only 5,000 entries. It compacts nothing, so hashes cover all its writes.
    await load.command('start', { workers: 8, rate: 100, keep: 1_000_000 });
    await addVoter(t, { cluster, load, name: 'second' });
    await outgrowLogCache(survivor);
    const third = await addVoter(t, { cluster, load, name: 'third' });
    const { known } = await load.progress();
    await waitFor('further writes', async () => (await load.progress()).known > known + 100);
    const { must, may } = await load.command('stop');
    const { leases } = survivor.connect();
    const lasting = [...must, ...may];
    await waitFor('the short leases to end', async () =>
      (await leases.list()).every((id) => lasting.includes(`${id}`)),
    );

    const [state, ...others] = await Promise.all(cluster.members.map(stateOf));
    deepEqual(others, [state, state]);
    deepEqual([state?.late, state?.roles], [keepsLog ? lateKeys.length : 0, ['kept']]);
    deepEqual(state?.members.map(({ name }) => name).sort(), [survivor.name, 'second', 'third']);
    // The log cannot serve a new member: it lacks the raised revision, or has two entries with the same index and term.
    // 0.8.0 forces in a new term, and keeps the revision.
    equal(await third.snapshotsReceived(), program === olderProgram ? 0 : 1);
    await load.finish(survivor.name);
    const { problems, counts } = await load.check(keepsLog ? lateKeys : []);
    deepEqual(problems, []);
    t.diagnostic(`revision ${state?.revision}, hash ${state?.hash}, ${counts['writes checked']} writes checked`);
  });
}

for (const program of ['quorate', 'etcd']) {
  test(`a snapshot of the files of ${program} has the writes that it did not know to be committed`, async (t) => {
    const survivor = await loseQuorum(await startCluster(t, { programs: Array(3).fill(program), flags }));
    const file = join(tempDir(t), 'rescued.db');
    await outputOf(commandOf('quorateutl', 'snapshot', 'save', file, `--data-dir=${survivor.dataDir}`));
    const member = await Member.create(t, { name: 'default' });
    const place = [`--initial-cluster=default=${member.peerUrl}`, `--initial-advertise-peer-urls=${member.peerUrl}`];
    await outputOf(commandOf('quorateutl', 'snapshot', 'restore', file, `--data-dir=${member.dataDir}`, ...place));
    await member.restart();
    equal((await member.connect().list({ prefix: 'late/' })).pairs.length, lateKeys.length);
  });
}
