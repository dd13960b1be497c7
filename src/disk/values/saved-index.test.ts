// Proves: a saved index produces the same store as reading all values, even if values were added since. It is ignored
// after a compaction beyond it, if it is damaged, and if it belongs to another history.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { text, utf8 } from '../../base/bytes.js';
import { noLease } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { Random } from '../../base/random.js';
import { Budget, finish } from '../../base/tasks/work.js';
import { PagedKeyIndex } from '../../mvcc/index/paged-key-index.js';
import { loadStore } from '../../mvcc/loader.js';
import { Store } from '../../mvcc/store.js';
import { IndexSaver } from './saved-index.js';
import { committed, openStoredValues, type StoredValues } from './stored-values.js';

const noLeases = { has: () => false, attach() {}, detach() {} };
const keys = 11_000;

function open(folder: string): StoredValues {
  return openStoredValues(join(folder, 'values'), {
    onFatal: (cause) => {
      throw cause;
    },
  });
}

const saverOf = (folder: string, values: StoredValues) =>
  new IndexSaver({ folder: join(folder, 'values'), values, log: silentLogger, freeBytes: () => Infinity });
const loadIndex = (folder: string, values: StoredValues) => saverOf(folder, values).load();

function load(values: StoredValues, kept: ReturnType<typeof loadIndex>): Store {
  const store = new Store({ index: kept?.index ?? new PagedKeyIndex(), values, leases: noLeases });
  finish(loadStore(store, new Budget(), kept?.revision));
  return store;
}

function change(store: Store, random: Random, count: number): void {
  for (let i = 0; i < count; i++) {
    const txn = store.begin();
    const key = utf8(`key/${random.below(keys + 500)}`);
    if (random.oneIn(20)) txn.deleteKey(key);
    else txn.put(key, random.bytes(random.below(40)), noLease);
    txn.end();
  }
}

function contentOf(store: Store, revision: number): string[] {
  const rows: string[] = [];
  store.index.scan(new Uint8Array(0), undefined, revision, (key, { main, sub, create, version, storedBytes }) => {
    rows.push(`${text(key)} ${main}.${sub} ${create} ${version} ${storedBytes}`);
    return true;
  });
  return rows;
}

test('a start with the saved index has the same result as one without', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-index-'));
  const random = new Random(1);
  try {
    let values = open(folder);
    let store = load(values, undefined);
    for (let i = 0; i < keys; i++) {
      const txn = store.begin();
      txn.put(utf8(`key/${i}`), utf8('first'), noLease);
      txn.end();
    }
    await committed(values);
    await saverOf(folder, values).stop(store);
    await committed(values);
    equal(loadIndex(folder, values)?.index.liveKeys, keys, 'an index without any history is saved too');
    change(store, random, 5000);
    const atStop = store.revision;
    await committed(values);
    await saverOf(folder, values).stop(store);
    await committed(values);
    await values.close();

    values = open(folder);
    store = load(values, loadIndex(folder, values));
    equal(store.revision, atStop);
    const fresh = load(values, undefined);
    for (const revision of [0, atStop - 3000, keys]) deepEqual(contentOf(store, revision), contentOf(fresh, revision));

    // This run ends without saving its index. The old one is still valid for everything before it.
    change(store, random, 2000);
    await committed(values);
    await values.close();
    values = open(folder);
    const kept = loadIndex(folder, values);
    equal(kept?.revision, atStop);
    store = load(values, kept);
    equal(store.revision, load(values, undefined).revision);
    deepEqual(contentOf(store, 0), contentOf(load(values, undefined), 0));

    equal(store.compactor.schedule(atStop), undefined);
    while (!store.compactor.idle) store.compactor.step(store.compactor.nextStepAtMs);
    const compacted = loadIndex(folder, values);
    equal(compacted?.index.history.used, 0);
    for (const revision of [0, atStop])
      deepEqual(contentOf(load(values, loadIndex(folder, values)), revision), contentOf(store, revision));
    equal(store.compactor.schedule(atStop + 1), undefined);
    while (!store.compactor.idle) store.compactor.step(store.compactor.nextStepAtMs);
    equal(loadIndex(folder, values), undefined, 'the saved index is older than the compaction');
    await committed(values);
    await saverOf(folder, values).stop(store);
    await committed(values);
    ok(loadIndex(folder, values));

    const path = join(folder, 'values', 'index');
    const bytes = readFileSync(path);
    bytes.writeUInt8(bytes.readUInt8(5000) ^ 1, 5000);
    writeFileSync(path, bytes);
    equal(loadIndex(folder, values), undefined, 'the saved index is damaged');
    await values.close();
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

test('an index of few keys with a long history is saved too', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-index-'));
  try {
    const values = open(folder);
    const store = load(values, undefined);
    for (let i = 0; i < keys; i++) {
      const txn = store.begin();
      txn.put(utf8('counter'), utf8(String(i)), noLease);
      txn.end();
    }
    await committed(values);
    await saverOf(folder, values).stop(store);
    await committed(values);
    const again = load(values, loadIndex(folder, values));
    equal(loadIndex(folder, values)?.revision, store.revision);
    for (const revision of [0, 2, 5000]) deepEqual(contentOf(again, revision), contentOf(store, revision));
    const other = open(join(folder, 'other'));
    other.append(store.revision, 0, false, utf8('of another history'));
    equal(loadIndex(folder, other), undefined);
    await other.close();
    await values.close();
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});
