// Proves: `member drain` and `rebalance` notice a voter that responds to clients, but cannot help or serve them.
import { equal, match } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createCluster, startCluster } from '../../harness/cluster.js';
import { freePort, Member } from '../../harness/member.js';
import { run } from '../../harness/processes.js';
import { commandOf, root } from '../../harness/programs.js';
import { waitFor } from '../../harness/wait.js';

const ctl = (cluster, line) => run(commandOf('quoratectl', `--endpoints=${cluster.urls}`, ...line.split(' ')));

function cut({ links }, a, b) {
  links.blackhole(a, b);
  links.blackhole(b, a);
}

test('a leader must not be stopped while its followers cannot reach each other', async (t) => {
  const cluster = await startCluster(t, { faultyLinks: true });
  const leader = await cluster.leader();
  cut(cluster, ...cluster.members.filter((member) => member !== leader));
  const unreached = async ({ url }) => (await (await fetch(`${url}/quorate/connections?summary`)).json()).unreached;
  await waitFor(
    'a follower to notice',
    async () => (await Promise.all(cluster.members.map(unreached))).flat().length > 0,
  );
  const { code, stderr } = await ctl(cluster, `member drain ${leader.name}`);
  match(stderr, /do not stop m\d: m\d cannot reach m\d\nIt was not drained/);
  equal(code, 1);
});

test('no watch is moved while a voter is cut off', async (t) => {
  const cluster = await startCluster(t, { faultyLinks: true });
  const leader = await cluster.leader();
  const [lonely, other] = cluster.members.filter((member) => member !== leader);
  for (const member of [leader, other]) cut(cluster, lonely, member);
  match(
    (await ctl(cluster, 'rebalance')).stderr,
    new RegExp(`nothing was moved.*: ${lonely.name} cannot complete a write`),
  );
  match((await ctl(cluster, `member drain ${other.name}`)).stderr, /do not stop .*\nIt was not drained/);
  equal((await fetch(`${other.url}/readyz`)).status, 200);
});

for (const role of ['leader', 'follower'])
  test(`a ${role} whose disk has frozen does not count, although nothing has been written since`, async (t) => {
    const slowDisk = join(root, 'tests/harness/slow-disk.cjs');
    const cluster = await startCluster(t, { env: { NODE_OPTIONS: `--require ${slowDisk}` } });
    const leader = await cluster.leader();
    const [drained, follower] = cluster.members.filter((member) => member !== leader);
    const frozen = role === 'leader' ? leader : follower;
    writeFileSync(`${frozen.dataDir}.slow`, '600000');
    const { stderr } = await ctl(cluster, `member drain ${drained.name}`);
    match(
      stderr,
      new RegExp(`do not stop ${drained.name}: .*${frozen.name} (cannot complete a write|does not respond)`),
    );
    await cluster.stop('SIGKILL');
  });

test('a voter whose state cannot be read does not count', async (t) => {
  const cluster = await createCluster(t);
  const httpUrls = [];
  for (const member of cluster.members) {
    httpUrls.push(`http://127.0.0.1:${await freePort()}`);
    member.flags = [...member.flags, `--listen-client-http-urls=${httpUrls.at(-1)}`];
  }
  await cluster.boot();
  const { code, stderr } = await ctl({ urls: [cluster.urls[0], httpUrls[0]] }, 'member drain m1');
  match(stderr, /do not stop m1: .*m2 is in an unknown state.*--listen-client-http-urls/s);
  equal(code, 1);
});

test('nothing is moved while a learner could get the watches, or to a voter that runs etcd', async (t) => {
  const cluster = await startCluster(t, { programs: ['quorate', 'quorate', 'etcd'] });
  match((await ctl(cluster, 'rebalance')).stderr, /nothing was moved, because a voter cannot count its streams/);
  equal((await ctl(cluster, 'member drain m1')).code, 0);
  await ctl(cluster, 'member undrain m1');
  const learner = await Member.create(t, { name: 'm4' });
  const add = `member add m4 --learner --peer-urls=${learner.peerUrl}`;
  await waitFor('the addition', async () => (await ctl(cluster, add)).code === 0);
  await cluster.join(learner).ready();
  for (const line of ['rebalance', 'member drain m1']) match((await ctl(cluster, line)).stderr, /m4 is a learner/);
});
