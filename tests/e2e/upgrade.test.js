// Proves: a cluster with users, quotas and continuous backups goes from the last release to this version, back by replacing
// its members, and forward again, under writes and with the commands of docs/how-to/upgrades.md and draining.md. Nothing
// is lost, every member enforces the permissions and the quotas all along, and both versions restore the backup. A sole
// member goes back by a snapshot. `UPGRADE_ROUNDS` sets how often the cluster goes back and forward again.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededPart } from '../../tools/test/seeded-part.ts';
import { contentOf, folderPlace, restoreFlagsOf, untilSaved } from '../harness/backup-places.js';
import { startCluster } from '../harness/cluster.js';
import { prefix, Workload } from '../harness/history/workload.js';
import { serves } from '../harness/kill-points.js';
import { Member } from '../harness/member.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf, root } from '../harness/programs.js';
import { lastRelease, releasedProgram } from '../harness/releases.js';
import { tempDir } from '../harness/scope.js';
import { call, fillState, logIn, readState, restorable } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const rounds = Number(process.env.UPGRADE_ROUNDS ?? 1);
const rate = 700;
/** A member misses this many writes while it is down. */
const missedWrites = 200;

const asRoot = '--user=root:secret';
/** No write fits into the first rule, and the workload's keys count against the second. */
const quotas = {
  rules: [
    { prefix: 'small/', liveBytes: '1KiB' },
    { prefix, keys: 1_000_000 },
  ],
};

const lines = ['docs/how-to/upgrades.md', 'docs/how-to/draining.md']
  .flatMap((page) => readFileSync(join(root, page), 'utf8').split('\n'))
  .map((line) => line.trim());

/** Returns the manual's command line that begins with these words. `values` replace the words that the reader would. */
function lineOf(beginning, values) {
  const line = lines.find((each) => each.startsWith(beginning));
  ok(line, `the manual has no command ${beginning}`);
  return line.split(' ').map((word) => values[word] ?? word);
}

const documented = (beginning, values, ...flags) => run(commandOf(...lineOf(beginning, values), asRoot, ...flags));

/** Starts the last release. Its tokens are signed, so that they survive the restarts. */
async function startReleased(t, place, flags) {
  const [keyFile, quotasFile] = ['token.key', 'quotas.json'].map((name) => join(tempDir(t), name));
  writeFileSync(keyFile, 'a key for signing tokens');
  writeFileSync(quotasFile, JSON.stringify(quotas));
  const authFlags = ['--bcrypt-cost=4', `--auth-token=jwt,sign-method=HS256,priv-key=${keyFile},ttl=1h`];
  const cluster = await startCluster(t, {
    programs: Array(3).fill(releasedProgram),
    flags: [...flags, ...authFlags, `--quotas-file=${quotasFile}`, ...place.flags, '--backup-interval=200ms'],
  });
  const [url] = cluster.urls;
  await call(url, 'roleAdd', { name: 'reader' });
  await call(url, 'roleGrantPermission', { name: 'reader', perm: { permType: 'READ', key: btoa('public') } });
  for (const [name, role] of Object.entries({ root: 'root', alice: 'reader' })) {
    await call(url, 'userAdd', { name, password: 'secret' });
    await call(url, 'userGrantRole', { user: name, role });
  }
  await call(url, 'authEnable');
  return cluster;
}

/** None of these requests changes a key, so the workload's history stays complete. */
async function checkLimits({ members }) {
  for (const { url } of members) {
    const { token } = await call(url, 'authenticate', { name: 'alice', password: 'secret' });
    const key = btoa('public');
    await call(url, 'range', { key }, token);
    await rejects(call(url, 'put', { key }, token), /permission(%20| )denied/);
    await rejects(call(url, 'range', { key }), /user(%20| )name/);
    const large = { key: btoa('small/key'), value: btoa('x'.repeat(100_000)) };
    await rejects(call(url, 'put', large, await logIn(url)), /quota(%20| )exceeded/);
  }
  const checksums = await Promise.all(members.map((member) => member.metric('quorate_tenant_rules_checksum')));
  equal(new Set(checksums).size, 1, 'all members report the same quotas');
}

async function checkBackup(t, place, cluster, program) {
  const leader = await cluster.leader();
  await untilSaved(leader);
  const restored = await Member.create(t, { program });
  const tool = program.replace('quorate', 'quorateutl');
  await outputOf(commandOf(tool, 'backup', 'restore', place.name, ...restoreFlagsOf(restored)));
  await restored.start().ready();
  const content = await contentOf(leader, asRoot);
  ok(content.length > 0);
  deepEqual(await contentOf(restored, asRoot), content);
  await restored.stop('SIGKILL');
}

async function prepare(t, cluster) {
  const values = { URL_OF_A_MEMBER: cluster.urls[0], 'before-upgrade.db': join(tempDir(t), 'backup.db') };
  await documented('quoratectl snapshot save', values);
  await outputOf(commandOf('quorateutl', 'snapshot', 'status', values['before-upgrade.db']));
  const { stdout } = await documented('quoratectl endpoint status', values);
  match(stdout, new RegExp(`${(await cluster.leader()).endpoint} .* true `));
}

async function drain(member) {
  await waitFor(`the drain of ${member.name}`, async () => {
    const { code } = await documented('quoratectl member drain', { m1: member.name }, `--endpoints=${member.url}`);
    return code === 0;
  });
}

/** A leader keeps its log for 30 s after it has sent a snapshot, and more entries for a member that it reached lately. */
async function untilLogIsDropped(workload) {
  await sleep(31_000);
  await workload.writes(4 * missedWrites);
}

/** Removes a stopped member, and starts it again as a new one without data. */
async function rejoin(cluster, member) {
  const other = cluster.members.find((each) => each !== member);
  const etcd = other.connect({ auth: { user: 'root', password: 'secret' } });
  const retried = (what, change) => waitFor(what, () => change().then(Boolean, () => false));
  const find = async () => (await etcd.cluster.members()).find(({ peerUrls }) => peerUrls.includes(member.peerUrl));
  const { id } = await find();
  await retried('the removal', () => etcd.cluster.remove(id).then(() => true));
  rmSync(member.dataDir, { recursive: true });
  await retried('the addition', () => etcd.cluster.add([member.peerUrl], { isLearner: true }));
  await cluster.join(member).ready();
  await retried('the promotion', async () => etcd.cluster.promote((await find()).id).then(() => true));
  await etcd.close();
}

/** The first member is killed instead of drained and stopped, because machines fail during upgrades too. */
async function replaceAll(cluster, workload, program, needsSnapshot) {
  const leader = await cluster.leader();
  const order = [...cluster.members.filter((member) => member !== leader), leader];
  for (const member of order) {
    if (member !== order[0] || member === (await cluster.leader())) await drain(member);
    await member.stop(member === order[0] ? 'SIGKILL' : 'SIGTERM');
    await workload.writes(missedWrites);
    const goesBack = program === releasedProgram;
    if (needsSnapshot && !goesBack) await untilLogIsDropped(workload);
    member.program = program;
    await (goesBack ? rejoin(cluster, member) : cluster.start(member).ready());
    if (needsSnapshot) await member.process.logged('applied snapshot');
    const endpoint = `--endpoints=${member.url}`;
    await waitFor('health', async () => (await documented('quoratectl endpoint health', {}, endpoint)).code === 0);
    await checkLimits(cluster);
  }
}

function testUpgrade(how, flags) {
  test(`a cluster upgrades and goes back under writes, and members catch up from ${how}`, async (t) => {
    const place = folderPlace(t);
    const cluster = await startReleased(t, place, flags);
    const workload = await Workload.open(t, cluster, { rate, token: await logIn(cluster.urls[0]) });
    await prepare(t, cluster);
    const passes = ['quorate', ...Array.from({ length: rounds }, () => [releasedProgram, 'quorate']).flat()];
    for (const [pass, program] of passes.entries()) {
      // Once in each direction, because each snapshot costs 30 s.
      const needsSnapshot = how === 'snapshots' && pass < 2;
      const { problems, counts } = await workload.round(() => replaceAll(cluster, workload, program, needsSnapshot));
      // The writers use every member, and a replaced one is a learner at first.
      const isExpected = (problem) => program === releasedProgram && problem.endsWith('rpc not supported for learner');
      deepEqual(
        problems.filter((problem) => !isExpected(problem)),
        [],
      );
      t.diagnostic(`to ${program}: ${JSON.stringify(counts)}`);
      await checkBackup(t, place, cluster, program);
    }
    equal((await place.chains()).length, 1, 'the backup goes on in one chain');
    for (const member of cluster.members) {
      equal(await member.metric('quorate_repairs_total'), 0);
      await member.stop();
      match(await outputOf(commandOf('quorateutl', 'verify', '--data-dir', member.dataDir)), /no damage found/);
    }
  });
}

const ways = {
  'the log': ['--snapshot-count=500'],
  snapshots: ['--snapshot-count=50', '--snapshot-catchup-entries=50'],
};
for (const [how, flags] of seededPart(Object.entries(ways))) testUpgrade(how, flags);

test('users, leases, alarms and v2 keys of a sole member survive the way back to the last release', async (t) => {
  const kinds = { users: true, v2: true };
  const member = await Member.create(t, { flags: ['--snapshot-count=20', '--enable-v2', '--bcrypt-cost=4'] });
  await member.start().ready();
  await fillState(member.url, kinds);
  const state = await readState(member.url, kinds);
  await member.stop();
  const values = { 'going-back.db': join(tempDir(t), 'going-back.db'), DATA_DIR: member.dataDir };
  const save = lineOf('quorateutl snapshot save', values);
  await outputOf(commandOf(...save));
  rmSync(member.dataDir, { recursive: true });
  const restore = ['snapshot', 'restore', values['going-back.db'], '--bump-revision=0', ...restoreFlagsOf(member)];
  await outputOf(commandOf(`quorateutl-${lastRelease.commit}`, ...restore));
  member.program = releasedProgram;
  ok(await serves(member), member.process.tail);
  deepEqual(restorable(await readState(member.url, kinds)), restorable(state));
});
