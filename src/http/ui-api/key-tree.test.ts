// Proves: a folder lists and counts exactly the keys that its reader may read, page by page, as a plain list of all keys
// says.

import { deepEqual, equal, notEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { allKeys, type KeyRange } from '../../auth/key-range.js';
import { KeyRanges } from '../../auth/key-ranges.js';
import { type Bytes, noBytes, text, utf8 } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { noLease } from '../../base/ids.js';
import { endOfPrefix } from '../../base/keys/range-ends.js';
import type { Random } from '../../base/random.js';
import { PagedKeyIndex } from '../../mvcc/index/paged-key-index.js';
import { KeyState } from '../../mvcc/key-index.js';
import { listFolder } from './key-tree.js';

function indexOf(keys: readonly string[], deleted: readonly string[] = []): PagedKeyIndex {
  const index = new PagedKeyIndex();
  const state = new KeyState();
  let revision = 2;
  for (const key of keys) {
    index.put(utf8(key), revision++, 0, noLease, state);
    index.setStoredBytes(key.length);
  }
  for (const key of deleted) index.tombstone(utf8(key), revision++, 0);
  return index;
}

/** `a/ 3` for a folder with three keys, and `b` for a key. */
function listed(index: PagedKeyIndex, readable: readonly KeyRange[], prefix: string, limit = 1000): readonly string[] {
  const found: string[] = [];
  let from: Bytes | undefined = noBytes;
  while (from !== undefined) {
    const page = listFolder(index, readable, { prefix: utf8(prefix), from, limit, revision: 0 });
    for (const entry of page.entries)
      found.push(entry.kind === 'folder' ? `${text(entry.key)} ${entry.keys}` : text(entry.key));
    from = page.next;
  }
  return found;
}

test('the keys of Kubernetes are a tree, in spite of their first slash', () => {
  const index = indexOf(['/registry/pods/a/x', '/registry/pods/a/y', '/registry/pods/b/x', '/registry/health', 'top']);
  deepEqual(listed(index, [allKeys], ''), ['/registry/ 4', 'top']);
  deepEqual(listed(index, [allKeys], '/registry/'), ['/registry/health', '/registry/pods/ 3']);
  deepEqual(listed(index, [allKeys], '/registry/pods/'), ['/registry/pods/a/ 2', '/registry/pods/b/ 1']);
  // Somebody has typed a part of a name.
  deepEqual(listed(index, [allKeys], '/registry/po'), ['/registry/pods/ 3']);
  deepEqual(listed(index, [allKeys], '/registry/pods'), ['/registry/pods/ 3']);
});

test('deleted keys are neither listed nor counted', () => {
  const index = indexOf(['a/1', 'a/2', 'b/1', 'c'], ['a/1', 'b/1', 'c']);
  deepEqual(listed(index, [allKeys], ''), ['a/ 1']);
});

test('a page of many deleted keys is short, and the next one goes on', () => {
  const keys = Array.from({ length: 30_000 }, (_, i) => `k${String(i).padStart(6, '0')}`);
  const index = indexOf([...keys, 'last'], keys);
  deepEqual(listed(index, [allKeys], ''), ['last']);
  equal(listFolder(index, [allKeys], { prefix: noBytes, from: noBytes, limit: 9, revision: 0 }).entries.length, 0);
});

test('a page looks at few keys, however many were deleted between its entries', () => {
  // One of 100 keys lives: each in a folder of its own, or in one with those that were deleted.
  for (const nameOf of [(i: number) => `${i}/x`, (i: number) => `${Math.floor(i / 100)}/${i}`]) {
    const keys = Array.from({ length: 100_000 }, (_, i) => nameOf(100_000 + i));
    const index = indexOf(
      keys,
      keys.filter((_, i) => i % 100 !== 99),
    );
    let looked = 0;
    const scan = index.scan.bind(index);
    index.scan = (start, end, revision, visit, keysMax = Number.POSITIVE_INFINITY) => {
      looked += keysMax;
      return scan(start, end, revision, visit, keysMax);
    };
    for (const revision of [0, 1e9]) {
      looked = 0;
      const { next } = listFolder(index, [allKeys], { prefix: noBytes, from: noBytes, limit: 1000, revision });
      notEqual(next, undefined);
      equal(looked < 90_000, true, `${looked} keys`);
    }
    equal(listed(index, [allKeys], '').length, 1000);
  }
});

test('folders have a size as long as it is cheap to add up', () => {
  const many = Array.from({ length: 25_000 }, (_, i) => `many/${i}`);
  const index = indexOf([...many, 'few/1', 'few/22', 'gone/1'], ['gone/1']);
  const { entries } = listFolder(index, [allKeys], { prefix: noBytes, from: noBytes, limit: 9, revision: 0 });
  // Each key was stored with its own length.
  deepEqual(
    entries.map(({ key, storedBytes }) => [text(key), storedBytes]),
    [
      ['few/', 'few/1few/22'.length],
      ['many/', undefined],
    ],
  );
});

test('every reader sees what a plain list says', () => {
  forSeeds(200, (random) => {
    const keys = [...new Set(Array.from({ length: random.below(60) }, () => someKey(random)))];
    const index = indexOf(keys);
    const granted = Array.from({ length: random.below(4) }, () => someRange(random));
    const readable = random.below(3) === 0 ? [allKeys] : new KeyRanges(granted).merged;
    const prefix = random.pick(['', 'a', 'a/', 'a/b', 'b/', '/']);
    const isReadable = (key: string) => new KeyRanges(readable).coversKey(utf8(key));
    const expected = plainly(keys.filter(isReadable).sort(), prefix);
    deepEqual(listed(index, readable, prefix, 1 + random.below(5)), expected);
  });
});

const someKey = (random: Random): string =>
  Array.from({ length: 1 + random.below(5) }, () => random.pick(['a', 'b', '/'])).join('');

function someRange(random: Random): KeyRange {
  const start = utf8(someKey(random));
  return { start, end: random.below(4) === 0 ? undefined : endOfPrefix(start) };
}

function plainly(keys: readonly string[], prefix: string): readonly string[] {
  const rows: { name: string; count: number }[] = [];
  for (const key of keys.filter((each) => each.startsWith(prefix))) {
    const endsInName = prefix !== '' && !prefix.endsWith('/');
    const at = key.indexOf('/', prefix.length + (endsInName ? 0 : 1));
    const name = at < 0 ? key : key.slice(0, at + 1);
    const last = rows.at(-1);
    if (at >= 0 && last?.name === name && last.count > 0) last.count++;
    else rows.push({ name, count: at < 0 ? 0 : 1 });
  }
  return rows.map(({ name, count }) => (count === 0 ? name : `${name} ${count}`));
}

test('long keys make short pages, and the next one begins at a short key', () => {
  const long = 'x'.repeat(100_000);
  const keys = ['a', 'b', 'c', 'd', 'e', 'f', 'g'].map((name, at) => `${name}${long}${at % 2 === 0 ? '' : '/z'}`);
  const index = indexOf(keys);
  const page = listFolder(index, [allKeys], { prefix: noBytes, from: noBytes, limit: 1000, revision: 0 });
  deepEqual([page.entries.length, page.next], [3, utf8('d')]);
  equal(
    listed(index, [allKeys], '')
      .map(([first]) => first)
      .join(''),
    'abcdefg',
  );
});
