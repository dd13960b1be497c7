// Proves: the reader of the catalog agrees with a plain map, whatever LMDB does to its pages. After damage to any one
// page, a store reads what was written or throws `DamagedFile`, and LMDB writes nothing on a damaged path.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { closeSync, cpSync, mkdtempSync, openSync, readFileSync, rmSync, truncateSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { text, utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import type { ValuesView } from '../../mvcc/value-store.js';
import { DamagedFile } from '../damage.js';
import { catalogIn } from './catalog.js';
import { checkCatalog } from './stopped-catalog.js';
import { openStoredValues } from './stored-values.js';

function newFolder(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-catalog-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

function openStore(folder: string) {
  let failed = (_: unknown) => {};
  const store = openStoredValues(folder, { onFatal: (cause) => failed(cause) });
  const commit = () =>
    new Promise<void>((resolve, reject) => {
      failed = reject;
      store.commit(resolve);
    });
  return { store, commit };
}

function recordsOf(view: Pick<ValuesView, 'scanRecords'>, from = ''): Map<string, string> {
  const found = new Map<string, string>();
  view.scanRecords('lease', (key, value) => found.set(text(key), text(value)), utf8(from));
  return found;
}

test('lookups, scans and views agree with a map while the tree grows and shrinks', async (t) => {
  const folder = newFolder(t);
  const { store, commit } = openStore(folder);
  const random = new Random(1);
  const expected = new Map<string, string>();
  const views: { view: ValuesView; expected: Map<string, string> }[] = [];
  // Long keys make the tree deep.
  const someKey = (n = random.below(3000)) => `${n}`.padEnd(n % 3 === 0 ? 300 + (n % 701) : 5, '.');
  for (let round = 0; round < 240; round++) {
    const isGrowing = round % 80 < 30;
    for (let left = random.below(random.oneIn(4) ? 1500 : 30); left > 0; left--) {
      const key = someKey();
      const value = `${round}`.repeat(random.below(random.oneIn(30) ? 5000 : 20));
      if (isGrowing === random.oneIn(20)) {
        store.deleteRecord('lease', utf8(key));
        expected.delete(key);
      } else {
        store.setRecord('lease', utf8(key), utf8(value));
        expected.set(key, value);
      }
    }
    const committing = commit();
    if (round % 7 === 0) {
      // LMDB commits meanwhile, and the store does not know it yet.
      await new Promise(setImmediate);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, random.below(20));
      views.push({ view: store.view(() => {}), expected: new Map(expected) });
    }
    await committing;
    const key = someKey();
    const found = store.getRecord('lease', utf8(key));
    equal(found && text(found), expected.get(key));
    if (round % 4 === 0) deepEqual(recordsOf(store, key), new Map([...expected].filter(([each]) => each >= key)));
    for (const old of round % 14 === 12 ? views.splice(0) : []) {
      deepEqual(recordsOf(old.view), old.expected);
      old.view.close();
    }
  }
  await store.close();
  checkCatalog(folder);
});

test('damage to one page under an open store is thrown, or has no effect', async (t) => {
  const original = newFolder(t);
  const expected = new Map(Array.from({ length: 300 }, (_, i) => [`${i}`, `${i}.`.repeat(i === 7 ? 3000 : 9)]));
  const first = openStore(original);
  for (const [key, value] of expected) {
    first.store.setRecord('lease', utf8(key), utf8(value));
    if (key.endsWith('99')) await first.commit();
  }
  await first.store.close();
  const bytes = readFileSync(catalogIn(original));
  const pageBytes = bytes.readUInt32LE(48);
  const random = new Random(2);
  const flip = (at: number): [number, Uint8Array] => [at, Uint8Array.of((bytes[at] ?? 0) ^ (1 << random.below(8)))];
  const damages: ((start: number) => [at: number, bytes: Uint8Array | undefined])[] = [
    (start) => [start, new Uint8Array(pageBytes)],
    (start) => [start, random.bytes(pageBytes)],
    (start) => [start + 24, random.bytes(64)],
    (start) => [start + pageBytes - 512, new Uint8Array(512).fill(0xa5)],
    (start) => [start + 20, Uint8Array.of(Math.max(0, (bytes[start + 20] ?? 0) - 2))],
    (start) => flip(start + random.below(40)),
    (start) => flip(start + pageBytes - 1 - random.below(200)),
    (start) => [start, undefined],
  ];
  const outcomes = { thrown: 0, harmless: 0 };
  for (let start = 0; start < bytes.length; start += pageBytes) {
    for (const [kind, damage] of damages.entries()) {
      const folder = newFolder(t);
      cpSync(original, folder, { recursive: true });
      const { store, commit } = openStore(folder);
      const [at, wrong] = damage(start);
      const file = openSync(catalogIn(folder), 'r+');
      if (wrong === undefined) truncateSync(catalogIn(folder), at);
      else writeSync(file, wrong, 0, wrong.length, at);
      closeSync(file);
      const damaged = readFileSync(catalogIn(folder));
      const where = `damage ${kind} at byte ${at}`;
      try {
        deepEqual(recordsOf(store), expected, where);
      } catch (cause) {
        if (!(cause instanceof DamagedFile)) throw cause;
      }
      for (const key of expected.keys()) store.deleteRecord('lease', utf8(key));
      const failure = await commit().catch((cause: unknown) => cause);
      ok(store.canClose, where);
      await store.close();
      outcomes[failure === undefined ? 'harmless' : 'thrown']++;
      if (failure === undefined) continue;
      ok(failure instanceof DamagedFile, `${where}: ${failure}`);
      ok(damaged.equals(readFileSync(catalogIn(folder))), `${where}: nothing is written`);
    }
  }
  t.diagnostic(JSON.stringify(outcomes));
  ok(outcomes.thrown > outcomes.harmless);
});
