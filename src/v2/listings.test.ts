// Proves: any number of open listings each show the store as it was when they began, whatever is written meanwhile.
// Nothing is kept after the last has ended, and never more than the limit.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes, text, utf8 } from '../base/bytes.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import type { Random } from '../base/random.js';
import { Budget, finish } from '../base/tasks/work.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { retainedBytesMax } from './listings.js';
import { isV2Error, V2Store } from './store.js';

const plain = { value: noBytes, isDirectory: false, isRefresh: false, nowMs: 0, expiresMs: 0 };
const somePath = (random: Random) =>
  Array.from({ length: 1 + random.below(3) }, () => random.pick(['/a', '/ab', '/c', '/wide'])).join('');

function change(store: V2Store, random: Random): void {
  const path = random.oneIn(4) ? `/wide/${random.below(150)}` : somePath(random);
  const isDirectory = random.oneIn(4);
  const value = isDirectory ? noBytes : utf8(String(store.index).repeat(random.pick([1, 200])));
  const write = { ...plain, path, value, isDirectory, expiresMs: random.pick([0, 2e12 + store.index]) };
  if (random.oneIn(5)) store.delete(path, { isDirectory, recursive: path !== '/wide' }, 0);
  else if (random.oneIn(3)) store.update(write);
  else store.set(write);
  finish(store.sweep(new Budget()) ?? store.expire(random.oneIn(20) ? 3e12 : 0, new Budget()));
  if (random.oneIn(10)) store.flush();
}

function begin(store: V2Store, path: string, scope = { recursive: true, sorted: true }) {
  const [reference, listing] = [store.read(path, scope, 0), store.read(path, scope, 0)];
  if (isV2Error(reference) || isV2Error(listing)) return undefined;
  const reader = {
    index: listing.index,
    path,
    listing,
    reference,
    expected: '',
    got: '',
    isCutOff: false,
    abort() {
      reader.isCutOff = true;
    },
  };
  store.listings.open(reader);
  return reader;
}

test('a listing shows the store as it was when it began', () => {
  forSeeds(15, (random) => {
    const store = new V2Store(new MemoryValues());
    for (let i = 0; i < 120; i++) store.set({ ...plain, path: `/wide/${i}` });
    const readers = new Set<NonNullable<ReturnType<typeof begin>>>();
    for (let step = 0; step < 300 || readers.size > 0; step++) {
      if (random.oneIn(2)) change(store, random);
      const scope = { recursive: !random.oneIn(4), sorted: random.oneIn(2) };
      const started = step < 300 && random.oneIn(8) && begin(store, random.pick(['', somePath(random)]), scope);
      if (started) readers.add(started);
      if (started) started.expected = text(started.reference.take(Number.POSITIVE_INFINITY));
      for (const reader of readers) {
        if (random.oneIn(2)) reader.got += text(reader.listing.take(1 + random.below(4)));
        if (reader.listing.isComplete) equal(reader.got, reader.expected);
        else if (!random.oneIn(200)) continue;
        store.listings.close(reader);
        readers.delete(reader);
      }
    }
    equal(store.listings.retainedBytes, 0);
  });
});

test('only the first change of a listed node is kept, once for all listings', () => {
  const store = new V2Store(new MemoryValues());
  const set = (path: string) => store.set({ ...plain, path, value: new Uint8Array(10_000).fill(0x61) });
  for (const path of ['/d/a', '/da']) set(path);
  for (let i = 0; i < 5; i++) begin(store, '/d');
  for (let i = 0; i < 5; i++) for (const path of ['/d/a', '/d/new', '/da']) set(path);
  const { retainedBytes } = store.listings;
  ok(retainedBytes > 10_000 && retainedBytes < 12_000, `${retainedBytes} bytes`);
});

test('the oldest listing is cut off at the limit, and all when the store is replaced', () => {
  const store = new V2Store(new MemoryValues());
  const set = (length: number) => store.set({ ...plain, path: '/a', value: new Uint8Array(length).fill(0x61) });
  set(10_000);
  const older = begin(store, '');
  set(1);
  const newer = begin(store, '');
  store.listings.retainedBytes = retainedBytesMax;
  set(2);
  equal(older?.isCutOff, true);
  equal(newer?.isCutOff, false);
  store.clear();
  equal(newer?.isCutOff, true);
});
