// Proves: the unpacked image runs a member as root and as another user, with a read-only root. It takes the command lines
// of etcd's documentation, its health check works under TLS, and its member stays within a memory limit.
import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../dist/client/index.js';
import { Certificates } from '../../harness/certificates.js';
import { imageRoot } from '../../harness/release-artifacts.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';
import { backupFlags, checkBackups, checkMember, metricOf } from './checks.js';
import { newVolume, runImage } from './container.js';

const mib = 2 ** 20;
const address = '10.20.30.1';
const url = `http://${address}:2379`;
const volume = (t, to) => ({ from: newVolume(t, to), to });
const untilHealthy = (container) => waitFor('the health check', async () => (await container.health()) === 0);

test('it has no shell, and has certificate authorities', () => {
  deepEqual(
    ['bin/sh', 'usr/bin/sh', 'usr/local/bin/node'].filter((name) => existsSync(join(imageRoot, name))),
    [],
  );
  ok(readFileSync(join(imageRoot, 'etc/ssl/certs/ca-certificates.crt'), 'utf8').split('BEGIN CERT').length > 100);
});

for (const [who, options] of Object.entries({ root: {}, 'another user': { user: '4711:4711' } })) {
  test(`as ${who}, with a read-only root and only --name, the data is in the volume`, async (t) => {
    const data = volume(t, '/var/lib/quorate');
    const member = await runImage(t, { ...options, address, readOnly: true, mounts: [data] }, ['--name', 'a']).ready();
    await checkMember(member, { etcdctl: 'etcdctl', url });
    await rejects(member.exec('etcdctl', 'snapshot', 'save', '/tmp/backup.db'), /read-only/i);
    await untilHealthy(member);
    equal(await member.stop(), 0);
    ok(existsSync(join(data.from, 'member', 'wal')));
  });
}

test('a member backs up, verifies and scrubs', async (t) => {
  const options = { address, user: '65532:65532', mounts: [volume(t, '/var/etcd')] };
  await checkBackups(await runImage(t, options, backupFlags('/var/etcd')).ready(), '/var/etcd');
});

test('ETCD_ADVERTISE_CLIENT_URLS conflicts with nothing', async (t) => {
  const member = await runImage(t, { address, env: { ETCD_ADVERTISE_CLIENT_URLS: url } }).ready();
  ok((await member.exec('etcdctl', 'member', 'list')).includes(url));
});

test("a volume at /var/lib/etcd gets the data, as with etcd's image", async (t) => {
  const data = volume(t, '/var/lib/etcd');
  await runImage(t, { address, mounts: [data], env: { ETCD_NAME: 'a' } }).ready();
  ok(existsSync(join(data.from, 'a.etcd', 'member')));
});

/** The command in "Run etcd clusters inside containers", of etcd's guide to operations. */
function documented(t, { name, host, cluster, more = [] }) {
  const line = `/usr/local/bin/etcd --data-dir=/etcd-data --name ${name}
    --initial-advertise-peer-urls http://${host}:2380 --listen-peer-urls http://0.0.0.0:2380
    --advertise-client-urls http://${host}:2379 --listen-client-urls http://0.0.0.0:2379 --initial-cluster ${cluster}`;
  return runImage(t, { address: host, mounts: [volume(t, '/etcd-data')] }, [...line.split(/\s+/), ...more]);
}

test("etcd's command for a single node", async (t) => {
  const member = await documented(t, { name: 'node1', host: address, cluster: `node1=http://${address}:2380` }).ready();
  const list = runImage(t, {}, ['etcdctl', `--endpoints=${url}`, 'member', 'list']).process;
  equal(await list.exited, 0);
  match(list.stdout, /started, node1/);
  await member.exec('etcdctl', 'put', 'foo', 'bar');
  const watch = runImage(t, {}, ['etcdctl', `--endpoints=${url}`, 'watch', '--rev=1', 'foo']);
  await waitFor('the event', () => watch.process.stdout.includes('bar'));
  equal(await watch.stop(), 143);
  await untilHealthy(member);
});

test("etcd's commands for three nodes; a member is healthy once it serves", async (t) => {
  const nodes = [0, 1, 2].map((i) => ({ name: `etcd-node-${i}`, host: `10.20.30.${i + 1}` }));
  const cluster = nodes.map(({ name, host }) => `${name}=http://${host}:2380`).join(',');
  const more = ['--initial-cluster-state', 'new', '--initial-cluster-token', 'my-etcd-token'];
  const first = await documented(t, { ...nodes[0], cluster, more }).logs('configuring client listeners');
  equal(await first.health(), 1);
  const members = [first, ...nodes.slice(1).map((node) => documented(t, { ...node, cluster, more }))];
  for (const member of members) await untilHealthy(await member.ready());
  await first.exec('/usr/local/bin/etcdctl', 'put', 'foo', 'bar');
  for (const member of members) equal(await member.exec('etcdctl', 'get', 'foo'), 'foo\nbar\n');
});

test('the health check works with client certificates on another port, and notices a member that hangs', async (t) => {
  const { dir } = new Certificates(tempDir(t));
  const tls = ['--cert-file=/tls/good.crt', '--key-file=/tls/good.key', '--trusted-ca-file=/tls/authority.crt'];
  const urls = ['listen', 'advertise'].map((use) => `--${use}-client-urls=https://${address}:4001`);
  const mounts = [{ from: dir, to: '/tls', readOnly: true }];
  const member = await runImage(t, { address, mounts, readOnly: true }, [
    ...tls,
    ...urls,
    '--client-cert-auth',
  ]).ready();
  await untilHealthy(member);
  member.signal('SIGSTOP');
  equal(await member.health(), 1);
});

/** Files that describe a limit in either version of control groups. The kernel does not enforce it. */
function controlGroup(t, bytes) {
  const from = tempDir(t);
  chmodSync(from, 0o755);
  const [, own = ''] = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8')) ?? [];
  const files = {
    [own]: ['memory.max', 'memory.high'],
    memory: ['memory.limit_in_bytes', 'memory.soft_limit_in_bytes'],
  };
  for (const [folder, names] of Object.entries(files)) {
    mkdirSync(join(from, folder), { recursive: true });
    for (const name of names) writeFileSync(join(from, folder, name), `${bytes}\n`);
  }
  return { from, to: '/sys/fs/cgroup' };
}

test('with a limit of 256 MiB, a member stays within it while 200 callers write values of 1 MiB', async (t) => {
  const member = await runImage(t, { address, mounts: [controlGroup(t, 256 * mib)] }).ready();
  equal(await metricOf(url, 'quorate_process_memory_limit_bytes'), 256 * mib);
  ok((await metricOf(url, 'quorate_heap_limit_bytes')) < 160 * mib);
  const clients = Array.from({ length: 8 }, () => connect(url));
  for (const client of clients) defer(t, () => client.close());
  let peakBytes = 0;
  // Mapped files do not count, because the kernel can drop them.
  const measure = () => 1024 * Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${member.pid}/status`, 'utf8'))[1]);
  const timer = setInterval(() => (peakBytes = Math.max(peakBytes, measure())), 5);
  defer(t, () => clearInterval(timer));
  const value = new Uint8Array(mib);
  let written = 0;
  let refused = 0;
  const write = async (client) => {
    while (written < 200) {
      await client.put(`key-${written}`, value).then(
        () => written++,
        ({ message }) => {
          match(message, /too many requests|exhausted|memory|timed out|deadline/i);
          refused++;
          return sleep(1000);
        },
      );
    }
  };
  await Promise.all(Array.from({ length: 200 }, (_, i) => write(clients[i % clients.length])));
  t.diagnostic(`${written} writes succeeded and ${refused} were refused; peak ${Math.round(peakBytes / mib)} MiB`);
  ok(peakBytes < 256 * mib);
  equal(await member.exec('etcdctl', 'put', 'a', 'b'), 'OK\n');
});
