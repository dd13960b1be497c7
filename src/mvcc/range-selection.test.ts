// Proves: a sorted range returns what a stable sort returns, in either order, by number or by value, however the work
// is sliced. Each value that is sorted by is read once, and entries beyond the limit take no memory.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, compareBytes, utf8 } from '../base/bytes.js';
import { noLease } from '../base/ids.js';
import { Random } from '../base/random.js';
import { Budget } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { RangeRequest, sortOrder, sortTarget } from '../wire/messages/kv-requests.js';
import { PagedKeyIndex } from './index/paged-key-index.js';
import type { KeyState, KeyVisitor } from './key-index.js';
import { MemoryValues } from './memory-values.js';
import { RangeQuery } from './range-query.js';
import { RangeSelection } from './range-selection.js';
import { Store } from './store.js';
import { prefixBytesMax } from './value-prefixes.js';

const noLeases = { has: () => false, attach() {}, detach() {} };
const keyCount = 2500;
/** As long as the part that is kept of each value, so that the values differ only after it. */
const longPrefix = new Uint8Array(prefixBytesMax).fill(7);

interface Row {
  readonly key: string;
  readonly value: Bytes;
  readonly mod: number;
}

function filled(makeValue: (random: Random) => Bytes) {
  const random = new Random(5);
  const store = new Store({ index: new PagedKeyIndex(), values: new MemoryValues(), leases: noLeases });
  const rows: Row[] = [];
  for (let i = 0; i < keyCount; i++) {
    const [key, value] = [`key-${String(random.below(1_000_000)).padStart(7, '0')}-${i}`, makeValue(random)];
    const txn = store.begin();
    txn.put(utf8(key), value, noLease);
    rows.push({ key, value, mod: txn.end() });
  }
  return { store, rows: rows.sort((a, b) => (a.key < b.key ? -1 : 1)) };
}

function query(target: number, order: number, limit: number): RangeQuery {
  const request = new RangeRequest();
  request.sortTarget = target;
  request.sortOrder = order;
  request.limit = limit;
  const read = new RangeQuery();
  read.read(request);
  return read;
}

/** The selected revisions in order, the largest number of entries held at a time, and the number of slices. */
function select(store: Store, rangeQuery: RangeQuery, budget: Budget) {
  const selection = new RangeSelection(store, rangeQuery, budget);
  selection.begin();
  let [entriesMost, slices] = [0, 0];
  const run = (work: Generator<undefined, void, undefined>) => {
    for (budget.renew(); work.next().done !== true; budget.renew()) slices++;
  };
  const visit: KeyVisitor = (_key, state: KeyState) => {
    selection.add(state, state.storedBytes);
    entriesMost = Math.max(entriesMost, selection.entries.count);
    return true;
  };
  for (let next: Bytes | undefined = utf8('k'); next !== undefined;) {
    next = store.index.scan(next, undefined, 0, visit, workSizes.spareEntries);
    run(selection.prune());
  }
  run(selection.end());
  const places = Array.from({ length: selection.returnedCount }, (_, place) => selection.entryAt(place));
  return { mods: places.map((entry) => selection.entries.mains[entry]), entriesMost, slices };
}

for (const [name, prefix] of [
  ['short', utf8('value-')],
  ['long', longPrefix],
] as const)
  test(`the first of many values that share a ${name} prefix`, () => {
    const { store, rows } = filled((random) => Uint8Array.of(...prefix, random.below(8), random.below(8)));
    const get = store.values.get.bind(store.values);
    let reads = 0;
    store.values.get = (main, sub) => {
      reads++;
      return get(main, sub);
    };
    for (const order of [sortOrder.ascend, sortOrder.descend])
      for (const limit of prefix === longPrefix ? [0, 7] : [0, 1, 7, 300]) {
        const sign = order === sortOrder.descend ? -1 : 1;
        const plain = rows.toSorted((a, b) => sign * compareBytes(a.value, b.value)).map(({ mod }) => mod);
        reads = 0;
        const found = select(store, query(sortTarget.value, order, limit), new Budget(3000));
        deepEqual(found.mods, limit === 0 ? plain : plain.slice(0, limit));
        ok(found.slices > 10);
        // Long values are read again, because they are equal in the part that is kept.
        if (prefix !== longPrefix) equal(reads, keyCount);
        if (limit > 0) ok(found.entriesMost <= 2 * limit + 2 * workSizes.spareEntries, `${found.entriesMost} entries`);
      }
  });

test('the first of many keys sorted by revision', () => {
  const { store, rows } = filled(() => utf8('v'));
  for (const order of [sortOrder.ascend, sortOrder.descend])
    for (const limit of [0, 1, 300]) {
      const plain = rows.map(({ mod }) => mod).sort((a, b) => (order === sortOrder.descend ? b - a : a - b));
      const { mods } = select(store, query(sortTarget.mod, order, limit), new Budget(500));
      deepEqual(mods, limit === 0 ? plain : plain.slice(0, limit));
    }
});
