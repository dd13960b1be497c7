// Proves: watches through the proxy report exactly what the cluster has, each event once and in order, whatever they
// share, whenever they begin, and however slowly their clients read.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { after, test } from 'node:test';
import { Random } from '../../../base/random.js';
import { connect } from '../../../client/connect.js';
import type { Keys } from '../../../client/kv/keys.js';
import type { Change } from '../../../client/watch/change.js';
import type { WatchOptions } from '../../../client/watch/watch.js';
import { startTestedClient } from '../../../host/fixtures/member.js';
import { startTestedProxy } from '../../../host/fixtures/proxy.js';
import { until } from '../../../net/fixtures/peers.js';

const { member, etcd } = await startTestedClient();

async function proxied(windowBytesMax?: number) {
  const { url, proxy } = await startTestedProxy(
    member.clientUrl,
    windowBytesMax === undefined ? {} : { windowBytesMax },
  );
  after(() => proxy.close());
  const client = connect(url);
  after(() => client.close());
  return { url, proxy, client };
}

const shown = ({ type, key, revision, pair, previous }: Change): string =>
  `${revision} ${type} ${key}=${pair?.text() ?? ''} was ${previous?.text() ?? ''}`;

async function read(watch: AsyncIterator<Change>, count: number): Promise<readonly string[]> {
  const changes: string[] = [];
  while (changes.length < count) {
    const { value } = await watch.next();
    if (value === undefined) break;
    changes.push(shown(value));
  }
  return changes;
}

const names = ['a', 'b', 'ba', 'bb', 'bc', 'c'];
const ranges: readonly Keys[] = [
  'a',
  'bb',
  { prefix: '' },
  { prefix: 'b' },
  { prefix: 'ba' },
  { from: 'ba', to: 'c' },
  { from: 'b' },
];

const isIn = (keys: Keys, name: string): boolean => {
  if (typeof keys === 'string') return keys === name;
  if (keys instanceof Uint8Array) return false;
  if (keys.prefix !== undefined) return name.startsWith(String(keys.prefix));
  return name >= String(keys.from) && (keys.to === undefined || name < String(keys.to));
};

for (const windowBytesMax of [undefined, 3_000]) {
  test(`watchers see the same as at a member, with ${windowBytesMax ?? 'the usual number of'} bytes for late ones`, async () => {
    const { client } = await proxied(windowBytesMax);
    const random = new Random(7);
    const pick = <T>(items: readonly T[]): T => items[random.below(items.length)] as T;
    const { revision: firstPut } = await etcd.put('a', 'first');
    const watches: { keys: Keys; options: WatchOptions; first: number; watch: AsyncIterator<Change> }[] = [];
    let revision = firstPut;
    for (let i = 0; i < 200; i++) {
      if (i % 5 === 0) {
        const keys = pick(ranges);
        const only = pick([undefined, undefined, 'put', 'delete'] as const);
        const first = firstPut + random.below(revision - firstPut + 5);
        const options: WatchOptions = { revision: first, previous: random.oneIn(2), only };
        watches.push({ keys, options, first, watch: client.watch(keys, options) });
      }
      const name = pick(names);
      if (random.oneIn(4)) await etcd.delete({ prefix: name });
      else revision = (await etcd.put(name, `${i}`)).revision;
    }
    const all: Change[] = [];
    const last = (await etcd.put('a', 'last')).revision;
    for await (const change of etcd.watch({ prefix: '' }, { revision: firstPut, previous: true })) {
      all.push(change);
      if (change.revision === last) break;
    }
    for (const { keys, options, first, watch } of watches) {
      const expected = all
        .filter(({ type, key, revision: at }) => at >= first && isIn(keys, key) && (options.only ?? type) === type)
        .map((change) => shown(options.previous ? change : { ...change, previous: undefined }));
      deepEqual(await read(watch, expected.length), expected, JSON.stringify([keys, options]));
      await watch.return?.();
    }
  });
}

test('a crowd costs the cluster one watch, also when it connects again', async () => {
  const { url, proxy } = await proxied();
  const { revision } = await etcd.put('crowd', '0');
  const clients = Array.from({ length: 100 }, () => connect(url));
  after(() => Promise.all(clients.map((client) => client.close())));
  const watchesFrom = (first: number) => clients.map((client) => client.watch('crowd', { revision: first }));
  const early = watchesFrom(revision);
  for (let i = 1; i < 10; i++) await etcd.put('crowd', `${i}`);
  const expected = await read(etcd.watch('crowd', { revision }), 10);
  for (const watch of early) deepEqual(await read(watch, 10), expected);
  equal(proxy.watches.watchers, 100);
  // A replay can deliver every event before its watcher joins the shared watch.
  await until(() => proxy.watches.feeds === 1, 'one upstream watch');
  for (const watch of early) watch.close();
  const late = watchesFrom(revision + 5);
  for (const watch of late) deepEqual(await read(watch, 5), expected.slice(5));
  await until(() => proxy.watches.feeds === 1, 'one upstream watch again');
});

test('a watch from now on misses nothing that follows, and reports nothing that came before', async () => {
  const { client } = await proxied();
  for (let i = 0; i < 30; i++) {
    await client.put('now', 'before');
    const watch = client.watch('now');
    await watch.ready;
    const { revision } = await client.put('now', `${i}`);
    deepEqual(await read(watch, 1), [`${revision} put now=${i} was `]);
    if (i % 3 === 0) watch.close();
  }
});

test('a client that does not read holds up nobody, and misses nothing', async () => {
  const { client, url, proxy } = await proxied(1 << 20);
  const value = 'v'.repeat(50_000);
  const { revision } = await etcd.put('big', '');
  const slow = connect(url);
  after(() => slow.close());
  const sleeper = slow.watch('big', { revision });
  await sleeper.ready;
  const reader = client.watch('big', { revision });
  for (let i = 0; i < 200; i++) {
    await etcd.put('big', `${i}${value}`);
    ok((await reader.next()).value);
  }
  ok(proxy.watches.windowBytes <= 1 << 20);
  for (let i = 0; i <= 200; i++) equal((await sleeper.next()).value?.revision, revision + i);
});

test('a watch of what was compacted ends as at a member', async () => {
  const { client } = await proxied();
  const { revision } = await etcd.put('old', '1');
  await etcd.put('old', '2');
  const { revision: now } = await etcd.put('old', '3');
  await etcd.compact(now);
  await client
    .watch('old', { revision })
    .next()
    .then(
      () => ok(false, 'the watch must fail'),
      (cause: Error) => ok(cause.message.includes('compacted'), cause.message),
    );
});
