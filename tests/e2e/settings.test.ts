// Proves: the commands of docs/how-to/settings.md work as printed, with TLS and users, and `config` says which members
// took a change when others are down, run etcd or the last release, or are behind a proxy.
import { deepEqual, doesNotMatch, equal, match, ok, rejects } from 'node:assert/strict';
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { shellWord } from '../../dist/base/text/shell-word.js';
import { Certificates } from '../harness/certificates.js';
import { createCluster, startCluster } from '../harness/cluster.js';
import { freePort, type Member, startMember } from '../harness/member.js';
import { run, startProcess } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { Reader, stepsOf } from '../harness/reader.js';
import { releasedProgram } from '../harness/releases.js';
import { tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

const ctl = (url: string, ...words: string[]) =>
  run(commandOf('quoratectl', `--endpoints=${url}`, '--command-timeout=60s', ...words));

/** Sends 100 reads at once, and returns the errors. */
async function flood(client: ReturnType<Member['connect']>): Promise<string[]> {
  const results = await Promise.allSettled(Array.from({ length: 100 }, () => client.get('/billing/a')));
  return results.flatMap((result) => (result.status === 'rejected' ? String(result.reason) : []));
}

test('the guide, with TLS and users', async (t) => {
  const dir = tempDir(t);
  const certificates = new Certificates(dir);
  const root = certificates.issue('root');
  const flags = ['--bcrypt-cost=4', '--initial-cluster-token=hush', '--discovery-password=hush', '--ui=off'];
  const cluster = await createCluster(t, { dir, certificates });
  const auditOf = ({ name }: Member) => join(dir, `${name}.audit`);
  const retentions = ['1h', '60m', '10m'];
  for (const [at, member] of cluster.members.entries())
    member.flags = [...flags, `--audit-log-path=${auditOf(member)}`, `--auto-compaction-retention=${retentions[at]}`];
  await cluster.boot();
  const [first] = cluster.members;
  ok(first);
  const { auth } = first.connect();
  for (const name of ['root', 'billing']) await auth.addUser(name, 'secret');
  await auth.addRole('billing');
  await auth.grantPermission('billing', 'read', { prefix: '/billing/' });
  for (const name of ['root', 'billing']) await auth.grantRole(name, name);
  await auth.enable();
  const billing = first.connect({ auth: { user: 'billing', password: 'secret' } });

  const reader = new Reader(t);
  const env = {
    ETCDCTL_CACERT: certificates.path('authority.crt'),
    ETCDCTL_CERT: `${root}.crt`,
    ETCDCTL_KEY: `${root}.key`,
  };
  const paste = (block = '', login = {}) => reader.paste(`set -e\n${block}`, { via: first, env: { ...env, ...login } });
  const steps = (heading: string, count = 1) => stepsOf('settings.md', heading, count);

  const shown = await paste(steps('See the settings in force')[0]);
  match(shown, /^auto-compaction-retention +1h +m1, m2 +--auto-compaction-retention$/m);
  match(shown, /^log-level +info +all +default$/m);
  match(shown, /^The members differ in: auto-compaction-retention$/m);
  doesNotMatch(await paste('quoratectl config get --all; quoratectl config get --all -w json'), /hush/);
  match(await paste('quoratectl doctor'), /differ in --auto-compaction-retention: 1h on m1, m2; 10m on m3\./);

  const logging = await paste(steps('Log more for a while')[0]);
  match(logging, /^m1, m2, m3: log-level is debug for 10m, and then info again\.\n.* with --log-level=debug$/m);
  match(logging, /with --warning-apply-duration=20ms --warning-unary-request-duration=50ms$/m);
  deepEqual(await flood(billing), []);
  await waitFor('a logged read', () =>
    /"debug".*"request stats".*user:billing/.test(readFileSync(first.logFile, 'utf8')),
  );

  const limiting = await paste(steps('Slow a noisy client')[0], { ETCDCTL_USER: 'root:secret' });
  match(limiting, /^m1, m2, m3: user:billing is limited to 20 requests a second for 30m\.$/m);
  match((await flood(billing)).join(), /rate limit exceeded: user billing uses \d+ of 20 .*temporary limit/);
  await rejects(paste('quoratectl config reset user:billing', { ETCDCTL_USER: 'billing:secret' }), /permission denied/);

  const [longer, shorter = ''] = steps('Keep more or less history', 2);
  match(await paste(longer), /^m1, m2: auto-compaction-retention is unlimited for 4h, and then 1h again\.$/m);
  const diagnosis = await paste('quoratectl doctor');
  doesNotMatch(diagnosis, /differ/);
  match(diagnosis, /^Temporary: user:billing is limited to 20 requests a second on m1, m2, m3 \(changed, ends in /m);
  await rejects(paste(shorter.replace('--yes', '')), /from unlimited to 5m on m1, m2, m3.*add --yes/s);
  await rejects(
    paste('quoratectl config reset --all'),
    /from unlimited to 1h on m1, m2, and from unlimited to 10m on m3/,
  );
  match(await paste(shorter), /retention is 5m for 30m/);

  match(await paste(steps('End a change early')[0]), /^m1, m2, m3: the limit of user:billing is lifted\.$/m);
  deepEqual(await flood(billing), []);
  doesNotMatch(await paste('quoratectl config get'), /changed/);

  await cluster.stop();
  for (const member of cluster.members) {
    const lines = readFileSync(auditOf(member), 'utf8').trim().split('\n');
    const changes = lines
      .map((line) => JSON.parse(line))
      .filter(({ path }) => path === '/quorate/configuration/changes');
    const summaries = changes.map(({ client, set, reset, result }) => `${client} ${set ?? reset} ${result}`);
    equal(changes[0].for, '10m');
    equal(summaries.filter((each) => each === 'user:root log-level=debug ok').length, 1);
    for (const expected of ['user:root user:billing=20 ok', 'user:billing user:billing status 403', 'user:root * ok'])
      ok(summaries.includes(expected), `${expected} in ${summaries.join('\n')}`);
  }
});

test('beside etcd, the last release, a stopped member and a proxy, each member is named', async (t) => {
  const programs = ['quorate', 'quorate', 'quorate', releasedProgram, 'etcd'];
  const cluster = await createCluster(t, { programs, flags: ['--auto-compaction-retention=1h'] });
  const [first, , stopped, released] = cluster.members;
  ok(first && stopped && released);
  released.flags = ['--auto-compaction-retention=2h'];
  await cluster.boot();
  await stopped.stop();
  await cluster.leader();
  const urls = cluster.urls.toReversed().join();

  const set = await ctl(urls, 'config', 'set', 'auto-compaction-retention=24h');
  const older = 'not changed: it runs etcd or an older Quorate, which take new settings only at a restart';
  deepEqual(set.stdout.split('\n').slice(0, 4), [
    'm1, m2: auto-compaction-retention is 24h for 1h, and then 1h again.',
    'm3: not changed: it does not respond',
    `m4: ${older}`,
    `m5: ${older}`,
  ]);
  match(set.stderr, /no effect while m3 or m4 or m5 leads\nError: 2 of 5 members took the change\n$/);
  equal(set.code, 1);

  const get = await ctl(urls, 'config', 'get', 'auto-compaction-retention');
  match(get.stdout, /24h +m1, m2 +changed, ends in .*\n.* 2h +m4 /);
  match(get.stderr, /m3 does not respond\nWarning: m5 reports no settings/);
  equal(get.code, 1);

  const bad = await ctl(urls, 'config', 'set', 'log-level=loud');
  deepEqual([bad.code, bad.stdout], [128, '']);
  match(bad.stderr, /"log-level=loud": expected debug/);

  const proxyUrl = `127.0.0.1:${await freePort()}`;
  const proxy = startProcess(
    t,
    commandOf('quorate', 'grpc-proxy', 'start', `--endpoints=${first.url}`, `--listen-addr=${proxyUrl}`),
    { cwd: tempDir(t) },
  );
  await waitFor('the proxy', () => proxy.stderr.includes('started gRPC proxy'));
  const proxied = await ctl(proxyUrl, 'config', 'set', 'log-level=debug');
  deepEqual([proxied.code, proxied.stdout], [1, '']);
  match(proxied.stderr, new RegExp(`is a proxy.*--endpoints=${first.url},`));

  await stopped.start().ready();
  const reset = await ctl(first.url, 'config', 'reset', '--all', '--yes');
  equal(reset.stdout, 'm1, m2: auto-compaction-retention is 1h again.\nm3, m4, m5: there was no change to end.\n');
  equal(reset.code, 0);
});

test('a terminal is asked, a forwarded port is enough, and the printed rule works in a quotas file', async (t) => {
  const member = await startMember(t, { flags: [`--advertise-client-urls=http://127.0.0.1:${await freePort()}`] });
  const line = commandOf('quoratectl', `--endpoints=${member.url}`, 'config', 'set', 'auto-compaction-retention=2h');
  const answer = (input: string) => run(['script', '-qec', line.map(shellWord).join(' '), '/dev/null'], { input });
  match((await answer('\n')).stdout, /from unlimited to 2h on default.*\[y\/N\].*nothing was changed/s);
  match((await answer('y\n')).stdout, /default: auto-compaction-retention is 2h for 1h.*ends before its first/s);

  match((await ctl(member.url, 'config', 'limit', 'user:nobody', '5')).stderr, /no member has seen user:nobody/);
  const { stdout, stderr } = await ctl(member.url, 'config', 'limit', 'ip:127.0.0.1', '5');
  equal(stderr, '');
  match((await flood(member.connect())).join(), /address 127\.0\.0\.1 uses .*temporary limit/);
  const file = join(tempDir(t), 'quotas.yaml');
  writeFileSync(file, `rules:\n${stdout.split('\n').at(-2)}\n`);
  member.flags = [`--quotas-file=${file}`];
  await member.restart();
  doesNotMatch((await ctl(member.url, 'config', 'get')).stdout, /changed/);
  match((await flood(member.connect())).join(), /address 127\.0\.0\.1 uses .*rule 1/);
});

test('a repair, which replaces the server in the same process, keeps the changes', async (t) => {
  const cluster = await startCluster(t, { flags: ['--scrub-interval=1s', '--auto-compaction-retention=1h'] });
  const damaged = await cluster.leader();
  equal((await ctl(damaged.url, 'config', 'set', 'auto-compaction-retention=0')).code, 0);
  equal((await ctl(damaged.url, 'config', 'limit', 'ip:127.0.0.1', '5')).code, 0);
  renameSync(join(damaged.dataDir, 'member', 'wal'), join(tempDir(t), 'wal'));
  await waitFor('the repair', () => damaged.process?.stderr.includes('repaired this member'));
  await damaged.ready();
  match((await flood(damaged.connect())).join(), /temporary limit/);
  match((await ctl(damaged.url, 'config', 'get')).stdout, /^auto-compaction-retention +unlimited +all +changed/m);
});
