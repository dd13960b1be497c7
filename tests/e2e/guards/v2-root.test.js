// Proves: while only the v2 API has users, whatever reveals its store or controls the cluster needs its root, whom
// etcdctl can log in as. Other v3 clients notice nothing.
import { doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Certificates } from '../../harness/certificates.js';
import { startCluster } from '../../harness/cluster.js';
import { Member, startMember } from '../../harness/member.js';
import { outputOf, run } from '../../harness/processes.js';
import { commandOf } from '../../harness/programs.js';
import { tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const flags = ['--enable-v2', '--bcrypt-cost=4', '--enable-pprof'];
const basic = (login) => ({ authorization: `Basic ${btoa(login)}` });
const put = async ({ url }, path, body, headers) =>
  (await fetch(`${url}/v2/${path}`, { method: 'PUT', body: body && JSON.stringify(body), headers })).ok;

async function protect(member) {
  await waitFor('a v2 write', () => put(member, 'keys/a?value=hidden-value'));
  for (const user of ['root', 'ada']) ok(await put(member, `auth/users/${user}`, { user, password: 'pw' }));
  ok(await put(member, 'auth/enable'));
}

/** Returns the output, which begins with "failed" if the command did. */
async function ctl(members, line, { program = 'etcdctl', env } = {}) {
  const endpoints = [members].flat().map(({ url }) => url);
  const command = commandOf(program, `--endpoints=${endpoints}`, ...line.split(' '));
  const { code, stdout, stderr } = await run(command, { env: { ETCDCTL_COMMAND_TIMEOUT: '60s', ...env } });
  return code === 0 ? stdout : `failed: ${stderr}`;
}
const succeeds = async (...args) => doesNotMatch(await ctl(...args), /^failed/);

test('one member', async (t) => {
  const member = await startMember(t, { flags });
  const file = join(tempDir(t), 'saved.db');
  await protect(member);
  const post = (path, headers) => fetch(`${member.url}/v3/${path}`, { method: 'POST', body: '{}', headers });

  await t.test('only root saves a snapshot', async () => {
    for (const user of ['', ' --user=ada:pw', ' --user=root:wrong'])
      match(await ctl(member, `snapshot save ${file}${user}`), /permission denied/);
    for (const program of ['etcdctl', 'quoratectl']) {
      await succeeds(member, `snapshot save ${file} --user=root:pw`, { program });
      ok(readFileSync(file).includes('hidden-value'));
      rmSync(file);
    }
    for (const login of ['ada:pw', 'root:wrong', ':'])
      match(await (await post('maintenance/snapshot', basic(login))).text(), /invalid auth token/);
    match(await (await post('maintenance/snapshot', basic('root:pw'))).text(), /"blob"/);
  });

  await t.test('nobody else controls the cluster, or creates the v3 users who could', async () => {
    const lines = [
      ...['member add m --learner --peer-urls=http://127.0.0.1:1', 'member remove 1', 'member promote 1'],
      ...['member update 1 --peer-urls=http://127.0.0.1:1', 'move-leader 1', 'downgrade enable 3.6'],
      ...['user add root:x', 'user grant-role root root', 'role add r', 'auth enable'],
    ];
    for (const line of lines) match(await ctl(member, line), /permission denied/, line);
    const body = '{"action":"ACTIVATE","alarm":"NOSPACE"}';
    equal((await fetch(`${member.url}/v3/maintenance/alarm`, { method: 'POST', body })).status, 403);
    for (const path of ['auth/user/changepw', 'auth/user/delete', 'maintenance/hash'])
      equal((await post(path)).status, 403, path);
  });

  await t.test('a change of settings needs root', async () => {
    const line = 'config set log-level=warn';
    const options = { program: 'quoratectl' };
    for (const user of ['', ' --user=ada:pw'])
      match(await ctl(member, line + user, options), /^failed: .*0 of 1 members/);
    match(await ctl(member, `${line} --user=root:pw`, options), /log-level is warn/);
  });

  await t.test('a heap snapshot and the log level need root', async () => {
    for (const path of ['/debug/pprof/heap.heapsnapshot', '/config/local/log'])
      for (const headers of [{}, basic('ada:pw')]) equal((await fetch(member.url + path, { headers })).status, 403);
    const request = { method: 'PUT', body: '{"Level":"INFO"}', headers: basic('root:pw') };
    equal((await fetch(`${member.url}/config/local/log`, request)).status, 204);
    const heap = await fetch(`${member.url}/debug/pprof/heap.heapsnapshot`, { headers: basic('root:pw') });
    match(await heap.text(), /^\{"snapshot"/);
  });

  await t.test('the usage names no v2 key or user', async () => {
    for (let i = 0; i < 200; i++) await (await fetch(`${member.url}/v2/keys/private/dir/key`)).text();
    await (await fetch(`${member.url}/v2/keys/`, { headers: basic('root:pw') })).text();
    doesNotMatch(await (await fetch(`${member.url}/quorate/usage`)).text(), /private|user:/);
  });

  await t.test('v3 clients go on, also with a password that is not in force yet', async () => {
    const lines = ['put k v', 'compact 2', 'defrag', 'alarm list', 'member list', 'endpoint hashkv'];
    for (const line of [...lines, 'get k --user=root:future', 'get k --user=root:pw']) await succeeds(member, line);
  });

  await t.test('a token ends with its password or role, and when v3 has users', async () => {
    ok(await put(member, 'auth/users/ada', { user: 'ada', grant: ['root'] }, basic('root:pw')));
    equal((await post('maintenance/hash', basic('ada:pw'))).status, 200);
    ok(await put(member, 'auth/users/ada', { user: 'ada', revoke: ['root'] }, basic('root:pw')));
    ok(await put(member, 'auth/users/root', { user: 'root', password: 'new' }, basic('root:pw')));
    for (const login of ['ada:pw', 'root:pw']) equal((await post('maintenance/hash', basic(login))).status, 401);
    for (const line of ['user add root:v3', 'auth enable']) await succeeds(member, `${line} --user=root:new`);
    equal((await post('maintenance/hash', basic('root:new'))).status, 401);
    await succeeds(member, `snapshot save ${file} --user=root:v3`);
  });
});

test("root's certificate is enough", async (t) => {
  const dir = tempDir(t);
  const certificates = new Certificates(dir);
  const member = await startMember(t, { flags, certificates });
  certificates.issue('root');
  const as = (user) => `--cacert=${dir}/authority.crt --cert=${dir}/${user}.crt --key=${dir}/${user}.key`;
  const v2 = { program: 'quoratectl', env: { ETCDCTL_API: '2' } };
  const asV2 = `--ca-file=${dir}/authority.crt --cert-file=${dir}/root.crt --key-file=${dir}/root.key`;
  await waitFor('a v2 write', async () => !(await ctl(member, `${asV2} user add root:pw`, v2)).startsWith('failed'));
  await succeeds(member, `${asV2} auth enable`, v2);
  match(await ctl(member, `snapshot save ${dir}/saved.db ${as('good')}`), /permission denied/);
  await succeeds(member, `snapshot save ${dir}/saved.db ${as('root')}`);
});

test('a member that has lost the v2 store lets nobody control the cluster, while another member has it', async (t) => {
  const cluster = await startCluster(t, { flags });
  const [lost, ...others] = cluster.members;
  await protect(lost);
  await lost.stop();
  await outputOf(commandOf('quorateutl', 'revert', '--data-dir', lost.dataDir, '--etcd-version=3.7'));
  const { program } = lost;
  await Object.assign(lost, { program: 'etcd', flags: [] }).start().ready();
  await succeeds(lost, 'put k v');
  await lost.stop();
  await Object.assign(lost, { program, flags }).start().ready();
  match(await (await fetch(`${lost.url}/v2/keys/a`)).text(), /without the v2 store/);

  const lines = ['user add root:x', 'auth enable', 'member add m --learner --peer-urls=http://127.0.0.1:1'];
  for (const line of [...lines, 'member remove 1', 'member remove 1 --user=root:pw'])
    match(await ctl(lost, line), /lost the v2 store.*use another member/, line);
  for (const path of ['/debug/pprof/heap.heapsnapshot', '/config/local/log'])
    match(await (await fetch(lost.url + path)).text(), /lost the v2 store/);
  for (const path of ['/members/promote/1', '/quorate/revisions'])
    equal((await fetch(lost.peerUrl + path, { method: 'POST', body: '{}' })).status, 403, path);

  // The way out stays open, even if the member leads.
  const idOf = async (member) => (await ctl(member, 'endpoint status')).split(', ')[1];
  await succeeds(await cluster.leader(), `move-leader ${await idOf(lost)} --user=root:pw`);
  for (const line of ['put k v', `snapshot save ${tempDir(t)}/saved.db`, `move-leader ${await idOf(others[0])}`])
    await succeeds(lost, line);
  const removal = `member remove ${await idOf(lost)} --user=root:pw`;
  await waitFor('the removal', async () => /removed/.test(await ctl(others[0], removal)));
});

test('a cluster', async (t) => {
  const dir = tempDir(t);
  const cluster = await startCluster(t, { flags });
  const leader = await cluster.leader();
  const follower = cluster.members.find((member) => member !== leader);
  await protect(leader);

  await t.test('root adds a learner through any members, and promotes it at a follower', async () => {
    const learner = await Member.create(t, { name: 'm4', flags });
    const line = `member add m4 --learner --peer-urls=${learner.peerUrl} --user=root:pw`;
    const [, id] = await waitFor(
      'the addition',
      async () => /^Member +(\w+)/.exec(await ctl(cluster.members, line)) ?? false,
    );
    await cluster.join(learner).ready();
    for (const { peerUrl } of [leader, follower])
      equal((await fetch(`${peerUrl}/members/promote/${BigInt(`0x${id}`)}`, { method: 'POST' })).status, 403);
    await waitFor('the promotion', async () =>
      /promoted/.test(await ctl(follower, `member promote ${id} --user=root:pw`)),
    );
  });

  await t.test("a member replaces itself with root's password", async () => {
    await follower.stop();
    rmSync(follower.dataDir, { recursive: true });
    writeFileSync(join(dir, 'password'), 'pw');
    follower.flags = [...flags, '--replace-lost-member', `--replace-password-file=${dir}/password`];
    await follower.start().ready();
    match(await (await fetch(`${follower.url}/v2/keys/a`)).text(), /hidden-value/);
  });

  await t.test('root logs in without a quorum', async () => {
    await Promise.all(cluster.members.filter((member) => member !== leader).map((member) => member.stop('SIGKILL')));
    await waitFor('the loss of the leader', async () => (await leader.metric('etcd_server_has_leader')) === 0);
    await succeeds(leader, `snapshot save ${dir}/saved.db --user=root:pw`);
  });
});
