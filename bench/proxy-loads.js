// @ts-check
/**
 * `node bench/proxy-loads.js LOAD [--member PROGRAM] [--namespace] [PROGRAM...]`: puts one load on a gRPC proxy that has 256 MiB,
 * and prints how many clients got all events, the time, the proxy's CPU time and peak memory, and what the member sent.
 *
 * The loads are in the table below, and `--clients` and the like override their sizes. A program is `quorate` (the default),
 * `etcd`, or `quorate-COMMIT`. It needs root, for a control group.
 */
import { readFileSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { connect, createServer } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { plainBytes, utf8 } from '../dist/base/bytes.js';
import { Channel } from '../dist/client/channel/channel.js';
import { authService, kvService, WatchRequest, WatchResponse, watchService } from '../dist/gen/api.js';
import { decode, encode } from '../dist/wire/proto/table-codec.js';
import { ControlGroup } from '../tests/harness/control-group.js';
import { freePort } from '../tests/harness/member.js';
import { startProcess } from '../tests/harness/processes.js';
import { commandOf } from '../tests/harness/programs.js';
import { tempDir } from '../tests/harness/scope.js';
import { waitFor } from '../tests/harness/wait.js';

/** @import { Member } from '../tests/harness/member.js' */

/**
 * `old` revisions are written before the clients begin, and `live` ones after. `rate` is a client's bytes a millisecond.
 * `delayMs` is the time that a packet takes between the proxy and the member.
 */
const usual = {
  clients: 10,
  old: 0,
  live: 0,
  bytes: 1_000_000,
  rate: 0,
  logins: 0,
  keysEachPut: 1,
  writers: 1,
  delayMs: 0,
  mib: 256,
};
/** @type {Record<string, Partial<typeof usual>>} */
const loads = {
  'large-replays': { old: 60, rate: 10_000 },
  'small-replays': { old: 1000, keysEachPut: 100, bytes: 200, rate: 10_000 },
  'fan-out': { clients: 200, live: 3000, bytes: 100, writers: 50 },
  'distant-member': { clients: 1, live: 2000, bytes: 20_000, writers: 50, delayMs: 10 },
  tokens: { clients: 200, logins: 200, live: 1 },
};
const timeoutMs = 40_000;
const root = { name: 'root', password: 'secret' };

const sizes = Object.fromEntries(Object.keys(usual).map((name) => [name, { type: /** @type {const} */ ('string') }]));
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { ...sizes, member: { type: 'string', default: 'quorate' }, namespace: { type: 'boolean', default: false } },
});
const [name = '', ...programs] = positionals;
if (loads[name] === undefined) throw new Error(`the loads are ${Object.keys(loads).join(', ')}`);
const overrides = Object.entries(values).flatMap(([size, value]) => (size in usual ? [[size, Number(value)]] : []));
/** @type {typeof usual} */
const load = { ...usual, ...loads[name], ...Object.fromEntries(overrides) };

/**
 * @param {string} url
 * @param {string | undefined} token
 */
function watch(url, token) {
  const session = connectHttp2(url, { settings: { initialWindowSize: 1 << 20 } }).on('error', () => {});
  const headers = { ':method': 'POST', ':path': watchService.watch.path, 'content-type': 'application/grpc', token };
  const stream = session.request({ ...headers, te: 'trailers' }).on('error', () => {});
  const createRequest = { key: utf8('k/'), rangeEnd: utf8('k0'), startRevision: load.old > 0 ? 1 : 0 };
  const request = encode(WatchRequest, { createRequest });
  stream.write(Buffer.from([0, 0, 0, 0, request.length, ...request]));
  const client = { session, responses: 0, events: 0 };
  /** @type {Buffer[]} */
  let chunks = [];
  let [size, dueMs] = [0, 0];
  stream.on('data', (/** @type {Buffer} */ chunk) => {
    chunks.push(chunk);
    for (size += chunk.length; size >= 5; client.responses++) {
      const length = 5 + Buffer.concat(chunks.slice(0, 5), 5).readUInt32BE(1);
      if (size < length) break;
      const bytes = chunks.length === 1 ? (chunks[0] ?? chunk) : Buffer.concat(chunks);
      client.events += decode(WatchResponse, plainBytes(bytes), 5, length).events.length;
      size -= length;
      chunks = size > 0 ? [bytes.subarray(length)] : [];
    }
    if (load.rate === 0) return;
    dueMs = Math.max(dueMs, Date.now() - 20) + chunk.length / load.rate;
    if (dueMs < Date.now() + 10) return;
    stream.pause();
    setTimeout(() => stream.resume(), dueMs - Date.now());
  });
  return client;
}

/**
 * Returns a URL that leads to the member with a delay.
 *
 * @param {string} url
 */
async function delayed(url) {
  const port = await freePort();
  createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: Number(new URL(url).port), noDelay: true });
    near.on('error', () => {}).on('data', (chunk) => setTimeout(() => far.write(chunk), load.delayMs));
    far.on('error', () => {}).on('data', (chunk) => setTimeout(() => near.write(chunk), load.delayMs));
  }).listen(port, '127.0.0.1');
  return urlOf(port);
}

/** @param {number | undefined} pid */
function usageOf(pid) {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const kibOf = (/** @type {string} */ name) => Number(new RegExp(`${name}:\\s*(\\d+)`).exec(status)?.[1] ?? 0);
  const [user = 0, system = 0] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ').slice(13, 15).map(Number);
  // Mapped files do not count, because the kernel can drop them.
  return { user, system, peakMib: Math.round((kibOf('VmHWM') - kibOf('RssFile')) / 1024) };
}

/** @param {string} program */
async function measure(program) {
  /** @type {(() => unknown)[]} */
  const releases = [];
  const scope = { after: (/** @type {() => unknown} */ release) => void releases.push(release) };
  const [port, url, peerUrl] = [await freePort(), ...[await freePort(), await freePort()].map(urlOf)];
  const member = startProcess(
    scope,
    commandOf(
      ...[values.member, `--data-dir=${tempDir(scope)}`, '--bcrypt-cost=4', '--unsafe-no-fsync'],
      ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`, `--listen-peer-urls=${peerUrl}`],
    ),
  );
  await waitFor('the member', () =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  const channel = new Channel({ endpoints: [String(url)] });
  if (load.logins > 0) {
    await channel.call(authService.userAdd, root);
    await channel.call(authService.userGrantRole, { user: root.name, role: 'root' });
    await channel.call(authService.authEnable, {});
  }
  /** @type {string[]} */
  const tokens = [];
  while (tokens.length < load.logins) tokens.push((await channel.call(authService.authenticate, root)).token);
  const write = async (/** @type {number} */ count) => {
    const value = utf8('x'.repeat(load.bytes));
    const keys = Array.from({ length: load.keysEachPut }, (_, at) => utf8(`${values.namespace ? 'app/' : ''}k/${at}`));
    const success = keys.map((key) => ({ requestPut: { key, value } }));
    const put = () => channel.call(kvService.txn, { success }, { token: tokens[0] });
    for (let left = count; left > 0; left -= load.writers)
      await Promise.all(Array.from({ length: Math.min(left, load.writers) }, put));
  };
  await write(load.old);

  const group = new ControlGroup(scope, 'memory', /** @type {Member} */ ({ port, stop: (how) => proxy.stop(how) }));
  group.limitMemory(load.mib << 20);
  const command = commandOf(
    ...[
      program,
      'grpc-proxy',
      'start',
      `--endpoints=${load.delayMs > 0 ? await delayed(String(url)) : url}`,
      `--data-dir=${tempDir(scope)}`,
    ],
    ...[`--listen-addr=127.0.0.1:${port}`, ...(values.namespace ? ['--namespace=app/'] : [])],
  );
  const proxy = startProcess(scope, group.wrap(command));
  await proxy.logged('started gRPC proxy');
  const [before, memberBefore, beganMs] = [usageOf(proxy.pid), usageOf(member.pid), Date.now()];
  const clients = Array.from({ length: load.clients }, (_, at) => watch(urlOf(port), tokens[at % tokens.length]));
  await waitFor('the watches', () => !proxy.isRunning || clients.every(({ responses }) => responses > 0));
  await write(load.live);
  const complete = () => clients.filter(({ events }) => events === (load.old + load.live) * load.keysEachPut).length;
  while (proxy.isRunning && complete() < load.clients && Date.now() < beganMs + timeoutMs) await sleep(50);

  const seconds = (Date.now() - beganMs) / 1000;
  const metrics = await (await fetch(`${url}/metrics`)).text();
  const sentMb = Math.round(Number(/^etcd_network_client_grpc_sent_bytes_total (.*)/m.exec(metrics)?.[1]) / 1e6);
  const [after, memberAfter] = [proxy.isRunning ? usageOf(proxy.pid) : undefined, usageOf(member.pid)];
  const memberCpu = (memberAfter.user + memberAfter.system - memberBefore.user - memberBefore.system) / 100;
  const usage = after && {
    userCpu: (after.user - before.user) / 100,
    systemCpu: (after.system - before.system) / 100,
    peakMib: after.peakMib,
  };
  console.log(
    program,
    JSON.stringify({ complete: complete(), seconds, ...(usage ?? { killed: true }), sentMb, memberCpu }),
  );

  for (const { session } of clients) session.destroy();
  channel.close();
  await Promise.all([proxy.stop('SIGKILL'), member.stop('SIGKILL')]);
  for (const release of releases) await release();
}

/** @param {number} port */
function urlOf(port) {
  return `http://127.0.0.1:${port}`;
}

for (const program of programs.length > 0 ? programs : ['quorate']) await measure(program);
process.exit();
