// Proves: the check that each start makes never rejects a catalog that a store has written.
import { equal } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { uint64Bytes } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { appliedKey, readRecordedNumber } from '../../mvcc/buckets.js';
import type { ValuesView } from '../../mvcc/value-store.js';
import { checkCatalog } from './stopped-catalog.js';
import { committed, openStoredValues, type StoredValues } from './stored-values.js';

const onFatal = (error: unknown) => {
  throw error;
};

function change(store: StoredValues, random: Random, keys: number): void {
  const deletes = random.below(10);
  for (let left = random.below(random.oneIn(10) ? 3000 : 30); left > 0; left--) {
    const key = uint64Bytes(random.below(keys));
    const length = random.below(random.oneIn(300) ? 300_000 : random.oneIn(8) ? 12_000 : 60);
    if (random.below(10) < deletes) store.deleteRecord('lease', key);
    else store.setRecord('lease', key, new Uint8Array(length));
  }
}

for (let seed = 1; seed <= Number(process.env.CATALOG_SEEDS ?? 4); seed++) {
  test(`seed ${seed}: large and small records, joined commits, open views and restarts`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-catalog-'));
    t.after(() => rmSync(folder, { recursive: true }));
    const random = new Random(seed);
    const keys = seed % 2 === 0 ? 20 : 5000;
    let store = openStoredValues(folder, { onFatal });
    let view: ValuesView | undefined;
    for (let round = 1; round <= 100; round++) {
      // The second commit and the later ones share a transaction.
      for (let commits = random.below(4); commits > 0; commits--) {
        change(store, random, keys);
        store.commit(() => {});
      }
      store.setRecord('meta', appliedKey, uint64Bytes(round));
      await committed(store);
      equal(checkCatalog(folder), round);
      if (!random.oneIn(8)) continue;
      view?.close();
      view = undefined;
      if (random.oneIn(2)) view = store.view(() => {});
      else {
        await store.close();
        equal(checkCatalog(folder), round);
        store = openStoredValues(folder, { onFatal });
        equal(readRecordedNumber(store, appliedKey), round);
      }
    }
    view?.close();
    await store.close();
  });
}
