// @ts-check
/**
 * `node client-load.js BUILD FLAGS...` does with the client of a build what `tests/go/load` does with Go's, for some
 * kinds of work. It takes the same flags, and reports its CPU time in the same way.
 */
import { equal } from 'node:assert/strict';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const { values: flags, positionals } = parseArgs({ strict: false });
const dist = join(String(positionals[0]), 'dist');
/** @type {typeof import('../../dist/client/index.js')} */
const { connect } = await import(join(dist, 'client', 'index.js'));
/** @type {typeof import('../../dist/recipes/index.js')} */
const { goQueue } = await import(join(dist, 'recipes', 'index.js'));

const etcd = connect(`http://${flags.endpoint}`, { requestTimeoutMs: 600_000 });
const [prefix, keys, total] = [String(flags.prefix), Number(flags.keys), Number(flags.total)];
const value = new Uint8Array(Number(flags['value-bytes'] ?? 0)).fill(118);
const key = (/** @type {number} */ n) => prefix + String(n % keys).padStart(9, '0');

/** @type {(changes: AsyncIterable<unknown>, count: number) => Promise<void>} */
async function receive(changes, count) {
  for await (const _ of changes) if (--count === 0) return;
  throw new Error('the watch ended');
}

/** @type {Record<string, (n: number) => Promise<unknown>>} */
const steps = {
  put: (n) => etcd.put(key(n), value),
  get: (n) => etcd.get(key(n)),
  txn(n) {
    const at = etcd.at(key(n));
    return etcd.txn().if(at.modRevision.greaterThan(-1)).then(at.put(value), at.get()).commit();
  },
  list: async () => equal((await etcd.list({ prefix })).pairs.length, keys),
  replay: () => receive(etcd.watch({ prefix }, { revision: 1 }), keys),
  'open-watch': (n) => etcd.watch(key(n)).ready,
  lock: async (n) => (await etcd.lock(key(n))).release(),
  async queue(n) {
    const queue = goQueue(etcd, key(n));
    await queue.add(value);
    await queue.take();
  },
  stm: (n) =>
    etcd.stm(async (stm) => {
      await stm.get(etcd.at(key(n)));
      stm.put(etcd.at(key(n)), value);
    }),
};

const step = steps[String(flags.work)];
if (step === undefined) throw new Error(`no such work: ${flags.work}`);
await etcd.get('connect');
const before = process.cpuUsage();
let next = 0;
await Promise.all(
  Array.from({ length: Number(flags.clients) }, async () => {
    while (next < total) await step(next++);
  }),
);
const { user, system } = process.cpuUsage(before);
console.log(JSON.stringify({ errors: 0, clientCpuMicrosPerOperation: (user + system) / total }));
await etcd.close();
