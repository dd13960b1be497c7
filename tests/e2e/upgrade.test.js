// Proves: a cluster goes from each release to this version, member by member and under writes, with the commands of
// docs/how-to/upgrades.md. It then goes back and forward again, unless the release is older than any rollback reaches.
// Nothing is lost. `UPGRADE_ROUNDS` sets how often it goes there and back. `UPGRADE_FROM=last` takes only the last
// release of each data format, and `UPGRADE_FROM=rest` only the others.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { dataFormat } from '../../dist/disk/data-dir/data-format.js';
import { startCluster } from '../harness/cluster.js';
import { Workload } from '../harness/history/workload.js';
import { serves } from '../harness/kill-points.js';
import { Member } from '../harness/member.js';
import { outputOf, run } from '../harness/processes.js';
import { commandOf, root } from '../harness/programs.js';
import { lastOfEachFormat, readReleases } from '../harness/releases.js';
import { tempDir } from '../harness/scope.js';
import { call, fillState, logIn, readState } from '../harness/stored-state.js';
import { waitFor } from '../harness/wait.js';

const all = readReleases();
const last = lastOfEachFormat(all);
const chosen = { all, last, rest: all.filter((release) => !last.includes(release)) }[process.env.UPGRADE_FROM ?? 'all'];
ok(chosen, 'UPGRADE_FROM must be all, last or rest');
const releases = chosen.map((release) => ({ ...release, program: `quorate-${release.commit}` }));
const current = { program: 'quorate', dataFormat };
/** The default of `quorateutl rollback`, and the oldest format that it writes. */
const oldestFormat = 2;
const canReturnTo = (release) => release.dataFormat >= oldestFormat;
const rounds = Number(process.env.UPGRADE_ROUNDS ?? 1);
const rates = { puts: 400, gets: 100 };
/** A member misses this many writes while it is down. */
const missedWrites = 200;

const page = readFileSync(join(root, 'docs', 'how-to', 'upgrades.md'), 'utf8');

/** Runs the page's command line that begins with these words. `values` replace the words that the reader would. */
function documented(beginning, values, ...flags) {
  const line = page.split('\n').find((each) => each.startsWith(beginning));
  ok(line, `docs/how-to/upgrades.md has no command ${beginning}`);
  const [program, ...args] = line.split(' ').map((word) => values[word] ?? word);
  return run(commandOf(program, ...args, ...flags));
}

async function rollBack({ dataDir }, release) {
  if (release === current || new RegExp(`${release.commit} .* no command`).test(page)) return;
  const flags = release.dataFormat === oldestFormat ? [] : [`--to-format=${release.dataFormat}`];
  const { code, stdout, stderr } = await documented('quorateutl rollback', { DATA_DIR: dataDir }, ...flags);
  equal(code, 0, stderr);
  const isLowered = release.dataFormat < dataFormat;
  ok(stdout.includes(isLowered ? `now has data format ${release.dataFormat}. Start Quorate ` : 'can start'), stdout);
}

async function prepare(t, cluster) {
  const values = { URL_OF_A_MEMBER: cluster.urls[0], 'before-upgrade.db': join(tempDir(t), 'backup.db') };
  await documented('quoratectl snapshot save', values);
  await outputOf(commandOf('quorateutl', 'snapshot', 'status', values['before-upgrade.db']));
  const { stdout } = await documented('quoratectl endpoint status', values);
  match(stdout, new RegExp(`${(await cluster.leader()).endpoint} .* true `));
}

async function handOver(cluster, leader) {
  const other = cluster.members.find((member) => member !== leader);
  const { header } = await call(other.url, 'status');
  const values = { ID_OF_ANOTHER_MEMBER: BigInt(header.memberId).toString(16), URL_OF_THE_LEADER: leader.url };
  await waitFor('another leader', async () => {
    await documented('quoratectl move-leader', values);
    return (await cluster.leader()) !== leader;
  });
}

/** A leader keeps its log for 30 s after it has sent a snapshot, and more entries for a member that it reached lately. */
async function untilLogIsDropped(workload) {
  await sleep(31_000);
  await workload.writes(4 * missedWrites);
}

/** The first member is killed instead of stopped, because machines fail during upgrades too. */
async function replaceAll(cluster, workload, target, needsSnapshot) {
  const leader = await cluster.leader();
  const order = [...cluster.members.filter((member) => member !== leader), leader];
  for (const member of order) {
    if (member === (await cluster.leader())) await handOver(cluster, member);
    await member.stop(member === order[0] ? 'SIGKILL' : 'SIGTERM');
    await rollBack(member, target);
    await workload.writes(missedWrites);
    if (needsSnapshot) await untilLogIsDropped(workload);
    member.program = target.program;
    await cluster.start(member).ready();
    if (needsSnapshot) await member.process.logged('applied snapshot');
    const values = { URL_OF_A_MEMBER: member.url };
    await waitFor('health', async () => (await documented('quoratectl endpoint health', values)).code === 0);
  }
}

function testUpgrade(from, how, flags) {
  const does = canReturnTo(from) ? 'upgrades and rolls back' : 'upgrades';
  test(`a cluster of ${from.program} ${does} under writes, and members catch up from ${how}`, async (t) => {
    const cluster = await startCluster(t, { programs: Array(3).fill(from.program), flags });
    const workload = new Workload(t, cluster, { rates });
    await prepare(t, cluster);
    const passes = [current, ...Array.from({ length: canReturnTo(from) ? rounds : 0 }, () => [from, current]).flat()];
    for (const [pass, target] of passes.entries()) {
      // Once in each direction, because each snapshot costs 30 s.
      const needsSnapshot = how === 'snapshots' && pass < 2;
      const { problems, counts } = await workload.round(() => replaceAll(cluster, workload, target, needsSnapshot));
      deepEqual(problems, []);
      t.diagnostic(`to ${target.program}: ${JSON.stringify(counts)}`);
    }
    for (const member of cluster.members) {
      equal(await member.metric('quorate_repairs_total'), 0);
      await member.stop();
      match(await outputOf(commandOf('quorateutl', 'verify', '--data-dir', member.dataDir)), /no damage found/);
    }
  });
}

for (const from of releases) testUpgrade(from, 'the log', ['--snapshot-count=500']);

describe('upgrades that mostly wait for a leader to drop its log', { concurrency: 3 }, () => {
  for (const from of releases) testUpgrade(from, 'snapshots', ['--snapshot-count=50', '--snapshot-catchup-entries=50']);
});

const stops = releases.filter(canReturnTo).flatMap((each) => ['SIGTERM', 'SIGKILL'].map((signal) => [each, signal]));

for (const [release, signal] of stops) {
  test(`users, leases, alarms and v2 keys left at ${signal} survive the way back to ${release.program}`, async (t) => {
    const kinds = { users: true, v2: true };
    const member = await Member.create(t, { flags: ['--snapshot-count=20', '--enable-v2', '--bcrypt-cost=4'] });
    await member.start().ready();
    await fillState(member.url, kinds);
    const state = await readState(member.url, kinds);
    await member.stop(signal);
    await rollBack(member, release);
    member.program = release.program;
    ok(await serves(member), member.process.tail);
    deepEqual(await readState(member.url, kinds), state);

    // This changes the catalog, so a seal from before would now look like damage.
    await call(member.url, 'leaseRevoke', { ID: 4 }, await logIn(member.url));
    const changed = await readState(member.url, kinds);
    await member.stop(signal);
    member.program = current.program;
    ok(await serves(member), member.process.tail);
    deepEqual(await readState(member.url, kinds), changed);
  });
}
