// Proves: CoreDNS and Vault from conda-forge stay current through a restart of every member and a compaction. They run
// in a network that has only loopback.
import { equal, ok } from 'node:assert/strict';
import { Resolver } from 'node:dns/promises';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startCluster } from '../harness/cluster.js';
import { freePort } from '../harness/member.js';
import { run, startProcess } from '../harness/processes.js';
import { condaFolder } from '../harness/programs.js';
import { requireRoot } from '../harness/root.js';
import { tempDir } from '../harness/scope.js';
import { shippedNode } from '../harness/shipped.js';
import { waitFor } from '../harness/wait.js';

const coredns = join(condaFolder('coredns=1.8.4'), 'coredns');
const vault = join(condaFolder('vault=2.0.1'), 'vault');

if (process.env.ONLY_LOOPBACK === undefined) {
  requireRoot('for a network namespace');
  shippedNode();
  const script = ['sh', '-c', 'ip link set lo up && exec "$@"', 'sh', process.execPath, fileURLToPath(import.meta.url)];
  const { code } = await run(['unshare', '--net', ...script], { env: { ONLY_LOOPBACK: '1' }, echo: true });
  process.exit(code === 0 ? 0 : 1);
}

/** Disturbs the cluster in each way in turn, and calls `check` before and after each. */
async function disturb(cluster, check) {
  const etcd = cluster.members[0].connect();
  const compact = async () => {
    await etcd.put('other', 'x');
    await etcd.compact((await etcd.put('other', 'y')).revision, { physical: true });
  };
  const restartAll = async () => {
    await cluster.stop('SIGKILL');
    await Promise.all(cluster.members.map((member) => member.start().ready()));
  };
  let round = 0;
  await check(++round);
  for (const disturbance of [
    ...cluster.members.map((member) => () => member.restart()),
    compact,
    restartAll,
    compact,
  ]) {
    await disturbance();
    await check(++round);
  }
}

test('CoreDNS answers with the newest record', async (t) => {
  const cluster = await startCluster(t);
  const [port, corefile] = [15353, join(tempDir(t), 'Corefile')];
  const plugin = `etcd {\npath /skydns\nendpoint ${cluster.urls.join(' ')}\n}`;
  writeFileSync(corefile, `test:${port} {\nbind 127.0.0.1\n${plugin}\n}\n`);
  startProcess(t, [coredns, '-conf', corefile]);
  const resolver = new Resolver({ timeout: 2000, tries: 1 });
  resolver.setServers([`127.0.0.1:${port}`]);
  const etcd = cluster.members[1].connect();
  await disturb(cluster, async (round) => {
    const host = `127.0.1.${round}`;
    await etcd.put('/skydns/test/web', JSON.stringify({ host }));
    const addresses = await waitFor('an answer', () => resolver.resolve4('web.test').catch(() => undefined));
    equal(addresses.join(), host);
  });
});

async function startVault(t, cluster) {
  const [port, config] = [await freePort(), join(tempDir(t), 'vault.json')];
  const url = `http://127.0.0.1:${port}`;
  const settings = {
    storage: { etcd: { address: cluster.urls.join(), ha_enabled: 'true' } },
    listener: {
      tcp: { address: `127.0.0.1:${port}`, cluster_address: `127.0.0.1:${await freePort()}`, tls_disable: true },
    },
    api_addr: url,
    disable_mlock: true,
  };
  settings.cluster_addr = `https://${settings.listener.tcp.cluster_address}`;
  writeFileSync(config, JSON.stringify(settings));
  const server = startProcess(t, [vault, 'server', `-config=${config}`]);
  /** Repeats the request until Vault accepts it, as its clients do. */
  const ask = (method, path, body, token = '') =>
    waitFor(
      () => `${path} at Vault:\n${server.tail}`,
      async () => {
        const request = { method, body: body && JSON.stringify(body), headers: { 'X-Vault-Token': token } };
        const response = await fetch(`${url}/v1/${path}`, request).catch(() => undefined);
        return response?.ok && JSON.parse((await response.text()) || '{}');
      },
    );
  return { server, ask };
}

test('Vault keeps its secrets, and its standby takes over', async (t) => {
  const cluster = await startCluster(t);
  const vaults = [await startVault(t, cluster), await startVault(t, cluster)];
  const [first, second] = vaults;
  const { keys, root_token: token } = await first.ask('PUT', 'sys/init', { secret_shares: 1, secret_threshold: 1 });
  for (const { ask } of vaults) await ask('PUT', 'sys/unseal', { key: keys[0] });
  await first.ask('POST', 'sys/mounts/secret', { type: 'kv' }, token);
  let last;
  await disturb(cluster, async (round) => {
    await first.ask('PUT', 'secret/a', { round }, token);
    equal((await second.ask('GET', 'secret/a', undefined, token)).data.round, round);
    last = round;
  });
  const isActive = async ({ ask }) => (await ask('GET', 'sys/leader')).is_self;
  const [active, standby] = (await isActive(first)) ? vaults : vaults.toReversed();
  await active.server.stop('SIGKILL');
  equal((await standby.ask('GET', 'secret/a', undefined, token)).data.round, last);
  ok(await isActive(standby));
});
