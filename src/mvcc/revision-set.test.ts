// Proves: a revision set holds exactly what was added, in a few bytes per revision, and without objects on the
// garbage-collected heap.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../base/fixtures/seeds.js';
import { RevisionSet } from './revision-set.js';

test('holds any revisions, added in any order', () => {
  forSeeds(30, (random) => {
    const set = new RevisionSet();
    const added = new Set<string>();
    const revision = () => {
      const main = random.pick([1, 32_700, 5_000_000_000, 2 ** 52]) + random.below(random.pick([3, 200]));
      return [main, random.below(random.pick([1, 3, 200, 5000]))] as const;
    };
    for (let i = 0; i < 2000; i++) {
      const [main, sub] = revision();
      set.add(main, sub);
      added.add(`${main}/${sub}`);
    }
    for (const name of added) {
      const [main, sub] = name.split('/').map(Number) as [number, number];
      ok(set.has(main, sub));
    }
    for (let i = 0; i < 2000; i++) {
      const [main, sub] = revision();
      equal(set.has(main, sub), added.has(`${main}/${sub}`));
    }
  });
});

test('takes a few bytes per revision, for transactions of two changes and of many', () => {
  for (const changes of [2, 40]) {
    const set = new RevisionSet();
    const transactions = 300_000 / changes;
    const heapBefore = process.memoryUsage().heapUsed;
    for (let main = 2; main < transactions + 2; main++) for (let sub = 0; sub < changes; sub++) set.add(main, sub);
    const bytesEach = (process.memoryUsage().heapUsed - heapBefore + set.sizeBytes) / (transactions * changes);
    ok(bytesEach < 15, `${bytesEach} bytes a revision`);
  }
});
