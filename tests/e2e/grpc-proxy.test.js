// Proves: clients of the gRPC proxy get through a restore and a restart as they do at a member, ours or Go's, and find the
// pages that they expect at an endpoint.
import { deepEqual, equal, match } from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Channel } from '../../dist/client/channel/channel.js';
import { ScriptedServer } from '../../dist/client/fixtures/scripted-server.js';
import { connect } from '../../dist/client/index.js';
import { authService, kvService, leaseService } from '../../dist/gen/api.js';
import { encode } from '../../dist/wire/proto/table-codec.js';
import { startCluster } from '../harness/cluster.js';
import { freePort, startMember } from '../harness/member.js';
import { outputOf, TestProcess } from '../harness/processes.js';
import { commandOf } from '../harness/programs.js';
import { defer, tempDir } from '../harness/scope.js';
import { waitFor } from '../harness/wait.js';

async function startProxy(t, ...endpoints) {
  const address = `127.0.0.1:${await freePort()}`;
  const flags = [`--listen-addr=${address}`, `--advertise-client-url=${address}`, `--endpoints=${endpoints}`];
  const proxy = new TestProcess(commandOf('quorate', 'grpc-proxy', 'start', ...flags));
  defer(t, () => proxy.stop('SIGKILL'));
  const page = async (path, init) => {
    const response = await fetch(`http://${address}${path}`, init);
    return `${response.status} ${await response.text()}`;
  };
  const healthy = () =>
    waitFor('the proxy to be healthy', async () => (await page('/health').catch(() => '')).startsWith('200'));
  await healthy();
  return { address, page, healthy };
}

const ctl = (endpoint, ...args) => outputOf(commandOf('etcdctl', `--endpoints=${endpoint}`, ...args));

/** Runs `etcdctl` until the test ends. */
function follow(t, endpoint, ...args) {
  const process = new TestProcess(commandOf('etcdctl', `--endpoints=${endpoint}`, ...args));
  defer(t, () => process.stop('SIGKILL'));
  const count = (text) => process.stdout.split(text).length - 1;
  const shows = (text, times = 1) =>
    waitFor(`etcdctl to print ${text}`, () => {
      if (!process.isRunning) throw new Error(`etcdctl has ended:\n${process.tail}`);
      return count(text) >= times;
    });
  return { shows, count, keys: () => process.stdout.match(/^w\/.*/gm) };
}

for (const [program, utl] of [
  ['quorate', 'quorateutl'],
  ['etcd', 'etcdutl'],
]) {
  test(`${program} is restored behind the proxy`, async (t) => {
    const member = await startMember(t, { program });
    const proxy = await startProxy(t, member.endpoint);
    const backup = join(tempDir(t), 'backup.db');
    await ctl(member.endpoint, 'put', 'w/kept', '');
    await ctl(member.endpoint, 'snapshot', 'save', backup);
    const old = follow(t, proxy.address, 'watch', '--prefix', '--rev=3', 'w/');
    const lease = (await ctl(proxy.address, 'lease', 'grant', '60')).split(' ')[1];
    await ctl(proxy.address, 'lease', 'keep-alive', '--once', lease);
    for (const n of [1, 2]) await ctl(member.endpoint, 'put', `w/discarded${n}`, '');
    await old.shows('w/discarded2');
    // Unlike etcd's client, ours reports a restore if its stream ends.
    const client = connect(proxy.address);
    defer(t, () => client.close());
    const watch = client.watch({ prefix: 'w/' });
    await watch.ready;
    const outcome = watch.next().catch((error) => error.is('historyReset'));

    await member.stop();
    rmSync(member.dataDir, { recursive: true });
    const names = [`--initial-cluster=${member.initialCluster}`, `--initial-advertise-peer-urls=${member.peerUrl}`];
    await outputOf(
      commandOf(utl, 'snapshot', 'restore', backup, '--bump-revision=0', `--data-dir=${member.dataDir}`, ...names),
    );
    await member.start().ready();
    await proxy.healthy();
    equal(await outcome, true);

    const fresh = follow(t, proxy.address, 'watch', '--prefix', '--rev=3', 'w/');
    for (const n of [1, 2, 3]) await ctl(member.endpoint, 'put', `w/real${n}`, '');
    await Promise.all([fresh.shows('w/real3'), old.shows('w/real3')]);
    deepEqual(fresh.keys(), ['w/real1', 'w/real2', 'w/real3']);
    const renewal = await ctl(proxy.address, 'lease', 'keep-alive', '--once', lease).catch(String);
    match(renewal, /requested lease not found/);
  });

  test(`${program} restarts after the tokens of a watch and a renewal have expired`, async (t) => {
    const member = await startMember(t, { program, flags: ['--auth-token-ttl=2', '--bcrypt-cost=4'] });
    await ctl(member.endpoint, 'user', 'add', 'root:secret');
    await ctl(member.endpoint, 'user', 'grant-role', 'root', 'root');
    await ctl(member.endpoint, 'auth', 'enable');
    const { address } = await startProxy(t, member.endpoint);
    const user = '--user=root:secret';
    const watch = follow(t, address, user, 'watch', '--prefix', '--rev=1', 'w/');
    const lease = (await ctl(address, user, 'lease', 'grant', '12')).split(' ')[1];
    const renewal = follow(t, address, user, 'lease', 'keep-alive', lease);
    await ctl(address, user, 'put', 'w/before', '');
    await Promise.all([watch.shows('w/before'), renewal.shows('keepalived')]);
    await sleep(4_000);

    await member.stop('SIGKILL');
    await member.start().ready();
    const renewals = renewal.count('keepalived');
    await ctl(member.endpoint, user, 'put', 'w/after', '');
    await Promise.all([watch.shows('w/after'), renewal.shows('keepalived', renewals + 1)]);
    deepEqual(watch.keys(), ['w/before', 'w/after']);
  });

  for (const isSplit of [false, true])
    test(`the pages of ${program}, ${isSplit ? 'whose port serves only gRPC' : 'beside a member that is down'}`, async (t) => {
      const httpUrl = `http://127.0.0.1:${await freePort()}`;
      const member = await startMember(t, { program, flags: isSplit ? [`--listen-client-http-urls=${httpUrl}`] : [] });
      const { page } = await startProxy(t, `127.0.0.1:${await freePort()}`, member.endpoint);
      const own = async () => (await fetch(`${isSplit ? httpUrl : member.url}/version`)).text();
      await waitFor('the versions to be decided', async () => !/not_decided|unknown/.test(await own()));
      equal(await page('/version'), `200 ${await own()}`);
      for (const path of ['/livez', '/readyz', '/readyz/linearizable_read', '/livez/serializable_read'])
        equal(await page(path), '200 ok\n', path);
      match(await page('/v3beta/kv/put', { method: 'POST', body: '{"key":"YQ=="}' }), /^200 .*"revision":"2"/);
      if (!isSplit) {
        match(await page('/readyz?verbose'), /^200 .*\[\+\]non_learner ok/s);
        for (let i = 0; i < 8; i++) match(await page('/metrics'), /^200 .*etcd_server_has_leader 1/s);
      }

      await member.stop('SIGKILL');
      const pages = await Promise.all(['/livez', '/readyz', '/version'].map((path) => page(path)));
      deepEqual(
        pages.map((text) => text.slice(0, 3)),
        ['200', '503', '503'],
      );
    });
}

for (const [name, method, request, isDeaf] of [
  ['put', kvService.put, { key: Buffer.from('k') }, true],
  ['login', authService.authenticate, { name: 'root', password: 'secret' }, false],
])
  test(`a ${name} with a short timeout goes past a member that is cut off ${isDeaf ? 'both ways' : 'one way'}`, async (t) => {
    const cluster = await startCluster(t, { faultyLinks: true, flags: ['--bcrypt-cost=4'] });
    const statuses = await Promise.all(cluster.urls.map((url) => ctl(url, 'endpoint', 'status', '-wjson')));
    if (name === 'login') {
      await ctl(cluster.urls[0], 'user', 'add', 'root:secret');
      await ctl(cluster.urls[0], 'auth', 'enable');
    }
    const leader = await cluster.leader();
    const proxy = await startProxy(t, ...cluster.urls.filter((url) => url !== leader.url));
    const channel = new Channel({ endpoints: proxy.address });
    defer(t, () => channel.close());
    const call = (timeoutMs) => channel.call(method, request, { timeoutMs, requireLeader: false });
    const id = (await call()).header.memberId;
    const used = cluster.members[statuses.findIndex((status) => status.includes(`"member_id":${id},`))];
    for (const other of cluster.members.filter((member) => member !== used)) {
      await cluster.links.blackhole(used, other);
      if (isDeaf) await cluster.links.blackhole(other, used);
    }
    await waitFor('a response', () => call(500).catch(() => undefined), 20_000);
  });

test('/health, which reads with our client, goes past a member that its leader cannot hear', async (t) => {
  const cluster = await startCluster(t, { faultyLinks: true });
  const leader = await cluster.leader();
  const followers = cluster.members.filter((member) => member !== leader);
  const proxy = await startProxy(t, ...followers.map(({ url }) => url));
  const ranges = () => followers[0].metric('etcd_mvcc_range_total');
  const before = await ranges();
  await proxy.healthy();
  await cluster.links.blackhole(followers[(await ranges()) > before ? 0 : 1], leader);
  match(await proxy.page('/health'), /^503/);
  await proxy.healthy();
});

for (const sender of ['client', 'proxy'])
  test(`the ${sender} hedges a revocation only if the cluster chose the lease's ID`, async (t) => {
    const { leaseGrant, leaseRevoke } = leaseService;
    let revocations = 0;
    const answer = (path, call) => {
      if (path === kvService.range.path || (path === leaseRevoke.path && ++revocations === 2)) return undefined;
      if (path === leaseGrant.path) call.reply(encode(leaseGrant.response, { ID: 7n }));
      return 'silence';
    };
    const paths = [kvService.range.path, leaseGrant.path, leaseRevoke.path];
    const servers = await Promise.all([1, 2].map(() => ScriptedServer.start(paths, answer)));
    for (const server of servers) defer(t, () => server[Symbol.asyncDispose]());
    const urls = servers.map(({ url }) => url);
    const channel = new Channel({ endpoints: sender === 'proxy' ? (await startProxy(t, ...urls)).address : urls });
    defer(t, () => channel.close());
    const attemptsFor = async (ID) => {
      revocations = 0;
      await channel.call(leaseGrant, { ID, TTL: 60 });
      await channel.call(leaseRevoke, { ID: 7n }).catch(({ message }) => match(message, /deadline/));
      return revocations;
    };
    deepEqual([await attemptsFor(0n), await attemptsFor(7n)], [2, 1]);
  });
