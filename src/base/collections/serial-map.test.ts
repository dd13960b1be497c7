// Proves: a serial map agrees with a `Map`, also for keys out of order, and while it changes during an iteration.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../fixtures/seeds.js';
import { SerialMap } from './serial-map.js';

type Entry = { readonly key: number };

test('it agrees with a map', () => {
  forSeeds(40, (random) => {
    const [serial, plain] = [new SerialMap<Entry>(), new Map<number, Entry>()];
    const inFlight = 1 + random.below(300);
    for (let next = 0; next < 2000; next++) {
      const entry = { key: random.below(50) === 0 ? -next : 2 ** 40 + next };
      serial.add(entry.key, entry);
      plain.set(entry.key, entry);
      const queried = 2 ** 40 + next + 1 - random.below(2 * inFlight);
      equal(serial.get(queried), plain.get(queried));
      if (plain.size < inFlight) continue;
      for (const key of [...plain.keys(), queried].filter(() => random.below(10) > 0)) {
        equal(serial.take(key), plain.get(key));
        plain.delete(key);
      }
      equal(serial.size, plain.size);
      deepEqual(
        [...serial.values()],
        [...plain.values()].sort((a, b) => a.key - b.key),
      );
    }
  });
});

test('an iteration sees what is added, and not what is deleted', () => {
  forSeeds(40, (random) => {
    const [serial, plain] = [new SerialMap<Entry>(), new Map<number, Entry>()];
    let next = 0;
    const add = () => {
      const entry = { key: next++ };
      serial.add(entry.key, entry);
      plain.set(entry.key, entry);
    };
    for (let left = random.below(500); left >= 0; left--) add();
    const expected = plain.values();
    for (const entry of serial.values()) {
      equal(entry, expected.next().value);
      for (const key of [entry.key, random.below(next)]) equal(serial.take(key) !== undefined, plain.delete(key));
      if (random.below(3) === 0) add();
    }
    equal(expected.next().done, true);
  });
});
