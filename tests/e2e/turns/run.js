/**
 * `node tests/e2e/turns/run.js [--keys 1000000] [--ops 8] [--kinds quorate,etcd] [--judge] [--turn-ms 20]`
 *
 * Sends the most expensive requests that are permitted, over many keys, one after the other, and measures how long
 * another client has to wait meanwhile. It also shows our server's longest turn in CPU time, which does not depend on
 * how busy the machine is. `--judge` fails if a turn took too long, a get failed, or the lease or the leader was lost.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { utf8 } from '../../../dist/base/bytes.js';
import { KV, Compare_CompareTarget as Target } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { root } from '../../../tools/run.js';
import { Client } from '../../harness/client.js';
import { startMember } from '../../harness/member.js';
import { residentMiB } from '../../harness/resource-usage.js';
import { processScope } from '../../harness/scope.js';

const { values: options } = parseArgs({
  options: {
    keys: { type: 'string', default: '1000000' },
    ops: { type: 'string', default: '8' },
    kinds: { type: 'string', default: 'quorate,etcd' },
    'turn-ms': { type: 'string', default: '20' },
    judge: { type: 'boolean', default: false },
  },
});
const keyCount = Number(options.keys);
const turnMsMax = Number(options['turn-ms']);
const opsPerFill = 128;
const fillers = 16;
const restMs = 2000;

const all = { key: utf8('k/'), rangeEnd: utf8('k0') };
const many = (of) => Array.from({ length: Number(options.ops) }, (_, at) => of(at));
const range = (value) => ({ request: { case: 'requestRange', value: { ...all, ...value } } });
const sorted = (at) => range({ sortTarget: 4 - (at % 5), sortOrder: 1 + (at % 2), limit: 1n });
const put = { request: { case: 'requestPut', value: { key: utf8('other'), value: utf8('v') } } };
const compare = { ...all, target: Target.VALUE, result: 3, targetUnion: { case: 'value', value: utf8('x') } };

/** The order matters, because the last request deletes everything. */
const worst = {
  'ranges sorted by everything': [KV.method.txn, { success: many(sorted) }],
  'the same, nested': [
    KV.method.txn,
    { success: [{ request: { case: 'requestTxn', value: { success: many(sorted) } } }] },
  ],
  'ranges with filters': [
    KV.method.txn,
    { success: many((at) => range({ limit: 1n, minModRevision: BigInt(3 + at) })) },
  ],
  'compares of all values, and a put': [KV.method.txn, { compare: many(() => compare), success: [put] }],
  'sorted ranges, and a put': [KV.method.txn, { success: [put, ...many(sorted)] }],
  'all keys, sorted by value': [KV.method.range, { ...all, sortTarget: 4, sortOrder: 2, keysOnly: true }],
  'all keys in a transaction': [KV.method.txn, { success: [range({ keysOnly: true })] }],
  'a third deleted, with previous values': [
    KV.method.deleteRange,
    { key: utf8('k/'), rangeEnd: keyOf(keyCount / 3), prevKv: true },
  ],
  'the rest deleted': [KV.method.deleteRange, all],
};

function keyOf(number) {
  return utf8(`k/${String(Math.floor(number)).padStart(9, '0')}`);
}

/** Writes the keys in a scattered order, as real keys arrive. */
async function fill(client) {
  const step = 7919;
  let next = 0;
  const work = async () => {
    while (next < keyCount) {
      const from = next;
      next += opsPerFill;
      const success = [];
      for (let i = from; i < Math.min(next, keyCount); i++) {
        const value = utf8(`{"kind":"Thing","number":${(i * 31) % keyCount}}`);
        success.push({ request: { case: 'requestPut', value: { key: keyOf((i * step) % keyCount), value } } });
      }
      await client.call(KV.method.txn, { success });
    }
  };
  await Promise.all(Array.from({ length: fillers }, work));
}

class Turns {
  #server;
  #asked = 0;

  constructor(server) {
    this.#server = server;
  }

  /** Returns the longest turn since the previous call. */
  async longestMs() {
    const wanted = new RegExp(`^turn ${++this.#asked}: (\\S+) ms`, 'm');
    process.kill(this.#server.pid, 'SIGUSR2');
    for (;;) {
      const found = wanted.exec(this.#server.tail);
      if (found !== null) return Number(found[1]);
      await sleep(20);
    }
  }
}

async function measure(kind) {
  const server = await startMember(processScope, {
    program: kind,
    flags: ['--log-level=error', '--quota-backend-bytes=8589934592'],
    env: { NODE_OPTIONS: `--import=${new URL('turn-cost.js', import.meta.url)}` },
  });
  const { port } = server;
  const client = await Client.connect(port);
  const turns = kind === 'quorate' ? new Turns(server.process) : undefined;
  await turns?.longestMs();
  await fill(client);
  const prober = fork(join(root, 'tests', 'e2e', 'turns', 'prober.js'), [String(port)]);
  await once(prober, 'message');
  const probe = async () => {
    prober.send('tell');
    return (await once(prober, 'message'))[0];
  };
  await sleep(restMs);
  const rest = await probe();
  const filledMs = await turns?.longestMs();
  const baseMiB = residentMiB(String(server.process.pid));
  const waited = rest.linearizable.toFixed(0);
  console.log(`\n${kind}, ${keyCount} keys, ${Math.round(baseMiB)} MiB; at rest a get waits ${waited} ms at most`);
  if (turns) console.log(`  the longest turn while filling took ${filledMs} ms`);
  let isGood = true;
  for (const [name, [method, request]] of Object.entries(worst)) {
    const beganMs = performance.now();
    let how = '';
    try {
      await client.call(method, request);
    } catch (error) {
      how = ` (${error.message})`;
    }
    const took = performance.now() - beganMs;
    await sleep(restMs);
    const { linearizable, serializable, failed, isLeased, isLed } = await probe();
    const turnMs = await turns?.longestMs();
    isGood &&= failed === 0 && isLeased && isLed && (turnMs ?? 0) <= turnMsMax;
    const losses = `${failed > 0 ? `, ${failed} gets failed` : ''}${isLeased ? '' : ', lease lost'}${isLed ? '' : ', leader lost'}`;
    console.log(
      `  ${name.padEnd(34)} ${took.toFixed(0).padStart(7)} ms; gets waited ${linearizable.toFixed(0)} ms, serializable ` +
        `${serializable.toFixed(0)} ms${turns ? `; longest turn ${turnMs} ms` : ''}${losses}${how}`,
    );
  }
  console.log(`  memory ${Math.round(baseMiB)} -> ${Math.round(residentMiB(String(server.process.pid)))} MiB`);
  prober.kill();
  client.close();
  await server.stop();
  return isGood;
}

let failed = false;
for (const kind of options.kinds.split(',')) {
  const isGood = await measure(kind);
  if (kind === 'quorate' && !isGood) failed = true;
}
process.exit(options.judge && failed ? 1 : 0);
