// Proves: `update` applies its lease options at a linear cost, and a collection needs no range to read all its keys.
import { deepEqual, equal, notEqual, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../host/fixtures/member.js';
import { countingClient } from './fixtures/counting-client.js';
import type { Collection, Pair } from './index.js';

const { etcd, member } = await startTestedClient();
const increment = (old: Pair<number> | undefined) => (old?.value ?? 0) + 1;

test('update sets, keeps and drops a lease', async () => {
  const numbers = etcd.collection<number>('leased/');
  const leaseAfter = async (options: Parameters<typeof numbers.update>[2]) => {
    await numbers.update('n', increment, options);
    return (await numbers.get('n'))?.lease ?? -1n;
  };
  await using lease = await etcd.lease(60);
  const granted = await leaseAfter({ ttlSeconds: 90 });
  equal((await etcd.leases.status(granted)).ttlSeconds, 90);
  equal(await leaseAfter({}), granted);
  equal(await leaseAfter({ ignoreLease: true }), granted);
  notEqual(await leaseAfter({ ttlSeconds: 90 }), granted);
  equal(await leaseAfter({ lease }), lease.id);
  equal(await leaseAfter({ ignoreLease: false }), 0n);
  equal((await numbers.update('n', increment, { previous: true }))?.previous?.value, 6);
  for (const options of [{ ttl: 5 }, { ttlSeconds: 0 }, { ttlSeconds: 5, lease }, { lease, ignoreLease: true }])
    await rejects(numbers.update('n', increment, options as object), TypeError);
});

test('concurrent updates of a key send a linear number of requests', async () => {
  const { client, sent } = countingClient(member.clientUrl);
  await using _ = client;
  const update = () => client.collection<number>('hot/').update('n', async (old) => increment(old));
  await Promise.all(Array.from({ length: 100 }, update));
  ok(sent.requests <= 500, `${sent.requests} requests`);
  equal((await etcd.get('hot/n'))?.text(), '100');
});

test('an update that waits for its turn can time out, and a stuck callback blocks no other', async () => {
  const numbers = etcd.collection<number>('stuck/');
  const conflictOnce = (then: () => Promise<number>) => {
    let calls = 0;
    return async () => (calls++ === 0 ? (await numbers.put('n', 0)).revision : then());
  };
  const one = async () => 1;
  const nested = async () => {
    await rejects(numbers.update('n', conflictOnce(one), { timeoutMs: 100 }), /deadline exceeded/);
    await numbers.update('n', conflictOnce(one));
    throw new Error('done');
  };
  await rejects(numbers.update('n', conflictOnce(nested)), /done/);
  await numbers.update('n', conflictOnce(one));
});

test('a read without arguments covers the collection, but an undefined key is rejected', async () => {
  const numbers = etcd.collection<number>('all/');
  await Promise.all([numbers.put('a', 1), numbers.put('b', 2), etcd.put('all0', '')]);
  using mirror = numbers.mirror();
  await mirror.ready;
  deepEqual([(await numbers.list()).pairs.length, await numbers.count(), mirror.size], [2, 2, 2]);
  equal((await numbers.range().next()).value?.key, 'a');
  for (const call of [numbers.get, numbers.list, numbers.count, numbers.delete])
    await rejects(Reflect.apply(call, numbers, [undefined]), TypeError);
  await rejects(Reflect.apply(numbers.delete, numbers, []), TypeError);
});

/** Checked by the compiler. */
export function storableTypes<Value>(value: Value): Collection<Value, Value> {
  type Json = string | number | null | Json[] | { [name: string]: Json };
  interface Tree {
    readonly name?: string;
    readonly extra: unknown;
    readonly pair: [number, string];
    readonly children: Tree[];
  }
  void [etcd.collection<Json>('').get, etcd.collection<Tree>('').get, etcd.collection('').get];
  // @ts-expect-error A date comes back as a string.
  void etcd.collection<{ at: Date }>('').get;
  // @ts-expect-error A map comes back empty.
  void etcd.collection<Map<string, number>[]>('').get;
  // @ts-expect-error A set comes back empty.
  void etcd.collection<{ tags?: Set<string> }>('').get;
  // @ts-expect-error JSON has no bigint.
  void etcd.collection<bigint>('').get;
  void etcd.collection<Value>('').put('', value);
  return etcd.collection<Value>('');
}
