// Proves: the catalog is read without LMDB as LMDB itself reads it, whatever has been written and deleted before, and no
// healthy catalog is called damaged.
import { deepEqual, ok } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { Random } from '../../base/random.js';
import { catalogIn } from './catalog.js';
import { StoppedCatalog } from './stopped-catalog.js';
import { committed, openStoredValues, type StoredValues } from './stored-values.js';

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

/** A thousand records of any size appear, change and disappear. */
function change(store: StoredValues, random: Random): void {
  for (let i = random.below(400); i > 0; i--) {
    const number = random.below(1000);
    const key = Buffer.alloc(number % 50 === 0 ? 1500 : 8, `key ${number} `);
    if (random.oneIn(3)) store.deleteRecord('lease', Uint8Array.from(key));
    else store.setRecord('lease', Uint8Array.from(key), random.bytes(random.oneIn(20) ? 20_000 : random.below(100)));
  }
}

test('records, whatever was written before', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-catalog-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const random = new Random(3);
  const onFatal = (error: unknown) => {
    throw error;
  };
  const store = openStoredValues(folder, { onFatal, fileBytes: 100_000 });
  for (let round = 1; round <= 60; round++) {
    change(store, random);
    for (let sub = 0; sub < 20; sub++) store.append(round, sub, false, random.bytes(random.below(900)));
    if (round > 1 && random.oneIn(2)) store.drop(round - 1, random.below(20), false);
    if (round % 20 === 0) await new Promise((done) => store.defragment(done));
    await committed(store);
    const expected: string[] = [];
    store.scanRecords('lease', (key, value) => expected.push(`${hex(key)} ${hex(value)}`));
    const catalog = new StoppedCatalog(catalogIn(folder));
    const found: string[] = [];
    catalog.eachRecord((bucket, key, value) =>
      found.push(...(bucket === 'lease' ? [`${hex(key)} ${hex(value)}`] : [])),
    );
    ok(catalog.valueFiles().length > 0);
    catalog.verify(() => {});
    catalog.close();
    deepEqual(found.sort(), expected.sort());
  }
  await store.close();
});
