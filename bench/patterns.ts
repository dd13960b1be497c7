/**
 * `node bench/patterns.ts [--keys 1000000]`
 *
 * Times the client's reads by a pattern that matches 1 % of the keys, and counts the bytes that the server sends. A
 * member of Quorate filters the keys itself. On etcd, the client does.
 */
import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { parseArgs } from 'node:util';
import { connect, type Etcd } from '../dist/client/index.js';
import { startMember } from '../tests/harness/member.js';
import { processScope } from '../tests/harness/scope.js';

const { values } = parseArgs({ options: { keys: { type: 'string', default: '1000000' } } });
const keysPerTxn = 5000;
const keys = Number(values.keys);
if (!(keys > 0 && keys % keysPerTxn === 0)) {
  console.error(`--keys must be a positive multiple of ${keysPerTxn}`);
  process.exit(2);
}

const glob = '/app/*/config';
const reads: Record<string, (etcd: Etcd) => Promise<number>> = {
  list: async (etcd) => (await etcd.list({ glob })).pairs.length,
  range: async (etcd) => (await Array.fromAsync(etcd.range({ glob }))).length,
  count: (etcd) => etcd.count({ glob }),
};

async function fill(etcd: Etcd): Promise<void> {
  for (let first = 0; first < keys; first += keysPerTxn) {
    const puts = Array.from({ length: keysPerTxn }, (_, offset) => {
      const [folder, item] = [Math.floor((first + offset) / 100), offset % 100];
      const key = `/app/service-${String(folder).padStart(5, '0')}/${item === 0 ? 'config' : `item-${item}`}`;
      return etcd.at(key).put(String(first + offset).padEnd(64, '.'));
    });
    await etcd
      .txn()
      .then(...puts)
      .commit();
  }
}

/** Forwards connections to `port`, and counts the bytes of the responses. */
async function startCounter(port: number) {
  const counter = { url: '', bytes: 0 };
  const server = createServer({ noDelay: true }, (client) => {
    const upstream = createConnection({ host: '127.0.0.1', port, noDelay: true });
    upstream.on('data', ({ length }) => (counter.bytes += length));
    for (const socket of [client, upstream]) socket.on('error', () => {});
    client.pipe(upstream).pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  counter.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return counter;
}

for (const program of ['quorate', 'etcd']) {
  const member = await startMember(processScope, { program, flags: [`--max-txn-ops=${keysPerTxn}`] });
  const etcd = member.connect();
  await fill(etcd);
  const counter = await startCounter(member.port);
  await using counted = connect(counter.url, { requestTimeoutMs: 180_000 });
  for (const [name, read] of Object.entries(reads)) {
    // The counted read is the warm-up. The timed ones bypass the counter.
    counter.bytes = 0;
    if ((await read(counted)) !== keys / 100) throw new Error(`${name} on ${program} has a wrong result`);
    const timesMs: number[] = [];
    for (let round = 0; round < 3; round++) {
      const startedMs = performance.now();
      await read(etcd);
      timesMs.push(Math.round(performance.now() - startedMs));
    }
    console.log(`${program} ${name}: ${timesMs.join(', ')} ms; ${counter.bytes} bytes`);
  }
  await member.stop();
}
process.exit();
