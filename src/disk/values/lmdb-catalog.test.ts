// Proves: a catalog of formats 1 to 3 is migrated, unless it has a changed, missing or outdated entry.
import { equal, ok, throws } from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Database, open } from 'lmdb';
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { writeOldCatalog } from '../offline/rollback.js';
import { catalogIn, lmdbCatalogIn, manifestIn } from './catalog-entries.js';
import { checkCatalog } from './stopped-catalog.js';
import { committed, openStoredValues } from './stored-values.js';

const onFatal = (error: unknown) => {
  throw error;
};
const [summaryKey, summedKey, sumBytes] = [Buffer.from('committed'), Buffer.from('checksums'), 4];
const lease = utf8('lease-1');

async function write(folder: string, main: number): Promise<void> {
  const store = openStoredValues(folder, { onFatal });
  store.append(main, 0, false, utf8(`value ${main}`));
  store.setRecord('lease', lease, utf8(`granted for ${main} seconds`));
  await committed(store);
  await store.close();
  await writeOldCatalog(folder, 3);
  rmSync(manifestIn(folder));
}

async function read(folder: string): Promise<string> {
  const store = openStoredValues(folder, { onFatal });
  const shown = (found: Bytes | undefined) => (found === undefined ? 'none' : text(found));
  const content = [shown(store.get(1, 0)), shown(store.get(2, 0)), shown(store.getRecord('lease', lease))];
  await store.close();
  return content.join();
}

type Tree = Database<Buffer, Buffer>;

/** Changes a catalog behind the store's back. */
async function edit<T>(folder: string, change: (records: Tree, valueFiles: Tree) => T): Promise<T> {
  const encoding = { keyEncoding: 'binary', encoding: 'binary' } as const;
  const root = open<Buffer, Buffer>({ path: catalogIn(folder), noSubdir: true, maxDbs: 2, ...encoding });
  const result = change(root.openDB('records', encoding), root.openDB('segments', encoding));
  await root.close();
  return result;
}

function lowerFormat(folder: string, format: number): Promise<void> {
  return edit(folder, (records, valueFiles) => {
    valueFiles.putSync(summaryKey, Buffer.alloc(0));
    if (format === 2) return;
    valueFiles.removeSync(summedKey);
    for (const tree of [records, valueFiles]) {
      for (const { key, value } of [...tree.getRange({})])
        if (value.length > 0) tree.putSync(key, value.subarray(0, -sumBytes));
    }
  });
}

async function written(t: TestContext): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-sums-'));
  t.after(() => rmSync(folder, { recursive: true }));
  await write(folder, 1);
  return folder;
}

/** Pages of earlier transactions have the text too. */
function overwrite(folder: string, found: string, instead: string): void {
  const bytes = readFileSync(catalogIn(folder));
  for (let at = bytes.indexOf(found); at >= 0; at = bytes.indexOf(found, at)) bytes.write(instead, at);
  writeFileSync(catalogIn(folder), bytes);
}

const leaseName = Buffer.from('lease\0lease-1');

test('a changed record is refused at the start, and is not migrated', async (t) => {
  const folder = await written(t);
  overwrite(folder, 'granted', 'Granted');
  const expected = /book.lmdb: the entry lease of the catalog is damaged; keep its files/;
  throws(() => checkCatalog(folder), expected);
  throws(() => openStoredValues(folder, { onFatal }), expected);
  equal(catalogIn(folder), lmdbCatalogIn(folder));
});

test('a changed name is refused in every format', async (t) => {
  for (const format of [1, 2, 3]) {
    for (const name of ['lease\0lease-1', 'records\0']) {
      const folder = await written(t);
      if (format < 3) await lowerFormat(folder, format);
      overwrite(folder, name, `m${name.slice(1)}`);
      if (format > 1 || name.startsWith('records')) throws(() => checkCatalog(folder), /book.lmdb: /);
      overwrite(folder, 'ease\0lease-1', 'ease\0lease-3');
      throws(() => checkCatalog(folder), /book.lmdb: /);
    }
  }
});

test('an entry that is missing, or that is valid but outdated, is refused', async (t) => {
  const folder = await written(t);
  const old = await edit(folder, (records) => records.getBinary(leaseName));
  ok(old);
  await write(folder, 2);
  checkCatalog(folder);
  await edit(folder, (records) => records.putSync(leaseName, old));
  throws(() => checkCatalog(folder), /do not match its last commit/);
  await edit(folder, (records) => records.removeSync(leaseName));
  throws(() => checkCatalog(folder), /the 2 entries of the catalog do not match/);
});

test('a catalog of format 1 or 2 is read, and is protected from then on', async (t) => {
  for (const format of [1, 2]) {
    const folder = await written(t);
    await lowerFormat(folder, format);
    checkCatalog(folder);
    equal(await read(folder), 'value 1,none,granted for 1 seconds');
    equal(existsSync(lmdbCatalogIn(folder)), false);
    await write(folder, 2);
    equal(await read(folder), 'value 1,value 2,granted for 2 seconds');
    await write(folder, 3);
    await edit(folder, (records) => records.removeSync(leaseName));
    throws(() => checkCatalog(folder), /the 2 entries of the catalog do not match/);
  }
});
