// Proves: `snapshot save` never saves stale data unless it is told to, and `snapshot restore` reuses no revision.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { connect, createServer } from 'node:http2';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect as connectClient } from '../../../dist/client/index.js';
import { restoreFlagsOf } from '../../harness/backup-places.js';
import { startCluster } from '../../harness/cluster.js';
import { Member } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const save = (urls, file, ...flags) =>
  commandOf('quoratectl', `--endpoints=${urls}`, 'snapshot', 'save', file, ...flags);
const revisionIn = async (file) =>
  JSON.parse(await outputOf(commandOf('quorateutl', 'snapshot', 'status', file, '-w', 'json'))).revision;

async function checkNeedsFlag(t, member, revision) {
  const file = join(tempDir(t), 'stale.db');
  const { code, stderr } = await run(save(member.url, file, '--command-timeout=1s'));
  deepEqual([code, existsSync(file)], [5, false]);
  match(stderr, /--allow-stale/);
  await outputOf(save(member.url, file, '--allow-stale'));
  equal(await revisionIn(file), revision);
}

for (const program of ['quorate', 'etcd']) {
  test(`${program}: a member without a quorum saves only with --allow-stale`, async (t) => {
    const cluster = await startCluster(t, { programs: [program, program] });
    const [member, other] = cluster.members;
    const etcd = member.connect();
    const { revision } = await etcd.put('key', '');
    await other.stop('SIGKILL');
    await checkNeedsFlag(t, member, revision);
    match((await run(save(cluster.urls, join(tempDir(t), 'db'), '--command-timeout=1s'))).stderr, /--allow-stale/);
    await rejects(etcd.maintenance.snapshot({ timeoutMs: 500 }).next());
    const parts = [];
    for await (const part of etcd.maintenance.snapshot({ allowStale: true })) parts.push(part);
    equal(Buffer.concat(parts).length % 512, 32);
  });

  test(`${program}: a learner confirms through the leader, and catches up first`, async (t) => {
    const cluster = await startCluster(t, { programs: [program] });
    const [voter] = cluster.members;
    const etcd = voter.connect();
    const learner = await Member.create(t, { program, name: 'learner' });
    await etcd.cluster.add([learner.peerUrl], { isLearner: true });
    cluster.join(learner);
    await waitFor('the learner', async () => (await etcd.cluster.members()).every(({ name }) => name !== ''));
    const file = join(tempDir(t), 'backup.db');
    const { revision } = await etcd.put('key', '');
    await outputOf(save(learner.url, file));
    equal(await revisionIn(file), revision);
    await voter.stop('SIGKILL');
    await checkNeedsFlag(t, learner, revision);
  });
}

/** Starts a balancer that sends downloads to `stale`, and all other calls to `current`. Returns its URL. */
async function startBalancer(t, current, stale) {
  const [toCurrent, toStale] = [current, stale].map(({ url }) => connect(url).on('error', () => {}));
  const server = createServer().on('stream', (incoming, headers) => {
    const outgoing = (headers[':path'].endsWith('/Snapshot') ? toStale : toCurrent).request({ ...headers });
    const trailers = {};
    for (const stream of [incoming, outgoing]) stream.on('error', () => {});
    outgoing.on('trailers', (received) => Object.assign(trailers, received));
    outgoing.on('response', (received) => {
      if (incoming.destroyed) return;
      incoming.respond({ ...received }, { waitForTrailers: true });
      outgoing.pipe(incoming.on('wantTrailers', () => incoming.sendTrailers(trailers)));
    });
    incoming.pipe(outgoing);
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    for (const session of [toCurrent, toStale]) session.destroy();
    server.close();
  });
  return `http://127.0.0.1:${server.address().port}`;
}

test('a snapshot is not saved if a balancer fetches it from a member that is behind', async (t) => {
  const clusters = await Promise.all([1, 2].map(() => startCluster(t, { programs: ['quorate'] })));
  const [current, stale] = clusters.map(({ members }) => members[0]);
  const url = await startBalancer(t, current, stale);
  const file = join(tempDir(t), 'backup.db');
  await outputOf(save(url, file));
  rmSync(file);
  await current.connect().put('key', '');
  const { code, stderr } = await run(save(url, file));
  deepEqual([code, existsSync(file)], [5, false]);
  match(stderr, /has revision 1, but the cluster has reached 2/);
  const etcd = connectClient(url);
  await rejects(etcd.maintenance.snapshot().next(), /has revision 1/).finally(() => etcd.close());
});

test('members that are restored separately agree on a raised revision, and old watchers are told', async (t) => {
  const cluster = await startCluster(t, { programs: ['quorate', 'quorate'] });
  const [first] = cluster.members;
  const file = join(tempDir(t), 'backup.db');
  const saved = await first.connect().put('key', 'saved');
  await outputOf(save(first.url, file));
  const lost = await first.connect().put('key', 'lost');
  await cluster.stop('SIGKILL');
  for (const member of cluster.members) {
    rmSync(member.dataDir, { recursive: true });
    const said = await outputOf(commandOf('quorateutl', 'snapshot', 'restore', file, ...restoreFlagsOf(member)));
    match(said, /The revision is raised by 1000000000, and all earlier revisions are compacted/);
  }
  await cluster.boot();
  for (const member of cluster.members) {
    const etcd = member.connect();
    const { pairs, revision } = await etcd.list({ prefix: '' });
    deepEqual([pairs.map((pair) => pair.text()), revision], [['saved'], saved.revision + 1e9]);
    await rejects(etcd.watch('key', { revision: lost.revision + 1 }).next(), /compacted/);
  }
  ok((await first.connect().put('key', 'new')).revision > lost.revision);
});
