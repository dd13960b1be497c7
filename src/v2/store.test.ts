// Proves: a store that was loaded from its records goes on like one that never stopped, and what expires or is removed
// leaves no record behind. `tests/differential/v2` compares the answers with those of etcd.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { text, uint64Of, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { Random } from '../base/random.js';
import { Budget, finish } from '../base/tasks/work.js';
import { buckets } from '../mvcc/buckets.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import type { V2Event } from './event.js';
import { Records } from './records.js';
import { isV2Error, type V2Result, V2Store, type Write } from './store.js';

const loading = { opened: true, applied: 0 };

function opened(values = new MemoryValues()): V2Store {
  const store = new V2Store(values);
  store.open();
  return store;
}

function loaded(values: MemoryValues, max = Number.POSITIVE_INFINITY): V2Store {
  const store = new V2Store(values);
  while (!store.load(max, loading));
  return store;
}

const shown = (result: V2Result | undefined) =>
  result === undefined ? 'nothing' : isV2Error(result) ? result : `${result.index} ${text(result.line)}`;
const write = (
  path: string,
  { value = '', ...fields }: Partial<Omit<Write, 'value'>> & { value?: string } = {},
): Write => ({
  path,
  value: utf8(value),
  isDirectory: false,
  isRefresh: false,
  nowMs: 1_800_000_000_000,
  expiresMs: 0,
  ...fields,
});

/** The keys of all records, except the pages of nodes. Indexes of events are shown as numbers. */
function recordNames(values: MemoryValues): string[] {
  const names: string[] = [];
  values.scanRecords(buckets.v2, (key) => {
    if (key[0] !== 0x6e) names.push(key[0] === 0x65 ? `e${uint64Of(key.slice(1))}` : text(key.slice()));
    return true;
  });
  return names;
}

/** The size of all records of nodes. */
function journalBytes(values: MemoryValues): number {
  let bytes = 0;
  values.scanRecords(buckets.v2, (key, value) => {
    if (key[0] === 0x6e) bytes += value.length;
    return true;
  });
  return bytes;
}

function listing(store: V2Store): string {
  const root = store.read('', { recursive: true, sorted: true }, 0);
  return isV2Error(root) ? root.cause : text(root.take(Number.POSITIVE_INFINITY));
}

const paths = ['/a', '/a/b', '/a/b/c', '/a/d', '/e', '/e/f', '/_h', '/_h/i', '/a-b', '/\u{1f600}', '/\uffee'];

/** Draws a request that can be made to several stores. */
function draw(random: Random, nowMs: number): (store: V2Store) => string | object {
  const path = paths[random.below(paths.length)] as string;
  const expiresMs = random.below(3) === 0 ? nowMs + random.below(5) * 1000 : 0;
  const value = String(random.below(3));
  const change = write(path, { value, nowMs, expiresMs, isDirectory: random.below(5) === 0 });
  const comparison = { prevValue: value, prevIndex: 0n };
  const how = { isDirectory: true, recursive: random.below(2) === 0 };
  const kind = random.below(9);
  return (store) => {
    const results = [
      () => store.set(change),
      () => store.set(change),
      () => store.set({ ...change, isRefresh: true }),
      () => store.create(change),
      () => store.createInOrder(change),
      () => store.update(change),
      () => store.compareAndSwap(change, comparison),
      () => store.delete(path, how, nowMs),
      () => store.compareAndDelete(path, comparison, nowMs),
    ];
    const result = shown((results[kind] as () => V2Result)());
    finish(store.sweep(new Budget()) ?? none());
    return result;
  };
}

function* none(): Generator<undefined, void, undefined> {}

test('a store continues from its records', () => {
  forSeeds(60, (random) => {
    const values = new MemoryValues();
    const running = opened();
    let restarted = opened(values);
    let nowMs = 1_800_000_000_000;
    for (let i = 0; i < 150; i++) {
      nowMs += random.below(400);
      const request = draw(random, nowMs);
      deepEqual(request(restarted), request(running));
      if (random.below(10) === 0) for (const store of [restarted, running]) finish(store.expire(nowMs, new Budget()));
      if (random.below(3) === 0) restarted.flush();
      if (random.below(20) === 0) {
        restarted.flush();
        restarted = loaded(values, 1 + random.below(20));
        equal(listing(restarted), listing(running));
      }
      const since = 1 + random.below(running.index);
      deepEqual(shown(restarted.findPastEvent('/a', true, since)), shown(running.findPastEvent('/a', true, since)));
      equal(restarted.nextExpiryMs, running.nextExpiryMs);
    }
    deepEqual(listing(restarted), listing(running));
  });
});

test('removed directories and expired nodes leave only their events', () => {
  const values = new MemoryValues();
  const store = opened(values);
  for (let i = 0; i < 500; i++) store.set(write(`/d/${i % 10}/${i}`, { expiresMs: 1_900_000_000_000 }));
  store.flush();
  store.set(write('/t', { expiresMs: 1_800_000_001_000 }));
  store.delete('/d', { isDirectory: false, recursive: true }, 0);
  const budget = new Budget(100);
  const work = store.sweep(budget);
  ok(work !== undefined);
  let slices = 0;
  for (budget.renew(); work.next().done !== true; budget.renew()) slices++;
  ok(slices > 10, 'a large directory is removed in slices');
  finish(store.expire(1_800_000_001_000, budget));
  store.flush();
  // All events, and the mark that the store is open.
  deepEqual(recordNames(values), ['e4', 'e504', 'open']);
  equal(journalBytes(values), 0);
  equal(store.nextExpiryMs, Number.POSITIVE_INFINITY);
});

test('the journal stays within twice its nodes, under settings that rest, heartbeats and a queue', () => {
  const values = new MemoryValues();
  let store = opened(values);
  const value = JSON.stringify({ host: 'zürich', padding: 'x'.repeat(200) });
  for (let i = 0; i < 2000; i++) store.set(write(`/config/app${i % 20}/key${i}`, { value }));
  const queued: string[] = [];
  for (let i = 0; i < 20_000; i++) {
    store.set(write(`/services/web/10.0.0.${i % 200}`, { value, expiresMs: 1_800_000_030_000 + i }));
    queued.push((store.createInOrder(write('/queue', { value })) as V2Event).path);
    if (queued.length > 100) store.delete(queued.shift() ?? '', { isDirectory: false, recursive: false }, 0);
    if (i % 50 === 0) store.flush();
    if (i % 3000 !== 0) continue;
    const all = listing(store);
    ok(journalBytes(values) < 2 * all.length);
    store = loaded(values, 100);
    equal(listing(store), all);
  }
});

test('the records of earlier versions, one for each node, are read and replaced', () => {
  const values = new MemoryValues();
  opened(values);
  const record = (path: string, node: object) =>
    values.setRecord(buckets.v2, utf8(`n${path}`), utf8(JSON.stringify(node)));
  record('/d', { created: 1, modified: 1, expires: 1_900_000_000_000 });
  for (const name of 'abc') record(`/d/${name}`, { created: 2, modified: 3, value: name });
  const store = loaded(values);
  deepEqual([store.valueOf('/d/a'), store.nextExpiryMs], ['a', 1_900_000_000_000]);
  store.delete('/d/b', { isDirectory: false, recursive: false }, 0);
  for (let i = 0; i < 10; i++) {
    store.set(write('/d/c', { value: String(i) }));
    store.flush();
    equal(listing(loaded(values)), listing(store));
  }
  equal(values.getRecord(buckets.v2, utf8('n/d/a')), undefined);
});

test('pages are JSON, and any path, value and time is read from them', () => {
  const values = new MemoryValues();
  const store = opened(values);
  const texts = ['', '"', '\\', '\\"],["/x",1,1,0]', '<\0\n', 'zürich\u2028', '<'.repeat(100_000), 'x'.repeat(300_000)];
  const pathOf = (i: number) => `/d/${texts[i]?.slice(0, 50).replaceAll('/', '')}${i}`;
  for (const [i, value] of texts.entries()) {
    store.set(write(pathOf(i), { value: 'old' }));
    store.update(write(pathOf(i), { value, expiresMs: (i - 1) * 1_900_000_000_000 }));
  }
  store.delete(pathOf(2), { isDirectory: false, recursive: false }, 0);
  store.flush();
  values.scanRecords(buckets.v2, (key, page) => key[0] !== 0x6e || Array.isArray(JSON.parse(text(page))));
  const again = loaded(values);
  equal(listing(again), listing(store));
  for (const [i, value] of texts.entries()) equal(again.valueOf(pathOf(i)), i === 2 ? undefined : value);
});

test('values keep nothing of the memory of their requests, and one that changes often is written rarely', () => {
  const values = new MemoryValues();
  const store = opened(values);
  for (let i = 0; i < 10_000; i++) {
    const request = write('/hot', { value: String(i).padStart(1000, 'x') });
    store.set(request);
    request.value.fill(0);
  }
  store.flush();
  ok(journalBytes(values) < 3000);
  for (const each of [store, loaded(values)]) equal(each.valueOf('/hot'), '9999'.padStart(1000, 'x'));
});

test('events are written in blocks, until they are forgotten', () => {
  const values = new MemoryValues();
  const store = opened(values);
  const value = 'x'.repeat(100_000);
  for (let i = 0; i < 4; i++) store.set(write('/large', { value }));
  store.flush();
  store.set(write('/small'));
  store.flush();
  store.flush();
  deepEqual(recordNames(values), ['e4', 'e6', 'e8', 'open']);
  deepEqual(shown(loaded(values).findPastEvent('', true, 7)), shown(store.findPastEvent('', true, 7)));
  // More changes than are remembered.
  for (let i = 0; i < 2000; i++) store.set(write('/small'));
  store.flush();
  deepEqual(recordNames(values), ['e1009', 'open']);
});

test('nodes that expire together do so in the order of their paths', () => {
  const store = opened();
  for (const path of ['/c', '/a', '/b']) store.set(write(path, { expiresMs: 1_800_000_000_500 }));
  finish(store.expire(1_800_000_000_500, new Budget()));
  const ended = [7, 8, 9].map((index) => (store.findPastEvent('', true, index) as V2Event).path);
  deepEqual(ended, ['/a', '/b', '/c']);
});

test('the history keeps a thousand events, and fewer if they are large', () => {
  const store = opened();
  for (let i = 0; i < 1500; i++) store.set(write('/a', { value: String(i) }));
  deepEqual(store.findPastEvent('/a', false, 503), {
    error: 'eventIndexCleared',
    cause: 'the requested history has been cleared [504/503]',
    index: 1503,
  });
  equal((store.findPastEvent('/a', false, 504) as V2Event).index, 504);
  const value = 'x'.repeat(1_000_000);
  for (let i = 0; i < 40; i++) store.set(write('/a', { value }));
  ok(isV2Error(store.findPastEvent('/a', false, store.index - 20) ?? {}));
  equal((store.findPastEvent('/a', false, store.index) as V2Event).index, store.index);
});

test('a store that is full refuses more, but still shrinks', () => {
  const store = new V2Store(new MemoryValues(), 6000);
  const value = 'x'.repeat(700);
  const results = ['/a', '/b', '/c', '/d', '/e', '/f'].map((path) => store.set(write(path, { value })));
  deepEqual(results.map(isV2Error), [false, false, false, false, false, true]);
  ok(!isV2Error(store.delete('/a', { isDirectory: false, recursive: false }, 0)));
  ok(!isV2Error(store.set(write('/f', { value }))));
});

test('records that a member of etcd has carried along are not trusted', () => {
  const values = new MemoryValues();
  const before = opened(values);
  before.set(write('/a'));
  before.flush();
  values.setRecord(buckets.v2, new TextEncoder().encode('taken'), new Uint8Array([0, 0, 0, 0, 0, 0, 0, 9]));
  // A snapshot that was taken at this index is up to date, also if its data go into a new cluster.
  const restored = new MemoryValues();
  values.scanRecords(buckets.v2, (key, value) => restored.setRecord(buckets.v2, key.slice(), value.slice()));
  ok(new Records(restored).checkUsable(9));
  const fresh = new V2Store(restored);
  ok(fresh.load(100, { opened: true, applied: 10 }));
  equal(fresh.state, 'open');
  const store = new V2Store(values);
  ok(store.load(100, { opened: true, applied: 10 }));
  equal(store.state, 'lost');
  deepEqual(recordNames(values), []);
  equal(journalBytes(values), 0);
});
