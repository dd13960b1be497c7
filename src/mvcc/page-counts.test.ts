// Proves: a list in pages at an older revision visits each key a constant number of times, and a count is reused only for
// the same range, revision and content.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, utf8 } from '../base/bytes.js';
import { noLease } from '../base/ids.js';
import { RangeRequest } from '../wire/messages/kv-requests.js';
import { PagedKeyIndex } from './index/paged-key-index.js';
import { MemoryValues } from './memory-values.js';
import { PageCounts } from './page-counts.js';
import { RangeCursor } from './range-cursor.js';
import { Store } from './store.js';

const noLeases = { has: () => false, attach() {}, detach() {} };
const keyAt = (place: number) => `k${String(place).padStart(6, '0')}`;
const firstKeys = (length: number) => Array.from({ length }, (_, place) => keyAt(place));

function put(store: Store, ...keys: string[]): void {
  const txn = store.begin();
  for (const key of keys) txn.put(utf8(key), noBytes, noLease);
  txn.end();
}

/** The keys have revision 2, which is not the newest. */
function storeOf(count: number): Store {
  const store = new Store({ index: new PagedKeyIndex(), values: new MemoryValues(), leases: noLeases });
  put(store, ...firstKeys(count));
  put(store, 'other');
  return store;
}

function countOfPage(store: Store, key: string, { end = 'l', revision = 2 } = {}): number {
  const bytes = utf8(key + end);
  const places = { keyEnd: key.length, rangeEndStart: key.length, rangeEndEnd: bytes.length };
  const cursor = new RangeCursor(store);
  cursor.openAt(Object.assign(new RangeRequest(), { bytes, ...places, limit: 10 }), revision);
  while (!cursor.plan(7));
  cursor.close();
  bytes.fill(0);
  return cursor.count;
}

for (const suffix of ['\0', '\x01', ''])
  test(`two lists that continue at the last key plus ${JSON.stringify(suffix)} take linear time`, (t) => {
    const store = storeOf(1000);
    const scan = t.mock.method(store.index, 'scan');
    const step = suffix === '' ? 9 : 10;
    for (let place = 0; place < 1000; place += step) {
      const key = place === 0 || suffix === '' ? keyAt(place) : keyAt(place - 1) + suffix;
      for (const _list of [1, 2]) equal(countOfPage(store, key), 1000 - place);
      put(store, `${keyAt(place + 50)}-new`);
    }
    ok(scan.mock.callCount() < 1000, `${scan.mock.callCount()} slices`);
  });

test('another end and another revision have counts of their own', () => {
  const store = storeOf(100);
  put(store, keyAt(100));
  put(store, 'other');
  countOfPage(store, keyAt(0));
  equal(countOfPage(store, keyAt(10), { end: keyAt(50) }), 40);
  equal(countOfPage(store, keyAt(10), { end: '\0', revision: 4 }), 92);
  equal(countOfPage(store, keyAt(10), { revision: 4 }), 91);
});

test('a page in the middle of a transaction leaves no count for its revision', () => {
  const store = storeOf(100);
  const txn = store.begin();
  txn.put(utf8(keyAt(100)), noBytes, noLease);
  equal(countOfPage(store, keyAt(0), { revision: 4 }), 101);
  txn.put(utf8(keyAt(101)), noBytes, noLease);
  txn.end();
  put(store, 'other');
  equal(countOfPage(store, keyAt(10), { revision: 4 }), 92);
});

test('a store forgets its counts when its content is replaced', () => {
  const store = storeOf(100);
  countOfPage(store, keyAt(0));
  store.reset(storeOf(50).index);
  store.revision = 3;
  equal(countOfPage(store, keyAt(10)), 40);
});

test('abandoned lists and huge keys take bounded memory', () => {
  const counts = new PageCounts();
  const keysFrom = (key: Uint8Array, revision: number) => ({ revision, key, end: noBytes, glob: noBytes });
  const [key, huge] = [utf8('k'), new Uint8Array(1 << 20)];
  for (let revision = 1; revision <= 1000; revision++) counts.add(keysFrom(key, revision), 5);
  counts.add(keysFrom(huge, 1), 5);
  equal(counts.take(keysFrom(key, 1000)), 5);
  equal(counts.take(keysFrom(key, 1)), undefined);
  equal(counts.take(keysFrom(huge, 1)), undefined);
});
