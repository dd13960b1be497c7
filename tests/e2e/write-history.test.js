// Proves: real members tell when and by whom each revision was written, fill each other's gaps, and show users only to
// root. The record changes no hash, and begins with the upgrade from 0.8.0.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startCluster } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { run } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { olderProgram } from '../harness/releases.js';
import { call } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const ctl = ({ url }, ...words) => run(commandOf('quoratectl', `--endpoints=${url}`, '--command-timeout=2m', ...words));
const as = (member, user) => member.connect({ auth: { user, password: 'secret' } });

async function addUsers({ url }) {
  await call(url, 'roleAdd', { name: 'writer' });
  await call(url, 'roleGrantPermission', { name: 'writer', perm: { permType: 'READWRITE', key: btoa('key') } });
  for (const [name, role] of Object.entries({ root: 'root', ada: 'writer' })) {
    await call(url, 'userAdd', { name, password: 'secret' });
    await call(url, 'userGrantRole', { user: name, role });
  }
  await call(url, 'authEnable');
}

async function timedPut(etcd, value) {
  const sentMs = Date.now();
  await etcd.put('key', value);
  const receivedMs = Date.now();
  return { revision: (await etcd.get('key')).modRevision, sentMs, receivedMs };
}

function checkBounds({ notBefore, notAfter }, { sentMs, receivedMs }) {
  ok(notBefore <= receivedMs && sentMs <= notAfter, `${+notBefore} to ${+notAfter} misses ${sentMs} to ${receivedMs}`);
}

test('a member that has missed writes asks the others, and only root sees users', async (t) => {
  const cluster = await startCluster(t, {
    programs: ['quorate', 'quorate', olderProgram],
    flags: ['--bcrypt-cost=4'],
  });
  const [first, second, late] = cluster.members;
  await addUsers(first);
  const puts = [await timedPut(as(first, 'ada'), 'one')];
  await sleep(2500);
  const between = new Date();
  await sleep(500);
  puts.push(await timedPut(as(second, 'root'), 'two'));
  await waitFor('the old member to catch up', async () => (await as(late, 'root').get('key'))?.text() === 'two');
  const old = await ctl(late, '--user=root:secret', 'history', 'key');
  match(old.stdout, /^revision 2 {2}\(time unknown\) {2}\(user unknown\) {2}one\n/);
  match(old.stderr, /does not record times and users/);
  match((await ctl(late, '--user=root:secret', 'get', 'key', '--time=now')).stderr, /cannot use --time/);

  late.program = 'quorate';
  await late.restart();
  const [root, ada] = [as(late, 'root'), as(late, 'ada')];
  const revisions = puts.map(({ revision }) => revision);
  const writes = await waitFor('the peers', async () => {
    const found = await root.history.writes(revisions);
    return found.every(({ notBefore }) => notBefore) && found;
  });
  deepEqual(
    writes.map(({ user }) => user),
    ['ada', 'root'],
  );
  for (const [at, write] of writes.entries()) checkBounds(write, puts[at]);
  for (const [at, write] of (await ada.history.writes(revisions)).entries()) {
    deepEqual([write.user, write.isLeaseEnd], [undefined, undefined]);
    checkBounds(write, puts[at]);
  }
  equal(await ada.history.revisionAt(between), revisions[0]);
  equal((await ctl(late, '--user=ada:secret', 'get', 'key', `--time=${between.toISOString()}`)).stdout, 'key\none\n');
  match((await ctl(late, '--user=root:secret', 'history', 'key')).stdout, /^revision 2 {2}\S+Z {2}ada {2}one\n/);
  match((await ctl(late, '--user=ada:secret', 'history', 'key')).stdout, /^revision 2 {2}\S+Z {2}one\n/);
  await rejects(late.connect().history.writes(revisions), /user name is empty/);
  await rejects(root.history.writes([0]), TypeError);
  for (const path of ['writes', 'revision-at']) {
    const response = await fetch(`${first.peerUrl}/quorate/history/${path}`, { method: 'POST' });
    equal(response.status, 403, 'the peer port serves only members');
  }

  await Promise.all([first.stop(), second.stop()]);
  await first.start().ready();
  equal((await as(first, 'root').history.writes(revisions))[0].user, 'ada');
});

test('the write history begins with the upgrade from 0.8.0, and the hashes equal those of etcd', async (t) => {
  const flags = ['--bcrypt-cost=4'];
  const [ours, etcd] = await Promise.all([olderProgram, 'etcd'].map((program) => startMember(t, { program, flags })));
  await Promise.all([ours, etcd].map(addUsers));
  /** Alternates between users, which fills several records. */
  const write = async (member, count) => {
    const clients = [as(member, 'ada'), as(member, 'root')];
    for (let i = 0; i < count; i++) await clients[i % 2].put('key', `${i}`);
  };
  const writeBoth = async (count) => {
    await Promise.all([ours, etcd].map((member) => write(member, count)));
    deepEqual(await as(ours, 'root').maintenance.hash(), await as(etcd, 'root').maintenance.hash());
  };
  const usersOf = async (...revisions) => (await as(ours, 'root').history.writes(revisions)).map(({ user }) => user);
  await writeBoth(10);

  ours.program = 'quorate';
  await ours.restart();
  await writeBoth(1000);
  await ours.restart();
  deepEqual(await usersOf(11, 12, 1011), [undefined, 'ada', 'root']);
  const [last] = await as(ours, 'root').history.writes([1011]);
  ok(last.notBefore instanceof Date, 'a graceful stop keeps the last times');
  for (const member of [ours, etcd]) await as(member, 'root').compact(500, { physical: true });
  await writeBoth(2);
  deepEqual(await usersOf(499, 500, 1012), [undefined, 'ada', 'ada']);
});
