// Proves: an administrator can promote a learner at any member with a certificate alone, and can look at a cluster with
// passwords that has lost its quorum, while strangers cannot. A gRPC proxy opens nothing that a member keeps closed.
import { deepEqual, doesNotMatch, equal, match, notEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { freePort, Member, startMember } from '../../harness/member.js';
import { outputOf, run, TestProcess } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const ctl = (member, ...args) => commandOf('quoratectl', `--endpoints=${member.url}`, ...args);

async function enableAuth(command, rootFlag) {
  await outputOf(command('user', 'add', 'root', rootFlag));
  await outputOf(command('user', 'grant-role', 'root', 'root'));
  await outputOf(command('auth', 'enable'));
}

for (const [leaderProgram, learnerProgram] of [
  ['quorate', 'etcd'],
  ['etcd', 'quorate'],
]) {
  test(`a certificate manages members at a follower: leader ${leaderProgram}, learner ${learnerProgram}`, async (t) => {
    const certificates = new Certificates(tempDir(t));
    certificates.issue('root');
    const as = (user, member, ...args) => {
      const files = { cacert: 'authority.crt', cert: `${user}.crt`, key: `${user}.key` };
      const flags = Object.entries(files).map(([flag, file]) => `--${flag}=${certificates.path(file)}`);
      return ctl(member, '--command-timeout=1m', ...flags, ...args);
    };
    const flags = ['--strict-reconfig-check=false'];
    const cluster = await startCluster(t, { programs: [leaderProgram, 'quorate'], certificates, flags });
    const [leader, follower] = cluster.members;
    const leaderId = (await outputOf(as('root', leader, 'endpoint', 'status'))).split(', ')[1];
    if ((await cluster.leader()) !== leader) await outputOf(as('root', follower, 'move-leader', leaderId));
    const root = (...args) => as('root', follower, ...args);
    await enableAuth(root, '--no-password');

    const joining = { program: learnerProgram, name: 'm3', certificates, flags: ['--initial-cluster-state=existing'] };
    const learner = await Member.create(t, joining);
    const added = await outputOf(root('member', 'add', 'm3', '--learner', `--peer-urls=${learner.peerUrl}`));
    const [, id] = added.split(/ +/);
    const promote = (user, which = id) => run(as(user, follower, 'member', 'promote', which));
    match((await promote('root')).stderr, /in sync with leader/);
    match((await promote('root', 'abc')).stderr, /member not found/);
    match((await promote('root', leaderId)).stderr, /can only promote a learner member\n/);

    learner.initialCluster = `${leader.initialCluster},m3=${learner.peerUrl}`;
    learner.start();
    await waitFor('the learner to serve', () => learner.process.stderr.includes('ready to serve client'));
    match((await promote('good')).stderr, /permission denied|user name not found/);
    const promoted = await waitFor('the learner to catch up', async () => {
      const outcome = await promote('root');
      return !outcome.stderr.includes('in sync') && outcome;
    });
    match(promoted.stdout, /promoted/, promoted.stderr);
    equal(await cluster.leader(), leader);
    match(await outputOf(as('root', leader, 'member', 'list')), /m3, .*, false\n/);
    await outputOf(root('member', 'update', id, `--peer-urls=${learner.peerUrl}`));
    await outputOf(root('member', 'remove', id));
  });
}

/** Returns the member that is left of two. */
async function withoutQuorum(t, program) {
  const { members } = await startCluster(t, { programs: [program, 'quorate'], flags: ['--bcrypt-cost=4'] });
  const [left, lost] = members;
  await outputOf(ctl(left, 'user', 'add', 'ada:hers'));
  await enableAuth((...args) => ctl(left, ...args), '--new-user-password=secret');
  match(await outputOf(ctl(left, '--user=root:secret', 'doctor')), /A two-member cluster/);
  await lost.stop('SIGKILL');
  await waitFor('the loss of the leader', async () => (await left.metric('etcd_server_has_leader')) === 0);
  return left;
}

test('a user with a password sees a member that has no quorum', async (t) => {
  const left = await withoutQuorum(t, 'quorate');
  const root = (...args) => run(ctl(left, '--user=root:secret', ...args));
  match((await root('doctor')).stdout, /^No quorum.* Voters responding: 1 of 2\. A quorum needs 2/);
  match((await root('top')).stdout, /^1 of 2 members up/);
  match((await root('endpoint', 'status')).stdout, /etcdserver: no leader/);
  match((await root('member', 'list', '--consistency=s')).stdout, /m2/);
  equal((await root('endpoint', 'hashkv')).code, 0);

  const refusals = [
    [['endpoint', 'status'], /user name is empty/],
    [['--user=root:wrong', 'endpoint', 'status'], /authentication failed/],
    [['--user=ada:hers', 'endpoint', 'hashkv'], /permission denied/],
  ];
  for (const [args, why] of refusals) {
    const { code, stdout, stderr } = await run(ctl(left, ...args));
    deepEqual([code, stdout], [1, '']);
    match(stderr, why);
  }
});

test('the doctor knows that a Go member without a quorum runs', async (t) => {
  const left = await withoutQuorum(t, 'etcd');
  const { code, stderr } = await run(ctl(left, '--user=root:secret', 'doctor'));
  notEqual(code, 0);
  match(stderr, /a member is running at .*, but has no leader/);
});

test('a gRPC proxy keeps no permission that its user has lost, and hides the internal leases', async (t) => {
  const member = await startMember(t, { flags: ['--bcrypt-cost=4', '--enable-v2'] });
  await waitFor('the v2 store', async () => (await fetch(`${member.url}/v2/keys/a?value=1`, { method: 'PUT' })).ok);
  const direct = (...args) => outputOf(ctl(member, '--user=root:secret', ...args));
  await enableAuth((...args) => ctl(member, ...args), '--new-user-password=secret');
  for (const line of [
    'user add ada:hers',
    'role add r',
    'user grant-role ada r',
    'role grant-permission r read a',
    'put a old',
  ])
    await direct(...line.split(' '));
  const address = `127.0.0.1:${await freePort()}`;
  const flags = [`--endpoints=${member.endpoint}`, `--listen-addr=${address}`, '--enable-pprof'];
  const proxy = new TestProcess(commandOf('quorate', 'grpc-proxy', 'start', ...flags));
  defer(t, () => proxy.stop('SIGKILL'));
  await waitFor('the proxy', () => proxy.stderr.includes('started gRPC proxy'));
  const url = `http://${address}`;

  const root = (...args) => run(ctl({ url }, '--user=root:secret', ...args));
  equal((await root('lease', 'list')).stdout, 'found 0 leases\n');
  match((await root('lease', 'revoke', '7632000000000000')).stderr, /lease not found/);
  equal((await root('endpoint', 'status')).code, 0);
  equal((await fetch(`${url}/debug/pprof/heap.heapsnapshot`)).status, 403);

  const watch = new TestProcess(ctl({ url }, '--user=ada:hers', 'watch', 'a', '--rev=1'));
  defer(t, () => watch.stop('SIGKILL'));
  await waitFor('the old value', () => watch.stdout.includes('old'));
  await direct('role', 'revoke-permission', 'r', 'a');
  await direct('put', 'a', 'new');
  await waitFor('the end of the watch', () => !watch.isRunning || watch.stdout.includes('new'));
  doesNotMatch(watch.stdout, /new/);
});
