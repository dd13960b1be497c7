// Proves, against Go etcd and Quorate: a running client notices real restores, takes nothing else for one, and stays
// logged in while passwords and tokens change.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { once } from 'node:events';
import { createWriteStream, rmSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import { connect, HistoryResetError, retry } from '../../../dist/client/index.js';
import { Relay } from '../../../dist/testing/relay.js';
import { startCluster } from '../../harness/cluster.js';
import { startMember } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const flags = ['--heartbeat-interval=20', '--election-timeout=200', '--bcrypt-cost=4'];
const root = { auth: { user: 'root', password: 'secret' } };

/** Takes a backup, and returns the function that restores the member from it. */
async function backUp(t, member, etcd) {
  const file = join(tempDir(t), 'backup.db');
  await pipeline(etcd.maintenance.snapshot(), createWriteStream(file));
  return async (more = ['--bump-revision=0']) => {
    await member.stop('SIGKILL');
    rmSync(member.dataDir, { recursive: true });
    const cluster = [`--initial-cluster=${member.initialCluster}`, `--initial-advertise-peer-urls=${member.peerUrl}`];
    const tool = member.program === 'quorate' ? 'quorateutl' : 'etcdutl';
    await outputOf(commandOf(tool, 'snapshot', 'restore', file, `--data-dir=${member.dataDir}`, ...cluster, ...more));
    await member.start().ready();
  };
}

/** A client whose way to the member can be shut, with the resets that it has reported. */
async function relayed(t, member, options) {
  const relay = await Relay.to(member.url);
  const etcd = connect(relay.url, options);
  defer(t, () => etcd.close().then(() => relay.close()));
  const resets = [];
  etcd.on('historyReset', (error) => resets.push(error.detail));
  return { relay, etcd, resets };
}

async function write(etcd, count) {
  for (let i = 0; i < count; i++) await etcd.put('other', `${i}`);
}

async function enableAuth({ auth }) {
  await auth.addUser('root', 'secret');
  await auth.addRole('root');
  await auth.grantRole('root', 'root');
  await auth.enable();
}

const restores = {
  'a lower revision': { writes: 0, more: [], detail: /revision has gone back/ },
  'a revision that has passed the old one': {
    writes: 60,
    more: [],
    detail: /differs from the write that this client saw|term has gone back/,
  },
  'another cluster id': { writes: 60, more: ['--initial-cluster-token=other'], detail: /id has changed/ },
};

for (const program of ['etcd', 'quorate']) {
  for (const [name, { writes, more, detail }] of Object.entries(restores)) {
    test(`${program}: a restore with ${name} ends watches, leases and locks, and mirrors read anew`, async (t) => {
      const member = await startMember(t, { program, flags });
      await enableAuth(member.connect());
      const { relay, etcd, resets } = await relayed(t, member, root);
      await etcd.put('config/colour', 'blue');
      const lease = await etcd.lease(600);
      const restore = await backUp(t, member, etcd);
      await etcd.put('config/colour', 'red');
      await etcd.put('config/lost', 'x');
      await write(etcd, 20);
      const config = etcd.mirror({ prefix: 'config/' });
      const watch = etcd.watch({ prefix: 'config/' });
      await Promise.all([config.ready, watch.ready]);
      const lock = await etcd.lock('job', { lease });
      const leadership = await etcd.election('boss').campaign('ada', { ttlSeconds: 600 });
      const waiting = etcd.lock('job', { ttlSeconds: 600 });
      await waitFor('the second key', async () => (await etcd.count({ prefix: 'job/' })) === 2);

      relay.shut();
      await restore(['--bump-revision=0', ...more]);
      // This has the same revision as `red` had.
      await member.connect(root).put('config/colour', 'green');
      await write(member.connect(root), writes);
      relay.open();

      await rejects(watch.next(), (error) => error instanceof HistoryResetError && error.is('historyReset'));
      deepEqual([lease.isAlive, lock.isHeld, leadership.isHeld], [false, false, false]);
      ok(lease.signal.reason.cause instanceof HistoryResetError);
      const changes = [];
      config.on('change', ({ key, pair }) => changes.push(`${key}=${pair?.text()}`));
      await config.reached((await etcd.put('elsewhere', '')).revision);
      deepEqual(changes, ['config/colour=green', 'config/lost=undefined']);
      ok((await waiting).isHeld);
      equal(resets.length, 1);
      // quorateutl gives every restored cluster a new id.
      match(resets[0], program === 'quorate' ? /id has changed/ : detail);
    });
  }

  test(`${program}: an idle client can go on after a restore, but not from a lost revision`, async (t) => {
    const member = await startMember(t, { program, flags });
    const { etcd, resets } = await relayed(t, member);
    const restore = await backUp(t, member, etcd);
    await write(etcd, 20);
    await restore();
    const lease = await etcd.lease(600);
    equal(resets.length, 1);
    await rejects(etcd.watch('key', { revision: 20 }).ready, HistoryResetError);
    ok(lease.isAlive);
  });

  test(`${program}: with a raised revision, a lock ends and fencing tokens go on rising`, async (t) => {
    const member = await startMember(t, { program, flags });
    const etcd = member.connect();
    const restore = await backUp(t, member, etcd);
    await write(etcd, 20);
    const first = await etcd.lock('job', { ttlSeconds: 600 });
    await restore(program === 'quorate' ? [] : ['--bump-revision=1000', '--mark-compacted']);
    if (first.isHeld) await once(first.signal, 'abort');
    ok((await etcd.lock('job')).fencingToken > first.fencingToken);
  });

  test(`${program}: a user who may only write notices a restore, and no restart`, async (t) => {
    const member = await startMember(t, { program, flags });
    const admin = member.connect(root);
    await admin.auth.addUser('writer', 'secret');
    await admin.auth.addRole('writer');
    await admin.auth.grantPermission('writer', 'write', 'other');
    await admin.auth.grantRole('writer', 'writer');
    await enableAuth(admin);
    const restore = await backUp(t, member, admin);
    const { etcd, resets } = await relayed(t, member, { auth: { user: 'writer', password: 'secret' } });
    await write(etcd, 20);
    await member.stop('SIGKILL');
    await member.start().ready();
    const lease = await etcd.lease(600);
    await write(etcd, 1);
    deepEqual(resets, []);
    await restore();
    await waitFor('the reset', () => resets.length === 1);
    equal(lease.isAlive, false);
  });

  test(`${program}: a lagging member, a compaction and killed leaders are no restore`, async (t) => {
    const cluster = await startCluster(t, { programs: [program, program, program], faultyLinks: true });
    const leader = await cluster.leader();
    const [behind, third] = cluster.members.filter((each) => each !== leader);
    const relays = await Promise.all([leader, behind, third].map(({ url }) => Relay.to(url)));
    const etcd = connect(
      relays.map(({ url }) => url),
      { order: 'given' },
    );
    defer(t, () => etcd.close().then(() => Promise.all(relays.map((relay) => relay.close()))));
    const resets = [];
    etcd.on('historyReset', (error) => resets.push(error.detail));
    const lock = await etcd.lock('job', { ttlSeconds: 600 });
    for (const other of [leader, third]) await cluster.links.blackhole(other, behind);
    const puts = await Promise.all(Array.from({ length: 200 }, (_, i) => etcd.put('other', `${i}`)));
    const latest = Math.max(...puts.map(({ revision }) => revision));
    await etcd.compact(latest);
    for (const relay of [relays[0], relays[2]]) relay.shut();
    const stale = await retry(() => etcd.list({ prefix: '' }, { serializable: true }));
    ok(stale.revision < latest, 'the member lags');
    await cluster.links.heal();
    for (const relay of relays) relay.open();
    await leader.stop('SIGKILL');
    await retry(() => write(etcd, 5));
    await cluster.start(leader).ready();
    for (const relay of relays) relay.cut();
    await retry(() => write(etcd, 5));
    deepEqual([resets, lock.isHeld], [[], true]);
  });

  test(`${program}: streams log in again, and a password from a callback rotates without a lost lease`, async (t) => {
    const member = await startMember(t, { program, flags });
    let password = 'secret';
    const { relay, etcd } = await relayed(t, member, { auth: async () => ({ user: 'root', password }) });
    const config = etcd.mirror({ prefix: 'config/' });
    await config.ready;
    const lock = await etcd.lock('job', { ttlSeconds: 600 });
    await enableAuth(member.connect());
    await backUp(t, member, etcd);
    await etcd.auth.changePassword('root', 'second');
    password = 'second';
    await backUp(t, member, etcd);

    // The callback learns of the next password late.
    await etcd.auth.changePassword('root', 'third');
    relay.cut();
    for (let i = 0; i < 3; i++) ok((await once(etcd, 'loginError'))[0].is('authFailed'));
    password = 'third';
    await config.reached((await retry(() => etcd.put('config/colour', 'green'))).revision);
    deepEqual([config.get('config/colour')?.text(), lock.isHeld], ['green', true]);
    await rejects(member.connect({ auth: () => root.auth }).lock('job'), /authentication failed/);
  });
}
