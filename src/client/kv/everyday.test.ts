// Proves: create, replace and getMany are atomic, and every kind of write obeys ttlSeconds, lease and ignoreLease.
import { deepEqual, equal, notEqual, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startTestedClient } from '../../host/fixtures/member.js';
import { countingClient } from '../fixtures/counting-client.js';
import {
  type CallOptions,
  connect,
  EtcdError,
  type Interceptor,
  type Pair,
  type PutOptions,
  type TtlOptions,
} from '../index.js';

const { etcd, member, access } = await startTestedClient();
const read = async (key: string) => (await etcd.get(key)) as Pair;
const ttlOf = async (key: string) => (await etcd.leases.status((await read(key)).lease)).ttlSeconds;

test('one of many concurrent calls creates a key, and one replaces it', async () => {
  const values = ['a', 'b', 'c', 'd'];
  const race = async (write: (value: string) => Promise<unknown>) => {
    const results = await Promise.all(values.map(write));
    const winners = values.filter((_, at) => results[at] !== undefined);
    deepEqual(winners, [(await read('seat')).text()]);
  };
  await race((value) => etcd.create('seat', value));
  const old = await read('seat');
  await race((value) => etcd.replace(old, value));
  const newer = await read('seat');
  await etcd.delete('seat');
  equal(await etcd.replace(newer, 'e'), undefined);
  await rejects(etcd.create('seat', undefined as never), TypeError);
  for (const wrong of ['seat', undefined, { key: 'seat' }]) await rejects(etcd.replace(wrong as never, ''), /the pair/);
});

test('create and replace take one request each, whether or not they write', async () => {
  const { client, sent } = countingClient(member.clientUrl, access);
  await using _ = client;
  for (const value of ['a', 'b']) await client.create('once', value);
  const old = await read('once');
  equal((await client.replace(old, 'c', { previous: true }))?.previous?.text(), 'a');
  equal(await client.replace(old, 'd'), undefined);
  equal(sent.requests, 4);
});

type Write = (key: string, options: PutOptions & TtlOptions & CallOptions) => Promise<unknown>;
const inTxn: Write = (key, options) => etcd.txn().then(etcd.at(key).put('', options)).commit(options);
const overwrites: Record<string, Write> = {
  put: (key, options) => etcd.put(key, '', options),
  txn: inTxn,
  nested: (key, options) => {
    const inner = etcd.txn().if(etcd.at(key).version.equals(0)).else(etcd.at(key).put('', options));
    return etcd.txn().then(inner).commit();
  },
};
const rewrites: Record<string, Write> = {
  replace: async (key, options) => etcd.replace(await read(key), '', options),
  blindStm: (key, options) => etcd.stm((stm) => stm.put(etcd.at(key), '', options), options),
  stm: (key, options) =>
    etcd.stm(async (stm) => {
      await stm.get(etcd.at(key));
      stm.put(etcd.at(key), '', options);
    }),
};

for (const [key, write] of Object.entries({ ...overwrites, ...rewrites }))
  test(`${key} obeys the lease options`, async () => {
    await using lease = await etcd.lease(70);
    await etcd.create(key, '', { ttlSeconds: 50 });
    equal(await ttlOf(key), 50);
    const steps = [
      [{ ttlSeconds: 60 }, 60],
      [{ ignoreLease: true }, 60],
      [{ lease }, 70],
      [{}, key in rewrites ? 70 : 0],
      [{ ignoreLease: false }, 0],
    ] as const;
    for (const [options, ttlSeconds] of steps) {
      await write(key, options);
      equal(await ttlOf(key), ttlSeconds);
    }
    await rejects(async () => write(key, { lease, ttlSeconds: 5 }), TypeError);
    await rejects(
      async () => write(key, { lease: Promise.resolve(lease) as never }),
      /lease must be a lease or its ID/,
    );
  });

test('a put in an stm follows the earlier writes of its key', async () => {
  await etcd.put('stm/deleted', '', { ttlSeconds: 50 });
  await etcd.stm((stm) => {
    stm.put(etcd.at('stm/twice'), '1', { ttlSeconds: 60 });
    stm.delete(etcd.at('stm/deleted'));
    for (const key of ['twice', 'deleted', 'new']) stm.put(etcd.at(`stm/${key}`), '2');
  });
  deepEqual(await Promise.all(['stm/twice', 'stm/deleted', 'stm/new'].map(ttlOf)), [60, 0, 0]);
});

test('each commit grants one lease for each TTL, and revokes those that it has not used or has emptied', async () => {
  const before = (await etcd.leases.list()).length;
  const put = (key: string, ttlSeconds: number) => etcd.at(key).put('', { ttlSeconds });
  const txn = etcd.txn().then(put('a', 60), put('b', 60), put('c', 70)).else(put('a', 80));
  await txn.commit();
  const { lease } = await read('a');
  deepEqual([(await read('b')).lease, await ttlOf('c')], [lease, 70]);
  await txn.commit();
  notEqual((await read('a')).lease, lease);
  await rejects(txn.then(put('a', 90)).commit(), /duplicate key/);
  for (let tries = 0; (await etcd.leases.list()).length !== before + 2; await sleep(20)) ok(tries++ < 500);
});

test('getMany reads a long list at one revision, in batches that the cluster accepts', async () => {
  const keys = Array.from({ length: 300 }, (_, at) => `many/${299 - at}`);
  await Promise.all(keys.map((key) => etcd.put(key, 'old')));
  let requests = 0;
  const interfere: Interceptor = (next) => async (call) => {
    if (++requests === 1) throw EtcdError.of('tooManyOps');
    const response = await next(call);
    await etcd.delete({ prefix: 'many/' });
    return response;
  };
  await using reader = connect(member.clientUrl, { ...access, interceptors: [interfere] });
  const { pairs, revision } = await reader.getMany([...keys, 'absent', 'many/0']);
  deepEqual(
    pairs.map((pair) => pair?.key),
    [...keys, undefined, 'many/0'],
  );
  equal((await etcd.getMany(new Set(keys), { revision })).pairs.at(-1)?.text(), 'old');
  deepEqual((await etcd.getMany([])).pairs, []);
  for (const wrong of ['ab', { prefix: '' }, [{ prefix: '' }]]) await rejects(etcd.getMany(wrong as never), TypeError);
});
