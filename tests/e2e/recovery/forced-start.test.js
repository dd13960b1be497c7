// Proves: `--force-new-cluster` raises the revision once if the member may lack writes, and keeps everything else.
// Members of any program that join later reach the same state.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ctlJson } from '../../harness/backup-places.js';
import { startCluster } from '../../harness/cluster.js';
import { Member } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { releasedProgram } from '../../harness/releases.js';
import { requireRoot } from '../../harness/root.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const force = '--force-new-cluster';
const bump = 1_000_000_000;
const three = Array(3).fill('quorate');
const headerOf = async (member, ...flags) => (await ctlJson(member, 'get', 'kept', ...flags)).header;
const restartWith = (member, flags) => Object.assign(member, { flags }).restart();

/** Ends the cluster after writes that one follower has missed. Returns it, its revision, and the cluster's. */
async function leaveLagging(cluster) {
  const leader = await cluster.leader();
  const survivor = cluster.members.find((member) => member !== leader);
  const { revision } = await survivor.connect().put('kept', 'yes');
  await survivor.stop('SIGKILL');
  const etcd = leader.connect();
  let seen;
  for (let i = 0; i < 5; i++) seen = (await etcd.put('lost', '')).revision;
  await cluster.stop('SIGKILL');
  cluster.members = [survivor];
  return { survivor, revision, seen };
}

test('a survivor that lagged raises its revision once, and keeps its IDs, leases, users and v2 keys', async (t) => {
  const flags = ['--enable-v2'];
  const cluster = await startCluster(t, { programs: three, flags });
  const [first] = cluster.members;
  const lease = await ctlJson(first, 'lease', 'grant', '600');
  await first.connect().auth.addRole('kept');
  await waitFor('v2', async () => (await fetch(`${first.url}/v2/keys/old?value=precious`, { method: 'PUT' })).ok);
  const idsOf = ({ cluster_id, member_id }) => [cluster_id, member_id];
  const ids = await Promise.all(cluster.members.map(async (member) => [member, idsOf(await headerOf(member))]));
  const { survivor, revision, seen } = await leaveLagging(cluster);

  await restartWith(survivor, [...flags, force]);
  match(survivor.process.stderr, /raising the revision and compacting the history/);
  const etcd = survivor.connect();
  await rejects(etcd.get('lost', { revision: seen }), /compacted/);
  for (const more of [[force], []]) {
    await survivor.stop('SIGKILL');
    await restartWith(survivor, [...flags, ...more]);
    const header = await headerOf(survivor);
    deepEqual([header.revision, idsOf(header)], [revision + bump, new Map(ids).get(survivor)]);
    const { pairs } = await survivor.connect().list({ prefix: '' });
    deepEqual([pairs.map(({ key }) => key), await survivor.connect().auth.roles()], [['kept'], ['kept']]);
    deepEqual((await survivor.connect().leases.list()).map(Number), [lease.ID]);
    equal((await (await fetch(`${survivor.url}/v2/keys/old`)).json()).node.value, 'precious');
  }
});

test('members that join later get the raised revision and the same hash', async (t) => {
  const cluster = await startCluster(t, { programs: three });
  const { survivor, revision } = await leaveLagging(cluster);
  await restartWith(survivor, [force, '--strict-reconfig-check=false']);
  const etcd = survivor.connect();
  const stateOf = async (member) => {
    const header = await headerOf(member);
    return [header.revision, (await member.connect().maintenance.hash({ revision: header.revision })).hash];
  };
  let writes = 0;
  for (const program of ['etcd', 'quorate', releasedProgram]) {
    const member = await Member.create(t, { program, name: program });
    await etcd.cluster.add([member.peerUrl]);
    await cluster.join(member).ready();
    equal((await etcd.put('later', program)).revision, revision + bump + ++writes);
    deepEqual(await stateOf(member), await stateOf(survivor));
  }
});

test('one of two voters keeps its revision and its history', async (t) => {
  const cluster = await startCluster(t, { programs: ['quorate', 'quorate'] });
  const [member] = cluster.members;
  const { revision } = await member.connect().put('kept', 'old');
  await member.connect().put('kept', 'new');
  await cluster.stop('SIGKILL');
  await restartWith(member, [force]);
  equal((await headerOf(member)).revision, revision + 1);
  equal((await member.connect().get('kept', { revision }))?.text(), 'old');
});

test('a disk without space for the new database changes nothing', async (t) => {
  requireRoot('to mount a small disk');
  const dir = tempDir(t);
  await outputOf(['mount', '-t', 'tmpfs', '-o', 'size=500m', 'tmpfs', dir]);
  defer(t, () => run(['umount', '-l', dir]));
  const cluster = await startCluster(t, { programs: three });
  const [member] = cluster.members;
  let revision;
  for (let i = 0; i < 40; i++) ({ revision } = await member.connect().put(`key${i}`, 'v'.repeat(1e6)));
  await cluster.stop();
  await outputOf(['cp', '-a', member.dataDir, join(dir, 'data')]);
  const { bavail, bsize } = statfsSync(dir);
  writeFileSync(join(dir, 'ballast'), Buffer.alloc(bavail * bsize - 30e6));
  member.flags = [force, `--data-dir=${join(dir, 'data')}`];
  ok((await member.start().process.ended()) > 0);
  match(member.process.tail, /cannot write the database with the raised revision.*nothing was changed/);
  rmSync(join(dir, 'ballast'));
  await member.start().ready();
  equal((await headerOf(member)).revision, revision + bump);
});
