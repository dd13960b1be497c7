// Proves: an operator switches between two clusters with TLS, lists and renames a prefix under writes, finds the holder of
// a lock and the instances of a service, and saves a bundle without secrets. What can work against etcd does.
import { deepEqual, doesNotMatch, equal, match, ok } from 'node:assert/strict';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { service } from '../../dist/recipes/index.js';
import { Certificates } from '../harness/certificates.js';
import { startCluster } from '../harness/cluster.js';
import { startMember } from '../harness/member.js';
import { outputOf, run, startProcess } from '../harness/processes.js';
import { commandOf, root } from '../harness/programs.js';
import { tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

/** Returns a `quoratectl` with its own home directory. */
function ctlIn(home, ...always) {
  const options = { cwd: home, env: { XDG_CONFIG_HOME: home } };
  return (...words) => run(commandOf('quoratectl', '--command-timeout=2m', ...always, ...words), options);
}

test('contexts switch between clusters, and keep their credentials to themselves', async (t) => {
  const home = tempDir(t);
  const ctl = ctlIn(home);
  const members = {};
  for (const name of ['prod', 'test']) {
    const certificates = new Certificates(tempDir(t));
    const member = await startMember(t, { certificates, flags: ['--bcrypt-cost=4'] });
    // As PowerShell saves it.
    writeFileSync(join(home, `${name}.password`), `\ufeff${name}-secret\r\n`, 'utf16le');
    const files = { cacert: 'authority.crt', cert: 'good.crt', key: 'good.key' };
    const tls = Object.entries(files).map(([flag, file]) => `--${flag}=${certificates.path(file)}`);
    const login = ['--user=root', `--password-file=${name}.password`];
    const added = await ctl('context', 'add', name, `--endpoints=${member.url}`, ...tls, ...login);
    equal(added.code, 0, added.stderr);
    for (const line of [`user add root:${name}-secret`, 'auth enable', `put name ${name}`])
      equal((await ctl(`--context=${name}`, ...line.split(' '))).code, 0);
    members[name] = { url: member.url, tls };
  }
  const file = join(home, 'quorate', 'contexts.json');
  doesNotMatch(readFileSync(file, 'utf8'), /secret/);

  await ctl('context', 'use', 'prod');
  match((await ctl('context', 'list')).stdout, /^\* +prod +root +https:/m);
  const read = await ctl('get', 'name');
  deepEqual([read.stdout, read.stderr], ['name\nprod\n', '']);
  equal((await ctl('get', 'name', '--context=test')).stdout, 'name\ntest\n');
  equal((await ctl('del', 'other')).stderr, `Context: prod (${members.prod.url})\n`);
  match((await ctl('get', 'name', '--user=root:wrong')).stderr, /authentication failed/);
  equal((await ctl('get', 'name', `--endpoints=${members.prod.url}`)).stdout, 'name\nprod\n');
  const elsewhere = await ctl('get', 'name', `--endpoints=${members.test.url}`, ...members.test.tls);
  match(elsewhere.stderr, /user name is empty|permission denied/);
  match((await ctl('get', 'name', '--context=prodd')).stderr, /no context named "prodd". Did you mean prod\?/);
  equal((await ctl('context', 'add', 'x', '--endpoints=a:1', '--user=root:secret')).code, 128);

  symlinkSync(join(root, 'bin', 'quoratectl.js'), join(home, 'etcdctl'));
  const settings = ['get', 'name', '--debug', '--cert='];
  const asEtcdctl = await run([process.execPath, join(home, 'etcdctl'), ...settings], {
    env: { XDG_CONFIG_HOME: home },
  });
  match(asEtcdctl.stderr, /^ETCDCTL_ENDPOINTS=\[127\.0\.0\.1:2379\]$/m);
  match((await ctl(...settings)).stderr, /^ETCDCTL_ENDPOINTS=\[https:/m);

  writeFileSync(file, `\ufeff${readFileSync(file, 'utf8').replaceAll('\n', '\r\n')}`, 'utf16le');
  match((await ctl('context', 'remove', 'prod')).stdout, /No context is in use now/);
  writeFileSync(file, '{"contexts":');
  match((await ctl('context', 'add', 'x', '--endpoints=a:1')).stderr, /contexts\.json: line \d+: it is not valid JSON/);
  equal(readFileSync(file, 'utf8'), '{"contexts":');
});

for (const program of ['quorate', 'etcd']) {
  test(`ls, cp, mv, locks and services on ${program}`, async (t) => {
    const member = await startMember(t, { program });
    const ctl = ctlIn(tempDir(t), `--endpoints=${member.url}`);
    const etcd = member.connect();
    const lease = await etcd.lease(600);
    await Promise.all(Array.from({ length: 126 }, (_, i) => etcd.put(`app/small/${i}`, 'v', { lease })));
    await Promise.all(Array.from({ length: 400 }, (_, i) => etcd.put(`app/big/${i}`, '0')));
    await etcd.put('app/键\x1b', 'v');
    equal((await ctl('ls', 'app')).stdout, 'NAME        KEYS\napp/big/     400\napp/small/   126\napp/键\\x1b\n');

    await etcd.put('new/7', 'precious');
    const refused = await ctl('mv', '--prefix', 'app/small/', 'new/');
    deepEqual([refused.code, (await etcd.get('new/7')).text()], [1, 'precious']);
    match(refused.stderr, /would overwrite 1 key:\n {2}new\/7 \(newer than its source\)\n/);
    match(
      (await ctl('mv', '--prefix', 'app/small/', 'new/', '--overwrite', '--force-leased')).stdout,
      /^renamed 126 keys in one transaction/,
    );
    equal((await etcd.get('new/7')).lease, lease.id);
    await etcd.put('large', 'x'.repeat(1_500_000));
    match((await ctl('cp', 'large', 'large2')).stdout, /^copied 1 key in one transaction/);

    const written = new Map();
    let isRenaming = true;
    const writing = (async () => {
      for (let i = 1; isRenaming; i++) {
        await etcd.put(`app/big/${(i * 7) % 400}`, `${i}`);
        written.set((i * 7) % 400, `${i}`);
      }
    })();
    const renamed = await ctl('mv', '--prefix', 'app/big/', 'big/');
    isRenaming = false;
    await writing;
    match(renamed.stdout, /^renamed \d+ keys in several transactions, not atomically/);
    await ctl('mv', '--prefix', 'app/big/', 'big/', '--overwrite');
    const { pairs } = await etcd.list({ prefix: 'big/' });
    equal(pairs.length, 400);
    for (const pair of pairs) equal(pair.text(), written.get(Number(pair.key.slice(4))) ?? '0');

    await etcd.election('jobs/leader').campaign('worker-1');
    await service(etcd, 'payments').register('[::1]:8080', { metadata: { zone: 'a' } });
    const address = program === 'etcd' ? '-' : String.raw`127\.0\.0\.1:\d+`;
    for (const prefix of [[], ['jobs']])
      match(
        (await ctl('locks', ...prefix)).stdout,
        new RegExp(`^LOCK .*\\njobs/leader +holds +worker-1 +- +${address} .*s\\n$`),
      );
    match((await ctl('services')).stdout, /^SERVICE .*\npayments +\[::1\]:8080 +\w{16} +\{"zone":"a"\}\n$/);
  });
}

test('any member names the user that holds a lock, and a bundle has no keys or secrets', async (t) => {
  const home = tempDir(t);
  const flags = ['--bcrypt-cost=4', '--initial-cluster-token=confidential-token'];
  const { members } = await startCluster(t, { programs: ['quorate', 'quorate', 'etcd'], flags });
  const ctl = ctlIn(home, `--endpoints=${members[0].url}`, '--user=root:confidential');
  const setUp = ['user add root:confidential', 'user add shop:pw', 'user grant-role shop root', 'auth enable'];
  for (const line of setUp) await ctl(...line.split(' '));
  const shop = members[1].connect({ auth: { user: 'shop', password: 'pw' } });
  await shop.lock('stock');
  await waitFor('the holder', async () =>
    /^stock +holds +- +shop +127\.0\.0\.1:\d+ /m.test((await ctl('locks')).stdout),
  );

  // Without its peers, the member answers a put slowly.
  for (const member of [members[0], members[2]]) member.pause();
  const slow = shop.put('confidential-key', 'confidential-value');
  await new Promise((resolve) => setTimeout(resolve, 300));
  for (const member of [members[0], members[2]]) member.resume();
  await slow;
  const { stdout, stderr } = await ctl('doctor', '--bundle=report.tar.gz');
  match(stdout, /^Releases: Quorate [\d.]+ on m1, m2; etcd 3\.7\.\d+ on m3\.$/m);
  match(stdout, /Saved report\.tar\.gz/);
  match(stderr, /the bundle lacks settings of m3: it runs etcd/);
  const names = await outputOf(['tar', 'tzf', 'report.tar.gz'], { cwd: home });
  for (const name of [/findings\.txt/, /cluster\.json/, /m3-\w+\/metrics\.txt/, /m1-\w+\/settings\.json/])
    match(names, name);
  const content = await outputOf(['tar', 'xzOf', 'report.tar.gz'], { cwd: home });
  ok(content.includes('"operation": "put"') && content.includes('etcd_server_has_leader'));
  ok(!content.includes('confidential'));
  equal((await ctl('doctor', '--bundle=report.tar.gz')).code, 128);
});

test('on etcd, a user who may not read the place of an index must say that there is none', async (t) => {
  const member = await startMember(t, { program: 'etcd' });
  const [dir, etcd] = [tempDir(t), member.connect()];
  const ctl = ctlIn(dir, `--endpoints=${member.url}`);
  const users = etcd.collection('app/users/', undefined, { indexes: { name: { by: (names) => names } } });
  await users.buildIndexes();
  await etcd.put('app/json', '["ada"]');
  await etcd.put('app/text', 'plain');
  const setUp = ['user add root:r', 'user add ops:r', 'role add ops', 'user grant-role ops ops'];
  for (const line of [...setUp, 'role grant-permission ops readwrite app/ --prefix', 'auth enable'])
    await ctl(...line.split(' '));
  equal((await ctl('--user=ops:r', 'cp', 'app/text', 'app/copy')).stderr, '');
  const line = ['--user=ops:r', 'cp', 'app/json', 'app/users/eu/ada'];
  match((await ctl(...line)).stderr, /cannot tell whether app\/ .*--assume-no-index/s);
  match((await ctl(...line, '--assume-no-index')).stderr, /^Note: this invalidates the indexes of app\/users\//);
  equal((await ctl('--user=ops:r', 'get', 'app/users#index/name')).stdout, '');

  const source = await startMember(t);
  await source.connect().put('app/port', '5432');
  const flags = [`--endpoints=${source.url}`, '--prefix=app/', '--dest-user=ops:r', member.endpoint];
  const mirror = startProcess(t, commandOf('quoratectl', 'make-mirror', ...flags), { cwd: dir });
  const isCopied = async () => (await ctl('--user=ops:r', 'get', 'app/port')).stdout.includes('5432');
  await waitFor('the mirror', async () => !mirror.isRunning || (await isCopied()));
  ok(await isCopied(), mirror.stderr);
});
