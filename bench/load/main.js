/**
 * The load generator on Quorate's own client. It runs one kind of work with many callers, and prints one line of JSON.
 *
 *     node bench/load/main.js --endpoint=127.0.0.1:2379 --work=put --clients=1000 --connections=100 --seconds=5
 *
 * It takes the flags of `tests/go/load` and prints the same figures, but uses far less CPU, which leaves more for the
 * server. Requests are encoded once, calls create no promises, and latencies are counted in buckets.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Dialer } from '../../dist/client/connection.js';
import { CallHead } from '../../dist/wire/grpc/client.js';
import { grpcCode } from '../../dist/wire/grpc/service.js';
import { cpuSeconds, residentMiB } from '../../tests/harness/resource-usage.js';
import { readFlags } from './flags.js';
import { Load } from './load.js';
import { putPath, workOf } from './work.js';

/** SIGTERM ends the measurement early and prints the results so far. */
const asked = new AbortController();
const { signal } = asked;
process.once('SIGTERM', () => asked.abort());
const ended = () => {};
try {
  const flags = readFlags(process.argv.slice(2));
  console.log(JSON.stringify(await run(flags)));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}

async function run(flags) {
  const work = workOf(flags);
  const dialer = new Dialer();
  const targets = flags.endpoint.split(',').map(targetOf);
  const dials = Array.from({ length: flags.connections }, (_, i) => dialer.dial(targets[i % targets.length] ?? {}));
  const connections = await Promise.all(dials);
  await prepare(work, flags, connections[0]);
  const load = new Load(flags, work, connections);
  const result = await measure(load, dialer);
  dialer.close();
  return result;
}

/** `127.0.0.1:2379` */
function targetOf(endpoint) {
  const [, host = '', port = ''] = /^(.+):(\d+)$/.exec(endpoint) ?? [];
  return { host, port: Number(port) };
}

async function measure(load, dialer) {
  const { flags } = load;
  // A load with a fixed total has no warm-up phase. It waits after connecting, so that its own startup disturbs no
  // other measurement.
  if (flags.total > 0) await sleep(flags.warmup * 1000);
  const startMs = dialer.nowMs();
  const pacer = flags.pace > 0 ? setInterval(() => load.pace(startMs, dialer.nowMs()), 1) : undefined;
  if (pacer === undefined) load.start(startMs);
  if (flags.total === 0) await sleep(flags.warmup * 1000);
  const beganMs = dialer.nowMs();
  const serverSeconds = cpuSeconds(flags.pid);
  const own = process.cpuUsage();
  load.counting = true;
  if (flags.total === 0) await sleep(flags.seconds * 1000, undefined, { signal }).catch(ended);
  else await load.done();
  load.counting = false;
  const seconds = (dialer.nowMs() - beganMs) / 1000;
  const serverMicros = (cpuSeconds(flags.pid) - serverSeconds) * 1e6;
  const { user, system } = process.cpuUsage(own);
  clearInterval(pacer);
  load.stop();
  await load.done();
  const { latencies, errors } = load;
  const operations = latencies.count;
  const perOperation = (micros) => micros / Math.max(operations, 1);
  return {
    work: flags.work,
    operations,
    seconds,
    rate: operations / seconds,
    p50Ms: latencies.atMicros(0.5) / 1000,
    p99Ms: latencies.atMicros(0.99) / 1000,
    maxMs: latencies.maxMicros / 1000,
    serverCpuMicrosPerOperation: perOperation(serverMicros),
    clientCpuMicrosPerOperation: perOperation(user + system),
    serverRssMiB: residentMiB(flags.pid),
    errors,
  };
}

/** Writes the data that the work expects, all puts at once. */
async function prepare({ prepare: puts = [] }, flags, connection) {
  if (puts.length === 0) return;
  const head = new CallHead(putPath, flags.endpoint);
  let left = puts.length;
  await new Promise((resolve, reject) => {
    const events = {
      message() {},
      ended(_call, code, text) {
        if (code !== grpcCode.ok) reject(new Error(text));
        else if (--left === 0) resolve();
      },
    };
    for (const put of puts) connection.call(head, put, events);
  });
}
