// Proves: a catalog of formats 1 to 3 is migrated, unless it has a changed, missing or outdated entry.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type Database, open } from 'lmdb';
import { checksum } from '../checksum.js';
import { valuesFolderOf } from '../data-dir/layout.js';
import { unpackDirectory } from '../fixtures/frozen-data.js';
import { catalogIn, lmdbCatalogIn, manifestIn } from '../values/catalog-entries.js';
import { checkCatalog, readCatalog } from '../values/stopped-catalog.js';
import { openStoredValues } from '../values/stored-values.js';

const onFatal = (error: unknown) => {
  throw error;
};
const leaseName = Buffer.from('lease\0\0\0\0\0\0\0\0\x01');

function frozenValues(t: TestContext, format: number): string {
  const dir = mkdtempSync(join(tmpdir(), 'quorate-sums-'));
  t.after(() => rmSync(dir, { recursive: true }));
  unpackDirectory(format, dir);
  return valuesFolderOf(dir);
}

/** Changes the records behind the store's back. */
async function edit(folder: string, change: (records: Database<Buffer, Buffer>) => void): Promise<void> {
  const encoding = { keyEncoding: 'binary', encoding: 'binary' } as const;
  const root = open<Buffer, Buffer>({ path: catalogIn(folder), noSubdir: true, maxDbs: 2, ...encoding });
  change(root.openDB('records', encoding));
  await root.close();
}

function changeLease(folder: string, { hasValidChecksum }: { hasValidChecksum: boolean }): Promise<void> {
  return edit(folder, (records) => {
    const stored = records.getBinary(leaseName);
    ok(stored);
    const end = stored.length - 4;
    stored.writeUInt8(stored.readUInt8(end - 1) ^ 1, end - 1);
    const sum = checksum(stored, 0, end, checksum(leaseName, 0, leaseName.length, 0));
    if (hasValidChecksum) stored.writeUInt32LE(sum, end);
    records.putSync(leaseName, stored);
  });
}

/** Pages of earlier transactions have the text too. */
function overwrite(folder: string, found: string, instead: string): void {
  const bytes = readFileSync(catalogIn(folder));
  ok(bytes.includes(found));
  for (let at = bytes.indexOf(found); at >= 0; at = bytes.indexOf(found, at)) bytes.write(instead, at);
  writeFileSync(catalogIn(folder), bytes);
}

test('a changed record is refused at the start, and is not migrated', async (t) => {
  for (const format of [2, 3]) {
    const folder = frozenValues(t, format);
    await changeLease(folder, { hasValidChecksum: false });
    const expected = /book.lmdb: the entry lease of the catalog is damaged; keep its files/;
    throws(() => checkCatalog(folder), expected);
    throws(() => openStoredValues(folder, { onFatal }), expected);
    equal(catalogIn(folder), lmdbCatalogIn(folder));
  }
});

test('a changed name is refused in every format', (t) => {
  const lease = leaseName.toString();
  for (const format of [1, 2, 3]) {
    const changes = { 'records\0': 'mecords\0', [`${lease.slice(0, -1)}\x04`]: `${lease.slice(0, -1)}\x09` };
    // Without checksums, nothing protects the name of a bucket.
    if (format > 1) changes[lease] = `m${lease.slice(1)}`;
    for (const [found, instead] of Object.entries(changes)) {
      const folder = frozenValues(t, format);
      overwrite(folder, found, instead);
      throws(() => checkCatalog(folder), /book.lmdb: /);
    }
  }
});

test('an entry that is missing, or that is valid but not the committed one, is refused', async (t) => {
  const [changed, lacking] = [frozenValues(t, 3), frozenValues(t, 3)];
  await changeLease(changed, { hasValidChecksum: true });
  await edit(lacking, (records) => records.removeSync(leaseName));
  for (const folder of [changed, lacking]) throws(() => checkCatalog(folder), /do not match its last commit/);
});

test('opening the values replaces the old catalog with one that has the same entries', async (t) => {
  for (const format of [1, 2, 3]) {
    const folder = frozenValues(t, format);
    const content = () => {
      const records: string[] = [];
      const files = readCatalog(folder, (bucket, key, value) => records.push(`${bucket} ${key} ${value}`));
      return { records: records.sort(), files: files.map(({ number, length, dropped }) => [number, length, dropped]) };
    };
    const before = content();
    ok(before.records.length > 5);
    await openStoredValues(folder, { onFatal }).close();
    deepEqual([existsSync(manifestIn(folder)), existsSync(lmdbCatalogIn(folder))], [true, false]);
    deepEqual(content(), before);
  }
});
