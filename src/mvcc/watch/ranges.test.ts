// Proves: a lookup finds exactly those watched ranges that contain the key, whatever ranges are added and removed.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type Bytes, compareBytes } from '../../base/bytes.js';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { endOfKey } from '../../base/keys/range-ends.js';
import type { Random } from '../../base/random.js';
import { endOfGroup, Ranges } from './ranges.js';
import type { WatcherGroup } from './watcher.js';

/** Short keys of a few different bytes, including 0 and 255, so that ranges nest, touch and coincide. */
function someKey(random: Random): Bytes {
  return Uint8Array.from({ length: random.below(5) }, () => random.pick([0, 1, 0x61, 0x62, 0xfe, 0xff]));
}

function endOfPrefix(key: Bytes): Bytes | undefined {
  for (let i = key.length - 1; i >= 0; i--) {
    if (key[i] === 0xff) continue;
    const end = key.slice(0, i + 1);
    end[i] = (end[i] as number) + 1;
    return end;
  }
  return undefined;
}

test('finds the same ranges as a comparison with all of them', () => {
  forSeeds(150, (random) => {
    const ranges = new Ranges();
    const list = new Map<WatcherGroup, { key: Bytes; end: Bytes | undefined }>();
    for (let step = 0; step < 120; step++) {
      if (random.below(3) > 0) {
        const key = someKey(random);
        const end = random.pick([endOfKey(key), endOfPrefix(key), someKey(random), undefined]);
        if (end !== undefined && compareBytes(key, end) >= 0) continue;
        const group = ranges.getOrCreateGroup(key, end);
        const same = [...list].find(([, each]) => String(each.key) === String(key) && String(each.end) === String(end));
        equal(same?.[0] ?? group, group);
        equal(list.has(group), same !== undefined);
        deepEqual([group.key, endOfGroup(group)], [key, end]);
        list.set(group, { key, end });
      } else if (list.size > 0) {
        const group = random.pick([...list.keys()]);
        ranges.remove(group);
        list.delete(group);
      }
      const key = someKey(random);
      const found = new Set(ranges.hits.slice(0, ranges.match(key)));
      const expected = [...list].filter(
        ([, range]) =>
          compareBytes(range.key, key) <= 0 && (range.end === undefined || compareBytes(key, range.end) < 0),
      );
      deepEqual(found, new Set(expected.map(([group]) => group)));
      equal(ranges.size, list.size);
      deepEqual(new Set(ranges.all()), new Set(list.keys()));
    }
  });
});
