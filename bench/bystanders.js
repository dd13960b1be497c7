// @ts-check
/**
 * `node bench/bystanders.js [TARGET...]`: measures whether a request costs more when there are fifty times as many
 * watchers, leases and connections that it does not concern. It prints the CPU time of the member or the proxy.
 *
 * One operation is a put, its event for one watcher, and a lease renewal. For the v2 proxy, it is a put.
 */
import { connect as connectSocket } from 'node:net';
import { connect } from '../dist/client/index.js';
import { freePort, startMember } from '../tests/harness/member.js';
import { startProcess } from '../tests/harness/processes.js';
import { commandOf } from '../tests/harness/programs.js';
import { cpuSeconds } from '../tests/harness/resource-usage.js';
import { processScope } from '../tests/harness/scope.js';
import { waitFor } from '../tests/harness/wait.js';

/** @import { Etcd } from '../dist/client/index.js' */
/** @import { Member } from '../tests/harness/member.js' */

const few = { watchers: 200, leases: 200, connections: 40 };
const factor = 50;
const [workers, operations, rounds] = [8, 4000, 3];

/** @type {Record<string, ((member: Member, address: string) => string[]) | undefined>} The arguments of each proxy. */
const targets = {
  member: undefined,
  'grpc-proxy': ({ endpoint }, address) => [
    'grpc-proxy',
    'start',
    `--endpoints=${endpoint}`,
    `--listen-addr=${address}`,
  ],
  gateway: ({ endpoint }, address) => ['gateway', 'start', `--endpoints=${endpoint}`, `--listen-addr=${address}`],
  'v2-proxy': ({ initialCluster, dataDir }, address) => [
    ...['--proxy=on', `--initial-cluster=${initialCluster}`, `--data-dir=${dataDir}.proxy`],
    ...[`--listen-client-urls=http://${address}`],
  ],
};

/** @type {(count: number, act: (at: number, worker: number) => Promise<unknown>) => Promise<unknown>} */
function times(count, act) {
  let next = 0;
  const work = async (/** @type {number} */ worker) => {
    while (next < count) await act(next++, worker);
  };
  return Promise.all(Array.from({ length: workers }, (_, worker) => work(worker)));
}

/**
 * @typedef {object} Load
 * @property {(scale: number) => Promise<unknown>} add Adds `scale` times `few` bystanders.
 * @property {(worker: number) => Promise<unknown>} operate
 */

/** @type {(address: string) => Promise<Load>} */
async function v3Load(address) {
  const [etcd, idle] = [connect(address), connect(address)];
  /** @type {(client: Etcd, prefix: string) => Promise<AsyncIterator<unknown>>} */
  const watching = async (client, prefix) => {
    const watch = client.watch({ prefix });
    await watch.ready;
    return watch[Symbol.asyncIterator]();
  };
  const own = await Promise.all(Array.from({ length: workers }, (_, worker) => watching(etcd, `own/${worker}/`)));
  const lease = await etcd.leases.grant(3600);
  const renewal = { method: 'POST', body: JSON.stringify({ ID: String(lease.id) }) };
  const renew = async () => (await fetch(`http://${address}/v3/lease/keepalive`, renewal)).text();
  let added = 0;
  return {
    async add(scale) {
      // In a proxy, each of them has an upstream watch of its own, and half lie within the range of another.
      await watching(idle, 'own/');
      await times(scale * few.watchers, (at) => watching(idle, `${at % 2 ? 'own' : 'other'}/idle${added++}/`));
      await times(scale * few.leases, () => idle.leases.grant(3600));
      await times(scale * few.connections, () => connect(address).get('idle'));
    },
    operate: (worker) => Promise.all([etcd.put(`own/${worker}/key`, 'value'), own[worker]?.next(), renew()]),
  };
}

/** @type {(address: string) => Load} Each bystander is a long poll on its own connection. */
function v2Load(address) {
  const poll = async () => {
    const socket = connectSocket(Number(address.split(':')[1]), '127.0.0.1');
    socket.write(`GET /v2/keys/idle?wait=true HTTP/1.1\r\nHost: ${address}\r\n\r\n`);
    await new Promise((resolve, reject) => socket.once('connect', resolve).once('error', reject));
  };
  const put = { method: 'PUT', body: new URLSearchParams({ value: 'value' }) };
  return {
    add: (scale) => times(scale * few.connections, poll),
    operate: async (worker) => (await fetch(`http://${address}/v2/keys/own${worker}`, put)).text(),
  };
}

/** @type {(pid: number | undefined, load: Load) => Promise<number>} The best round, in microseconds per operation. */
async function costOf(pid, { operate }) {
  const costs = [];
  for (let round = 0; round < rounds; round++) {
    const before = cpuSeconds(String(pid));
    await times(operations, (_, worker) => operate(worker));
    costs.push((1e6 * (cpuSeconds(String(pid)) - before)) / operations);
  }
  return Math.round(Math.min(...costs));
}

for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(targets)) {
  if (!(name in targets)) throw new Error(`unknown target ${name}: use ${Object.keys(targets).join(', ')}`);
  const member = await startMember(processScope, { flags: ['--enable-v2'] });
  const proxyAddress = `127.0.0.1:${await freePort()}`;
  const args = targets[name]?.(member, proxyAddress);
  const proxy = args && startProcess(processScope, commandOf('quorate', ...args));
  const address = proxy ? proxyAddress : member.endpoint;
  await waitFor(name, () => fetch(`http://${address}/version`).catch(() => false));
  const load = name === 'v2-proxy' ? v2Load(address) : await v3Load(address);
  const { pid } = proxy ?? member.process ?? {};
  await load.add(1);
  const withFew = await costOf(pid, load);
  await load.add(factor - 1);
  console.log(
    `${name.padEnd(11)} ${withFew} µs, and ${await costOf(pid, load)} µs with ${factor} times the bystanders`,
  );
  await Promise.all([proxy?.stop('SIGKILL'), member.stop('SIGKILL')]);
}
process.exit();
