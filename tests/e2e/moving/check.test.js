// Proves: `quoratectl migrate check` finds what stands in the way in real clusters and directories of etcd 3.4 to 3.7,
// agrees with what a first start then does, changes nothing, and tells the three outcomes apart by its exit code.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { readdirSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { withRawText } from '../../../dist/wire/messages/generated.js';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { serves } from '../../harness/kill-points.js';
import { freePort, Member, startMember } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { requireRoot } from '../../harness/root.js';
import { defer, tempDir } from '../../harness/scope.js';
import { call, fillState, hashesOf } from '../../harness/stored-state.js';
import { waitFor } from '../../harness/wait.js';

const [ready, blocked, incomplete] = [0, 1, 2];
const quick = ['--bcrypt-cost=4', '--strict-reconfig-check=false'];

async function check(expected, ...args) {
  const { code, stdout, stderr } = await run(commandOf('quoratectl', 'migrate', 'check', ...args));
  equal(code, expected, stdout + stderr);
  return stdout + stderr;
}

const at = ({ url }) => `--endpoints=${url}`;
const filesOf = ({ dataDir }) => `--data-dir=${dataDir}`;

for (const [program, version] of Object.entries({ 'etcd-3.4': 3.4, 'etcd-3.5': 3.5, 'etcd-3.6': 3.6, etcd: 3.7 })) {
  test(`${program} with TLS and users, running and stopped`, async (t) => {
    const certificates = new Certificates(tempDir(t));
    const member = await startMember(t, { program, certificates, flags: quick });
    const { auth } = member.connect();
    await auth.addUser('root', 'secret');
    await auth.grantRole('root', 'root');
    await auth.addUser('good', 'secret');
    await auth.enable();
    const files = { cacert: 'authority.crt', cert: 'good.crt', key: 'good.key' };
    const tls = Object.entries(files).map(([flag, file]) => `--${flag}=${certificates.path(file)}`);
    const said = await check(ready, at(member), ...tls, '--user=root:secret');
    ok(said.startsWith(`1 member, cluster version ${version}.`), said);
    equal(said.includes('migrate finalize'), version < 3.7);
    match(await check(incomplete, at(member), ...tls), /permission denied.*\n.*Run as root/);
    match(await check(incomplete, filesOf(member)), /is in use by a Go etcd/);
    await member.stop('SIGKILL');
    const before = hashesOf(member.dataDir);
    ok((await check(ready, filesOf(member))).includes(`member default: 1 member, cluster version ${version}.`));
    deepEqual(hashesOf(member.dataDir), before);
  });
}

test('the steps follow a move, and a silent member is in its way', async (t) => {
  const cluster = await startCluster(t, { programs: ['etcd-3.5', 'etcd-3.5', 'etcd-3.5'] });
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader);
  const order = async () => {
    const { steps, members } = JSON.parse(await check(ready, at(leader), '-w', 'json'));
    const names = steps.flatMap(({ text }) => /^On (m\d)/.exec(text)?.[1] ?? []);
    return { names, leader: members.find(({ isLeader }) => isLeader).name };
  };
  const first = await order();
  deepEqual([first.names.length, first.names.at(-1)], [3, first.leader]);
  await follower.stop();
  match(await check(blocked, at(leader)), new RegExp(`No response from ${follower.name}`));
  follower.program = 'quorate';
  await follower.start().ready();
  const { names } = await order();
  ok(names.length === 2 && !names.includes(follower.name));
  await follower.stop();
  match(await check(ready, filesOf(follower)), /already a Quorate data directory/);
});

test('a learner is in the way only until it has started', async (t) => {
  const member = await startMember(t, { program: 'etcd-3.5.16', flags: quick });
  const flags = ['--initial-cluster-state=existing'];
  const learner = await Member.create(t, { program: 'etcd-3.5.16', name: 'next', flags });
  const { cluster } = member.connect();
  const { id } = await cluster.add([learner.peerUrl], { isLearner: true });
  match(await check(blocked, at(member)), /was added, but has never started/);
  learner.initialCluster += `,${member.initialCluster}`;
  learner.start();
  await waitFor('the learner', () => learner.process.stderr.includes('ready to serve client requests'));
  match(await check(ready, at(member)), /next is a learner/);
  await waitFor('its promotion', () =>
    cluster.promote(id).then(
      () => true,
      () => false,
    ),
  );
  await member.stop();
  // This version's database still calls it a learner.
  const said = await check(ready, filesOf(member));
  match(said, /2 members/);
  doesNotMatch(said, /is a learner/);
});

test('a cluster of etcd 3.4 must be upgraded first', async (t) => {
  const [member] = (await startCluster(t, { programs: ['etcd-3.4', 'etcd-3.4'] })).members;
  await waitFor('its version', async () => (await (await fetch(`${member.url}/version`)).text()).includes('"3.4.0"'));
  match(await check(blocked, at(member)), /Upgrade all members to etcd 3.5 first/);
  await member.stop();
  match(await check(blocked, filesOf(member)), /Upgrade all members to etcd 3.5 first/);
  member.program = 'quorate';
  equal(await serves(member), false);
});

test('v2 keys of a lone member need --enable-v2, also when they are not served', async (t) => {
  const member = await startMember(t, { program: 'etcd-3.5', flags: ['--enable-v2'] });
  doesNotMatch(await check(ready, at(member)), /The cluster has v2 keys/);
  ok((await fetch(`${member.url}/v2/keys/network?value=precious`, { method: 'PUT' })).ok);
  match(await check(ready, at(member)), /same flags, including --enable-v2/);
  await member.stop();
  member.flags = [];
  await member.start().ready();
  match(await check(ready, at(member)), /If the data directory still holds any/);
  await member.stop();
  match(await check(blocked, filesOf(member), '--', '--name=default'), /Add --enable-v2/);
  await check(ready, filesOf(member), '--', '--enable-v2');
  member.program = 'quorate';
  equal(await serves(member), false);
});

test('v2 keys keep a cluster from moving one by one', async (t) => {
  const [member] = (await startCluster(t, { programs: ['etcd-3.5', 'etcd-3.5'], flags: ['--enable-v2'] })).members;
  ok((await fetch(`${member.url}/v2/keys/network?value=precious`, { method: 'PUT' })).ok);
  match(await check(blocked, at(member)), /only a single-member cluster.*--force-new-cluster/s);
  await member.stop();
  await check(blocked, filesOf(member), '--', '--enable-v2');
  await check(ready, filesOf(member), '--', '--enable-v2', '--force-new-cluster');
});

test('an alarm', async (t) => {
  const member = await startMember(t, { program: 'etcd-3.5' });
  await fillState(member.url, {});
  match(await check(blocked, at(member)), /database of default is full/);
  await member.stop();
  match(await check(blocked, filesOf(member)), /default has raised the alarm NOSPACE/);
});

test('a database near its quota, and beyond it', async (t) => {
  const member = await startMember(t, { program: 'etcd-3.5' });
  const etcd = member.connect();
  for (let i = 0; i < 4; i++) await etcd.put(`key/${i}`, 'x'.repeat(1_050_000));
  await member.stop();
  match(await check(blocked, filesOf(member), '--', '--quota-backend-bytes=4000000'), /its quota is 4.0 MB/);
  await member.start().ready();
  const { databaseBytesInUse } = await etcd.maintenance.status();
  await member.stop();
  member.flags = [`--quota-backend-bytes=${Math.round(databaseBytesInUse * 1.1)}`];
  await member.start().ready();
  match(await check(ready, at(member)), /MB in use, and its quota is/);
});

test('a v2 key that is too deep', async (t) => {
  const member = await startMember(t, { program: 'etcd-3.5', flags: ['--enable-v2'] });
  ok((await fetch(`${member.url}/v2/keys${'/a'.repeat(101)}?value=deep`, { method: 'PUT' })).ok);
  await member.stop();
  match(await check(blocked, filesOf(member), '--', '--enable-v2'), /more than 100 levels/);
  member.program = 'quorate';
  equal(await serves(member), false);
});

test('flags, a file, a log elsewhere, and damage', async (t) => {
  const walDir = join(tempDir(t), 'wal');
  const member = await startMember(t, { program: 'etcd-3.6', flags: [`--wal-dir=${walDir}`] });
  await member.stop();
  match(await check(blocked, filesOf(member)), /There is no log in/);
  const flags = ['--', '/usr/bin/etcd', `--wal-dir=${walDir}`, '--experimental-initial-corrupt-check=true'];
  match(await check(ready, filesOf(member), ...flags), /experimental-initial-corrupt-check.* is accepted/);
  match(await check(blocked, filesOf(member), ...flags, '--nmae=a', '--heartbeat-interval=x'), /nmae.*heartbeat/s);
  const file = join(tempDir(t), 'etcd.yaml');
  writeFileSync(file, `wal-dir: ${walDir}\n`);
  await check(ready, filesOf(member), `--config-file=${file}`);
  match(await check(blocked, filesOf(member), `--config-file=${file}.lost`), /would not start.*etcd.yaml.lost/);
  truncateSync(join(member.dataDir, 'member', 'snap', 'db'), 5000);
  match(await check(blocked, filesOf(member), `--wal-dir=${walDir}`), /db is damaged/);
});

test('a disk without room', async (t) => {
  requireRoot('to mount a small disk');
  const dir = tempDir(t);
  await outputOf(['mount', '-t', 'tmpfs', '-o', 'size=220m', 'tmpfs', dir]);
  defer(t, () => run(['umount', '-l', dir]));
  const member = await startMember(t, { program: 'etcd', dir });
  await member.stop();
  writeFileSync(join(dir, 'ballast'), Buffer.alloc(statfsSync(dir).bavail * statfsSync(dir).bsize - 20e6));
  const [needs] = /needs \d+ MB of free space/.exec(await check(blocked, filesOf(member)));
  member.program = 'quorate';
  equal(await serves(member), false);
  ok(member.process.tail.includes(needs), member.process.tail);
});

test('nothing to check', async (t) => {
  const dir = tempDir(t);
  match(await check(incomplete, `--data-dir=${dir}`), /is not a data directory/);
  deepEqual(readdirSync(dir), []);
  const nobody = [`--endpoints=127.0.0.1:${await freePort()}`, '--command-timeout=1s'];
  match(await check(incomplete, ...nobody), /no response from.*add --data-dir/s);
  match(await check(128, dir), /takes a directory with --data-dir/);
});

test('with authentication, an older patch release is in the way of a rolling move only', async (t) => {
  const cluster = await startCluster(t, { programs: ['etcd-3.5.16', 'etcd-3.5.16'], flags: quick });
  const [member] = cluster.members;
  const doctor = async (...args) => (await run(commandOf('quoratectl', 'doctor', at(member), ...args))).stdout;
  doesNotMatch((await check(ready, at(member))) + (await doctor()), /3\.5\.30/);
  const { auth } = member.connect();
  await auth.addUser('root', 'secret');
  await auth.grantRole('root', 'root');
  await auth.enable();
  match(await check(blocked, at(member), '--user=root:secret'), /Upgrade etcd to 3\.5\.30/);
  match(await doctor('--user=root:secret'), /Upgrade etcd to 3\.5\.30/);
  await cluster.stop();
  match(await check(ready, filesOf(member)), /An etcd before 3\.5\.30/);
});

test('names in Latin-1 are reported, and a role with one survives the conversion', async (t) => {
  const member = await startMember(t, { program: 'etcd-3.5.16', flags: quick });
  const name = 'b\udcfcro';
  const send = (method, body) => withRawText(() => call(member.url, method, body));
  await send('roleAdd', { name });
  await send('userAdd', { name: 'app', password: 'secret' });
  await send('userGrantRole', { user: 'app', role: name });
  match(await check(ready, at(member)), /A role has a name that is not UTF-8/);
  await send('userAdd', { name, password: 'secret' });
  match(await check(blocked, at(member)), /A user has a name that is not UTF-8/);
  await member.stop();
  match(await check(blocked, filesOf(member)), /The user b\ufffdro has a name that is not UTF-8/);
  member.program = 'quorate';
  await member.start().ready();
  match(await outputOf(commandOf('quoratectl', at(member), 'user', 'get', 'app')), /Roles: b\ufffdro/);
});
