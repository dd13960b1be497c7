// Proves: the catalog agrees with a plain map through checkpoints. Any damage to its file is rejected, and a torn
// commit leaves the one before.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { text, utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import type { ValuesView } from '../../mvcc/value-store.js';
import { DamagedFile } from '../damage.js';
import { catalogIn } from './catalog-entries.js';
import { checkCatalog, readCatalog } from './stopped-catalog.js';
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

test('lookups, scans and views agree with a map while the catalog grows and shrinks', async (t) => {
  const folder = newFolder(t);
  const { store, commit } = openStore(folder);
  const random = new Random(1);
  const expected = new Map<string, string>();
  const views: { view: ValuesView; expected: Map<string, string> }[] = [];
  const manifests = new Set<unknown>();
  const someKey = (n = random.below(3000)) => `${n}`.padEnd(n % 3 === 0 ? 300 + (n % 701) : 5, '.');
  for (let round = 0; round < 120; round++) {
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
    if (round % 14 === 7) {
      await new Promise(setImmediate);
      views.push({ view: store.view(() => {}), expected: new Map(expected) });
    }
    await committing;
    manifests.add(store.manifest);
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
  ok(manifests.size > 3, `${manifests.size} files`);
  deepEqual(await storedIn(folder), expected);
});

async function storedIn(folder: string): Promise<Map<string, string>> {
  const { store } = openStore(folder);
  const records = recordsOf(store);
  await store.close();
  return records;
}

/** Returns the file after each commit. */
async function commits(folder: string, ...values: string[]): Promise<Buffer[]> {
  const { store, commit } = openStore(folder);
  const files: Buffer[] = [];
  for (const value of values) {
    for (const key of ['a', 'b']) store.setRecord('lease', utf8(key), utf8(value));
    await commit();
    files.push(readFileSync(catalogIn(folder)));
  }
  await store.close();
  return files;
}

test('every changed byte and every cut is refused', async (t) => {
  const folder = newFolder(t);
  const [, file = Buffer.of()] = await commits(folder, 'old', 'new');
  for (let at = 0; at < file.length; at += at < 24 || at > 4000 ? 1 : 83) {
    for (const damaged of [file.subarray(0, at), file.map((byte, i) => (i === at ? byte ^ (1 << (at % 8)) : byte))]) {
      writeFileSync(catalogIn(folder), damaged);
      throws(() => checkCatalog(folder), DamagedFile, `byte ${at}`);
    }
  }
});

test('a commit that was not synced counts whole or not at all, and others can follow it', async (t) => {
  const folder = newFolder(t);
  const large = 'n'.repeat(140_000);
  const [before = Buffer.of(), after = Buffer.of()] = await commits(folder, 'old', large);
  const unsynced = () => Buffer.concat([before, after.subarray(before.length)]);
  const torn = [before.length + 3, 100_000, 200_000, after.length - 1].flatMap((at) => [
    unsynced().subarray(0, at),
    unsynced().fill(0, at, Math.min(after.length, at + 512)),
  ]);
  for (const file of [...torn, unsynced()]) {
    writeFileSync(catalogIn(folder), file);
    deepEqual([...(await storedIn(folder)).values()], Array(2).fill(torn.includes(file) ? 'old' : large));
    await commits(folder, 'next');
    deepEqual([...(await storedIn(folder)).values()], ['next', 'next']);
  }
});

test('a salvage skips a damaged commit, and says so', async (t) => {
  const folder = newFolder(t);
  const [first, file = Buffer.of()] = await commits(folder, 'old', 'new');
  writeFileSync(catalogIn(folder), file.fill(0xff, 4096, 4110));
  const seen: unknown[] = [];
  readCatalog(
    folder,
    (_bucket, _key, value) => seen.push(text(value)),
    (...range) => seen.push(range),
  );
  deepEqual(seen, [[4096, first?.length], 'new', 'new']);
});

test('a damaged file is rewritten from memory, unless a large value is lost or the disk fails', async (t) => {
  const folder = newFolder(t);
  const [file = Buffer.of()] = await commits(folder, 'v'.repeat(2000));
  const { store, commit } = openStore(folder);
  const fails = () => new Promise<void>((resolve) => store.rewriteCatalog(resolve));
  mkdirSync(`${catalogIn(folder)}.tmp`);
  await fails();
  rmdirSync(`${catalogIn(folder)}.tmp`);
  writeFileSync(catalogIn(folder), file.fill(0, 0, 4200));
  throws(() => store.getRecord('lease', utf8('a')), DamagedFile);
  await fails();
  store.deleteRecord('lease', utf8('a'));
  await commit();
  const damaged = store.manifest;
  store.rewriteCatalog(() => ok(false));
  while ((store.manifest ?? damaged) === damaged) await new Promise(setImmediate);
  await store.close();
  deepEqual([...(await storedIn(folder)).keys()], ['b']);
});

test('a damaged block index is rewritten from memory', async (t) => {
  const folder = newFolder(t);
  const { store, commit } = openStore(folder);
  for (let main = 1; main <= 300; main++) store.append(main, 0, false, new Uint8Array(7000));
  await commit();
  const damaged = store.manifest;
  writeFileSync(catalogIn(folder), readFileSync(catalogIn(folder)).fill(1));
  store.rewriteCatalog(() => ok(false));
  while ((store.manifest ?? damaged) === damaged) await new Promise(setImmediate);
  await store.close();
  equal(readCatalog(folder)[0]?.index.count, 300);
});

test('damaged drop lists are rewritten from memory, without the drops that are not committed', async (t) => {
  const folder = newFolder(t);
  const { store, commit } = openStore(folder);
  for (let main = 1; main <= 700; main++) store.append(main, 0, false, new Uint8Array(10));
  for (let main = 1; main <= 601; main++) {
    store.drop(main, 0, false);
    if (main % 300 === 0) await commit();
  }
  const damaged = store.manifest;
  writeFileSync(catalogIn(folder), readFileSync(catalogIn(folder)).fill(1));
  const failed = t.mock.fn();
  store.rewriteCatalog(failed);
  while ((store.manifest ?? damaged) === damaged && failed.mock.callCount() === 0) await new Promise(setImmediate);
  await store.close();
  const [file] = readCatalog(folder);
  deepEqual([file?.dropped, file?.dropListsFound], [[...Array(600).keys()], file?.dropLists]);
});

for (const kind of ['drop list', 'record']) {
  test(`a damaged ${kind} does not let the catalog grow without end`, async (t) => {
    const folder = newFolder(t);
    const { store, commit } = openStore(folder);
    for (let main = 1; main <= 300; main++) store.append(main, 0, false, new Uint8Array(10));
    if (kind === 'record') store.setRecord('lease', utf8('a'), new Uint8Array(2000));
    else for (let main = 1; main < 300; main++) store.drop(main, 0, false);
    await commit();
    const damaged = store.manifest;
    writeFileSync(catalogIn(folder), readFileSync(catalogIn(folder)).fill(1));
    let failure: unknown;
    for (let left = 500; left > 0 && !failure && (store.manifest ?? damaged) === damaged; left--) {
      store.setRecord('lease', utf8('b'), new Uint8Array(50_000));
      failure = await commit().catch((cause: unknown) => cause);
    }
    await store.close();
    if (kind === 'record') equal(failure instanceof DamagedFile && failure.path, catalogIn(folder));
    else deepEqual([failure, readCatalog(folder)[0]?.dropped.length], [undefined, 299]);
  });
}

test('the header counts a commit only after its sync, so a volume that loses unsynced frames is not damaged', async (t) => {
  const folder = newFolder(t);
  const [before = Buffer.of()] = await commits(folder, 'old');
  const { store, commit } = openStore(folder);
  const { manifest } = store;
  ok(manifest !== undefined);
  const unsynced: Buffer[] = [];
  t.mock.method(manifest, 'sync', async () => void unsynced.push(readFileSync(catalogIn(folder))));
  store.setRecord('lease', utf8('a'), utf8('new'));
  await commit();
  await store.close();
  ok(unsynced[0] !== undefined);
  writeFileSync(catalogIn(folder), unsynced[0].fill(0, before.length));
  checkCatalog(folder);
  deepEqual([...(await storedIn(folder)).values()], ['old', 'old']);
});
