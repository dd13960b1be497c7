// Proves: with TLS and users, draining and restarting each member costs real clients no event, lease or lock, and
// kube-apiserver no new list. `rebalance` then evens out the watch streams.
import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '../../../dist/client/index.js';
import { Certificates } from '../../harness/certificates.js';
import { createCluster } from '../../harness/cluster.js';
import { startApiServer } from '../../harness/kubernetes/lone-api-server.js';
import { freePort } from '../../harness/member.js';
import { outputOf, run, startProcess } from '../../harness/processes.js';
import { commandOf, root } from '../../harness/programs.js';
import { defer, tempDir } from '../../harness/scope.js';
import { waitFor } from '../../harness/wait.js';

const counts = { go: 30, ours: 30, etcd3: 3, proxied: 3 };

async function startSecured(t) {
  const certificates = new Certificates(tempDir(t));
  for (const name of ['root', 'apiserver', 'app']) certificates.issue(name);
  const cluster = await createCluster(t, { certificates, flags: ['--bcrypt-cost=4'] });
  for (const { name } of cluster.members) certificates.issue(name, { hosts: ['127.0.0.1', 'localhost'] });
  await cluster.boot();
  const tlsFlags = (name, prefix = '--') => [
    `${prefix}cert=${certificates.path(`${name}.crt`)}`,
    `${prefix}key=${certificates.path(`${name}.key`)}`,
    `${prefix}cacert=${certificates.path('authority.crt')}`,
  ];
  const commandAs = (name, words) =>
    commandOf('quoratectl', `--endpoints=${cluster.urls}`, ...tlsFlags(name), ...words);
  const ctl = (...words) => outputOf(commandAs('root', words));
  for (const line of [
    ...['root', 'apiserver', 'app'].map((name) => `user add ${name}:${name}`),
    ...['user grant-role root root', 'user grant-role apiserver root', 'role add app', 'user grant-role app app'],
    ...['role grant-permission app readwrite app/ --prefix', 'auth enable'],
  ])
    await ctl(...line.split(' '));
  const etcd = connect(cluster.urls, { tls: certificates.client('root') });
  defer(t, () => etcd.close());
  return { cluster, certificates, tlsFlags, commandAs, ctl, etcd };
}

async function startProxy(t, { cluster, certificates, tlsFlags }) {
  const address = `127.0.0.1:${await freePort()}`;
  certificates.issue('proxy', { commonName: '' });
  const flags = [`--listen-addr=${address}`, `--advertise-client-url=${address}`, `--endpoints=${cluster.urls}`];
  const proxy = startProcess(t, commandOf('quorate', 'grpc-proxy', 'start', ...flags, ...tlsFlags('proxy')));
  await waitFor(
    () => `the proxy:\n${proxy.tail}`,
    () =>
      fetch(`http://${address}/metrics`).then(
        ({ ok }) => ok,
        () => false,
      ),
  );
  return address;
}

async function startClients(t, secured) {
  const { cluster, certificates } = secured;
  const etcd3 = tempDir(t);
  for (const name of ['package.json', 'package-lock.json'])
    cpSync(join(root, 'tests/e2e/clients/node', name), join(etcd3, name));
  await outputOf(['npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund'], { cwd: etcd3 });
  const node = [process.execPath, join(import.meta.dirname, 'node-clients.js'), `${cluster.urls}`, certificates.dir];
  const commands = {
    go: commandOf('drain', `-endpoints=${cluster.urls}`, `-certificates=${certificates.dir}`, `-clients=${counts.go}`),
    ours: [...node, `${counts.ours}`],
    etcd3: [...node, `${counts.etcd3}`, etcd3],
    proxied: commandOf(
      'drain',
      `-endpoints=${await startProxy(t, secured)}`,
      '-name=proxied',
      `-clients=${counts.proxied}`,
    ),
  };
  const clients = Object.entries(commands).map(([name, command]) => ({ name, process: startProcess(t, command) }));
  const losses = () =>
    clients.flatMap(({ name, process }) => [
      ...(process.stdout.match(/^lost: .*/gm) ?? []).map((line) => `${name} ${line}`),
      ...(process.isRunning ? [] : [`${name} has exited: ${process.tail}`]),
    ]);
  const allPrint = async (word) => {
    const silent = () => clients.filter(({ process }) => !process.stdout.includes(word)).map(({ name }) => name);
    await waitFor(
      () => `"${word}" from ${silent()}`,
      () => silent().length === 0 || losses().length > 0,
    );
    deepEqual(losses(), []);
  };
  await allPrint('ready');
  return { losses, allPrint };
}

/** Writes `app/busy` until the returned function is called. */
function startWriter(etcd) {
  let isStopped = false;
  const writing = (async () => {
    // A put that a restart interrupts may or may not be applied. The watchers check the versions either way.
    while (!isStopped) await Promise.all([etcd.put('app/busy', '').catch(() => {}), sleep(50)]);
  })();
  return () => {
    isStopped = true;
    return writing;
  };
}

test('members are drained and restarted in turn', async (t) => {
  const secured = await startSecured(t);
  const { cluster, certificates, commandAs, ctl, etcd } = secured;
  const kubectl = await startApiServer(t, {
    etcdUrl: cluster.urls.join(),
    encrypted: ['secrets'],
    flags: Object.entries({ cafile: 'authority.crt', certfile: 'apiserver.crt', keyfile: 'apiserver.key' }).map(
      ([flag, file]) => `--etcd-${flag}=${certificates.path(file)}`,
    ),
  });
  const cacheFills = async () =>
    (await kubectl('get', '--raw=/metrics')).match(/^apiserver_watch_cache_initializations_total.*/gm);
  const clients = await startClients(t, secured);
  const locks = async () =>
    (await etcd.list({ prefix: 'app/locks/' })).pairs.map((pair) => `${pair.key} ${pair.createRevision}`);
  const before = { locks: await locks(), cacheFills: await cacheFills() };
  equal(before.locks.length, counts.go + counts.ours + counts.etcd3 + counts.proxied);
  ok(before.cacheFills.length > 20);
  const stopWriter = startWriter(etcd);
  defer(t, stopWriter);

  const list = async () => JSON.parse(await ctl('clients', '-w', 'json')).members;
  const readyz = async ({ metricsPort }) => (await fetch(`http://127.0.0.1:${metricsPort}/readyz`)).status;
  /** Compacts past the position of every quiet watch. The pause lets watches resume first. */
  const compact = async () => {
    const { revision } = await etcd.put('marker', '');
    await sleep(3000);
    await ctl('compaction', `${revision}`);
  };

  await t.test('only root lists and moves clients', async () => {
    for (const words of ['clients', 'clients close 127.0.0.1:1', 'member drain m1', 'member undrain m1', 'rebalance']) {
      const { code, stderr } = await run(commandAs('good', ['--user=app:app', ...words.split(' ')]));
      equal(code, 1, words);
      match(stderr, /permission denied/, words);
    }
    match(await outputOf(commandAs('good', ['--user=root:root', 'clients'])), /^m3 +127\S+ +app +go /m);
  });

  await t.test('the list has every client, and one can be closed', async () => {
    // A lease counts at the member that has granted it too, for one TTL.
    await sleep(10_000);
    const connections = (await list()).flatMap(({ connections }) => connections);
    const sum = (kind, field) =>
      connections.filter((each) => each.user === 'app' && each.kind === kind).reduce((n, each) => n + each[field], 0);
    deepEqual([sum('go', 'watches'), sum('go', 'leases')], [2 * counts.go, counts.go]);
    const ofApiServer = connections.filter(({ user, watches }) => user === 'apiserver' && watches > 0);
    deepEqual(new Set(ofApiServer.map(({ kind }) => kind)), new Set(['go']));
    equal(sum('other', 'watches'), 2 * counts.etcd3);
    ok(sum('quorate', 'watches') >= 2 * counts.ours);
    ok(connections.some(({ user, methods }) => user === 'root' && methods[0]?.name === 'Put'));
    const { address } = connections.find(({ kind, user, watches }) => kind === 'go' && user === 'app' && watches > 0);
    match(await ctl('clients', 'close', address), /is closed/);
  });

  await t.test('a second drain is rejected, and undrain ends the first', async () => {
    await ctl('member', 'drain', 'm1');
    match(await ctl('doctor'), /m1 is drained/);
    const { code, stderr } = await run(commandAs('root', ['member', 'drain', 'm2']));
    equal(code, 1);
    match(stderr, /do not stop m2: .*m1 is drained too/);
    deepEqual(await Promise.all(cluster.members.map(readyz)), [503, 200, 200]);
    await ctl('member', 'undrain', 'm1');
    deepEqual(await Promise.all(cluster.members.map(readyz)), [200, 200, 200]);
    deepEqual(clients.losses(), []);
  });

  for (const member of cluster.members)
    await t.test(`${member.name} is drained and restarted`, async () => {
      await compact();
      const summary = JSON.parse(await ctl('member', 'drain', member.name, '-w', 'json'));
      t.diagnostic(JSON.stringify(summary));
      deepEqual(
        [summary.canStop, summary.isLeader, summary.movableStreams, await readyz(member)],
        [true, false, 0, 503],
      );
      await member.restart();
      await waitFor('readiness', async () => (await readyz(member)) === 200);
      deepEqual(clients.losses(), []);
    });

  await t.test('doctor suggests rebalance, which evens out the streams', async () => {
    match(await ctl('doctor'), /watch streams are uneven.*\n.* rebalance/);
    t.diagnostic(await ctl('rebalance'));
    const streams = (await list()).map(({ connections }) =>
      connections.filter(({ kind }) => kind === 'go' || kind === 'quorate').reduce((n, each) => n + each.streams, 0),
    );
    const mean = (streams[0] + streams[1] + streams[2]) / 3;
    ok(mean >= (counts.go + counts.ours) / 3 && streams.every((n) => Math.abs(n - mean) <= mean / 10), `${streams}`);
    ok(!(await ctl('doctor')).includes('uneven'));
  });

  await t.test('a member is restarted without a drain', async () => {
    await compact();
    await cluster.members[0].restart();
    deepEqual(clients.losses(), []);
  });

  await t.test('nothing was lost', async () => {
    // Longer than the leases live.
    await sleep(11_000);
    await stopWriter();
    for (const key of ['app/busy', 'app/quiet']) await etcd.put(key, 'end');
    await clients.allPrint('done');
    await kubectl('create', 'configmap', 'last');
    const cached = () => kubectl('get', '--raw=/api/v1/namespaces/default/configmaps?resourceVersion=0');
    await waitFor("the apiserver's cache", async () => (await cached()).includes('"last"'));
    deepEqual({ locks: await locks(), cacheFills: await cacheFills() }, before);
  });
});
