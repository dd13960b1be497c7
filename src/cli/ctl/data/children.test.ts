// Proves: the children of a prefix are those of a plain scan, and reading them costs by the child, not by the key.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../base/random.js';
import type { KeyValue } from '../../../gen/api.js';
import { childrenOf } from './children.js';

const latin1 = (bytes: Uint8Array = new Uint8Array()) => Buffer.from(bytes).toString('latin1');
const bytesOf = (text: string) => new Uint8Array(Buffer.from(text, 'latin1'));

async function list(keys: readonly string[], prefix: string) {
  const cost = { requests: 0, sent: 0, counted: 0 };
  const found: [string, number][] = [];
  const children = childrenOf(
    async ({ key, rangeEnd, limit = 0 }) => {
      const [start, end] = [latin1(key), latin1(rangeEnd)];
      const inside = keys.filter((each) => start <= each && (end === '\0' || each < end));
      const kvs = inside.slice(0, limit).map((each) => ({ key: bytesOf(each) }) as unknown as KeyValue);
      Object.assign(cost, {
        requests: cost.requests + 1,
        sent: cost.sent + kvs.length,
        counted: cost.counted + inside.length,
      });
      return { kvs, more: kvs.length < inside.length, count: inside.length };
    },
    { prefix: bytesOf(prefix), separator: 0x2f },
  );
  for await (const { key, keys } of children) found.push([latin1(key), keys]);
  return { found, cost };
}

test('any keys are grouped as a scan groups them', async () => {
  for (let seed = 1; seed <= 150; seed++) {
    const random = new Random(seed);
    const key = () => Array.from({ length: 1 + random.below(8) }, () => random.pick([...'ab//\0\xff0'])).join('');
    const keys = [...new Set(Array.from({ length: random.below(1500) }, key))].sort();
    const prefix = random.pick(['', '', 'a', 'a/', '/', '\xff']);
    const scanned = new Map<string, number>();
    for (const each of keys.filter((each) => each.startsWith(prefix))) {
      const name = each.slice(0, each.indexOf('/', Math.max(1, prefix.length)) + 1) || each;
      scanned.set(name, (scanned.get(name) ?? 0) + 1);
    }
    deepEqual((await list(keys, prefix)).found, [...scanned], `seed ${seed}`);
  }
});

test('large folders are counted without being read, and etcd need not count the rest for each', async () => {
  const keys = Array.from({ length: 20_000 }, (_, i) => `app/tenant-${1000 + (i % 100)}/${i}`).sort();
  const { found, cost } = await list(keys, 'app/');
  ok(found.length === 100 && cost.requests < 250 && cost.sent <= 3200, JSON.stringify(cost));
  // Without narrow requests, etcd would count each key 50 times.
  ok(cost.counted < 20 * keys.length, JSON.stringify(cost));
});
