// Proves: a cluster with users keeps serving through restarts, upgrades, changes of membership and repairs, and Raft's
// routes are closed to strangers exactly while every member sends proofs.
import { equal, match, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, startCluster } from '../../harness/cluster.js';
import { freePort, Member } from '../../harness/member.js';
import { outputOf } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import {
  add,
  checkMembers,
  clusterIdAt,
  ctl,
  enableUsers,
  idOf,
  lead,
  quickLogins,
  raftHeaders,
  raftRoutesAt,
  remove,
  startWithUsers,
  unprovenRelease,
} from './peer-access.ts';

const threeOf = ({ members }: Cluster) => members.slice() as [Member, Member, Member];
const restartAs = (member: Member, program: string) => Object.assign(member, { program }).restart();

function damageLog({ dataDir }: Member): void {
  const folder = join(dataDir, 'member', 'wal');
  for (const name of readdirSync(folder).filter((each) => each.endsWith('.wal')))
    writeFileSync(join(folder, name), readFileSync(join(folder, name)).fill(7, 3000, 3200));
}

test('an upgrade, restarts, a crash and a replacement', async (t) => {
  const cluster = await startWithUsers(t, [unprovenRelease, unprovenRelease, unprovenRelease]);
  const [one, two, three] = threeOf(cluster);
  for (const member of cluster.members) {
    await restartAs(member, 'quorate');
    await checkMembers(cluster.members, member === three ? 'closed' : 'open');
  }
  for (const member of cluster.members) await member.restart();
  await checkMembers(cluster.members, 'closed');

  await cluster.stop('SIGKILL');
  await Promise.all([one.start().ready(), two.start().ready()]);
  await checkMembers([one, two], 'closed');
  await remove(cluster, three, one);
  three.start();
  await waitFor('the removed member to exit', () => !three.process?.isRunning);
  match(String(three.process?.stderr), /removed from the cluster/);
  await add(t, cluster, 'm4');
  await checkMembers(cluster.members, 'closed');
  for (const { process } of cluster.members) equal(process?.stderr.includes('--allow-unproven-peers'), false);
});

test('members of etcd and of 0.9.0 stay, join, leave and come back', async (t) => {
  const cluster = await startWithUsers(t, ['etcd', unprovenRelease, 'quorate']);
  const [etcd, old, current] = threeOf(cluster);
  await checkMembers(cluster.members, 'open');
  await restartAs(old, 'quorate');
  await checkMembers(cluster.members, 'open');
  await restartAs(etcd, 'quorate');
  await checkMembers(cluster.members, 'closed');
  for (const program of ['etcd', unprovenRelease]) {
    const joined = await add(t, cluster, `joined-${program}`, program);
    await checkMembers(cluster.members, 'open');
    await remove(cluster, joined, current);
    await checkMembers(cluster.members, 'closed');
  }
  // 0.9.0 cannot open the directory any more, so only etcd can come back under the same ID.
  await etcd.stop();
  await outputOf(commandOf('quorateutl', 'revert', '--data-dir', etcd.dataDir, '--etcd-version=3.7'));
  await Object.assign(etcd, { program: 'etcd' }).start().ready();
  await checkMembers(cluster.members, 'open');
});

for (const [program, flags] of [
  ['quorate', []],
  ['quorate', ['--snapshot-count=5', '--snapshot-catchup-entries=2']],
  [unprovenRelease, []],
] as const)
  test(`a member returns to an unknown leader of ${[program, ...flags].join(' ')}`, async (t) => {
    const cluster = await startWithUsers(t, undefined, flags);
    const [one, , lagging] = threeOf(cluster);
    await add(t, cluster, 'm4');
    await lagging.stop();
    const leader = await add(t, cluster, 'm5', program);
    await lead(cluster, leader);
    for (let i = 0; i < 20; i++) await ctl(one, `put key${i} value`);
    await lagging.start().ready();
    equal(await cluster.leader(), leader);
    if (flags.length > 0) ok(await lagging.snapshotsReceived());
    await checkMembers([lagging, leader], program === 'quorate' ? 'closed' : 'open');
  });

for (const hasUsers of [true, false])
  test(`a repair leaves the routes as they were in a cluster ${hasUsers ? 'with' : 'without'} users`, async (t) => {
    const cluster = await startCluster(t, { flags: quickLogins });
    const [one, two, damaged] = threeOf(cluster);
    const [routes, clusterId] = [hasUsers ? 'closed' : 'open', await clusterIdAt(one)] as const;
    for (let i = 0; i < 20; i++) await ctl(one, `put key${i} ${'v'.repeat(500)}`);
    if (hasUsers) await enableUsers(one);
    await ctl(damaged, 'get key0');
    await cluster.stop();
    damageLog(damaged);

    // No peer runs, so the member has only its own record.
    damaged.start();
    await waitFor('the repair', () => damaged.process?.stderr.includes('asking the other members'));
    equal(await raftRoutesAt(damaged, clusterId), routes);
    for (const member of [one, two]) member.start();
    await waitFor('the end of the repair', async () => {
      // While no server runs, every request gets 503.
      if (hasUsers) match(await raftRoutesAt(damaged, clusterId).catch(() => 'closed'), /^(closed|\d+,503,503,503)$/);
      return damaged.process?.stderr.includes('repaired this member');
    });
    await checkMembers(cluster.members, routes);
  });

test('a member that has lost its disk is replaced', async (t) => {
  const cluster = await startWithUsers(t);
  const [, lost] = threeOf(cluster);
  const passwordFile = join(tempDir(t), 'password');
  writeFileSync(passwordFile, 'pw');
  await lost.stop();
  rmSync(lost.dataDir, { recursive: true });
  lost.flags = [...lost.flags, '--replace-lost-member', `--replace-password-file=${passwordFile}`];
  await lost.start().ready();
  await checkMembers(cluster.members, 'closed');
});

test("`auth enable` ends a stranger's stream, and no member's", async (t) => {
  const cluster = await startCluster(t, { flags: quickLogins });
  const leader = await cluster.leader();
  const [absent, present] = cluster.members.filter((member) => member !== leader) as [Member, Member];
  const [from, to] = [await idOf(absent, leader), await idOf(leader, leader)];
  await absent.stop();
  const headers = { ...raftHeaders(await clusterIdAt(leader)), 'X-Server-From': from, 'X-Raft-To': to };
  const open = (kind: string) =>
    new Promise<IncomingMessage>((resolve) =>
      get(`${leader.peerUrl}/raft/stream/${kind}/${from}`, { headers }, resolve),
    );
  const streams = [await open('message'), await open('msgapp')];
  for (const stream of streams) equal(stream.resume().on('error', () => {}).statusCode, 200);
  const lostStreams = () =>
    present.process?.stderr
      .split('\n')
      .filter((line) => /lost TCP/.test(line) && line.includes(`"remote-peer-id":"${to}"`)).length;
  const before = lostStreams();

  await enableUsers(leader);
  await waitFor('the end of the streams', () => streams.every(({ closed }) => closed), 30_000);
  await checkMembers([leader, present], 'closed');
  equal(lostStreams(), before);
  await ctl(leader, 'auth disable');
  await checkMembers([leader, present], 'open');
});

test('the initial corruption check still compares with the peers', async (t) => {
  const cluster = await startWithUsers(t, undefined, ['--feature-gates=InitialCorruptCheck=true']);
  const [one] = threeOf(cluster);
  await checkMembers(cluster.members, 'closed');
  await one.restart();
  match(String(one.process?.stderr), /initial corruption checking passed/);
  equal(one.process?.stderr.includes('failed hash kv request'), false);
});

for (const hasUsers of [false, true])
  test(`a member that restarts during its first snapshot joins, ${hasUsers ? 'with' : 'without'} users`, async (t) => {
    const flags = [
      ...quickLogins,
      '--snapshot-count=5',
      '--snapshot-catchup-entries=2',
      '--snapshot-send-rate-megabytes=2',
    ];
    const cluster = await startCluster(t, { programs: ['quorate'], flags });
    const leader = await cluster.leader();
    const etcd = leader.connect();
    for (let i = 0; i < 30; i++) await etcd.put(`key${i}`, randomBytes(400_000));
    if (hasUsers) await enableUsers(leader);
    const joiner = await Member.create(t, { name: 'joiner', flags });
    await ctl(leader, `member add joiner --learner --peer-urls=${joiner.peerUrl}`);
    await cluster.join(joiner).process?.logged('receiving database snapshot');
    await joiner.stop();
    equal(joiner.process?.stderr.includes('applied snapshot'), false);

    await joiner.start().ready();
    equal(existsSync(join(joiner.dataDir, 'member', 'joined')), false);
    if (hasUsers) await checkMembers([leader], 'closed');
  });

/** Forwards a port, at 1.5 MB a second while `isSlow` is set. */
function slowLink(t: TestContext, from: number, to: number) {
  const link = { isSlow: true };
  async function* throttle(chunks: AsyncIterable<Buffer>) {
    for await (const chunk of chunks) {
      yield chunk;
      if (link.isSlow) await sleep(chunk.length / 1500);
    }
  }
  const server = createServer((caller) =>
    pipeline(caller, throttle, connect(to, '127.0.0.1'), throttle, caller, () => {}),
  ).listen(from, '127.0.0.1');
  t.after(() => server.close());
  return link;
}

test('a member that restarts while it replays the past URL of its leader joins', async (t) => {
  const leader = await Member.create(t, { name: 'leader', flags: quickLogins, advertisedPeerPort: await freePort() });
  await leader.start().ready();
  const etcd = leader.connect();
  // Many small entries, so that the joiner needs several appends, and no snapshot.
  for (let i = 0; i < 60; i++)
    await Promise.all(Array.from({ length: 20 }, (_, j) => etcd.put(`key${i}-${j}`, randomBytes(8000))));
  await enableUsers(leader);
  const port = await freePort();
  const url = `http://127.0.0.1:${port}`;
  await ctl(leader, `member update ${await idOf(leader, leader)} --peer-urls=${url}`);
  const link = slowLink(t, port, leader.peerPort);

  const flags = [...quickLogins, '--initial-cluster-state=existing'];
  const joiner = await Member.create(t, { name: 'joiner', flags, advertisedPeerPort: await freePort() });
  const links = [link, slowLink(t, Number(new URL(joiner.peerUrl).port), joiner.peerPort)];
  await ctl(leader, `member add joiner --peer-urls=${joiner.peerUrl}`);
  joiner.initialCluster = `leader=${url},joiner=${joiner.peerUrl}`;
  await joiner.start().process?.logged('added member');
  await joiner.stop();
  equal(joiner.process?.stderr.includes('updated member'), false);

  for (const each of links) each.isSlow = false;
  await joiner.start().ready();
});
