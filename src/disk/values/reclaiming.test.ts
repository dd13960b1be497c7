// Proves: files without live rows go even on a full disk, every defragmentation frees what was dropped before it, files
// are compressed on a tight disk and beside an open view, and the share of copies grows with their backlog.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { testIo } from '../fixtures/test-io.js';
import { dutyCycleOf } from './backlog.js';
import { committed, openStoredValues, type StoredValuesOptions } from './stored-values.js';

const valueBytes = 10_000;
const fileBytes = 10 * valueBytes;

/** A store with 45 values, ten to a file. */
async function filledStore(t: TestContext, freeBytes: () => number, options: Partial<StoredValuesOptions> = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-reclaiming-'));
  const onFatal = (cause: unknown) => Promise.reject(cause);
  const store = openStoredValues(folder, { onFatal, fileBytes, io: testIo(freeBytes), ...options });
  t.after(() => store.close().then(() => rmSync(folder, { recursive: true })));
  for (let main = 1; main <= 45; main++) store.append(main, 0, false, new Uint8Array(valueBytes).fill(main));
  await committed(store);
  const drop = (from: number, to: number) => {
    for (let main = from; main <= to; main++) store.drop(main, 0, false);
  };
  const defragment = () => new Promise<string | undefined>((done) => store.defragment(done));
  const until = async (holds: () => boolean) => {
    for (let tries = 0; !holds(); tries++) {
      ok(tries < 1000, `timed out: ${holds}`);
      await committed(store).then(() => sleep(10));
    }
  };
  return { store, drop, defragment, until };
}

test('files without live rows are removed although an older file cannot be copied', async (t) => {
  const { store, drop, until } = await filledStore(t, () => 0);
  drop(4, 40);
  await until(() => store.files?.all.length === 2);
  deepEqual([store.get(3, 0)?.[0], store.get(41, 0)?.[0]], [3, 41]);
});

test('a second defragmentation frees space without a write in between', async (t) => {
  const { store, drop, defragment } = await filledStore(t, () => 1e9);
  for (const main of [1, 2]) {
    drop(main, main);
    equal(await defragment(), undefined);
    ok(store.sizeBytes() - store.sizeInUseBytes() < valueBytes / 2);
  }
});

test('files are compressed while a view is open', async (t) => {
  let freeBytes = 0;
  const { store, until } = await filledStore(t, () => freeBytes, { compression: 'all' });
  const view = store.view(() => ok(false, 'the view was lost'));
  freeBytes = 1e9;
  await until(() => store.files?.all.filter((file) => file.isCompressed).length === 4);
  let rows = 0;
  view.scan(0, 0, 100, (main, _sub, _tombstone, value) => value[0] === main && ++rows > 0);
  equal(rows, 45);
});

test('files are compressed on a disk that has room for little more than a copy', async (t) => {
  const space = { headroom: 1 } as NonNullable<StoredValuesOptions['space']>;
  const { store, until } = await filledStore(t, () => 2.5 * fileBytes, { compression: 'all', space });
  await until(() => store.files?.all.filter((file) => file.isCompressed).length === 4);
});

test('the share of copies grows with their backlog, and with a lack of space', () => {
  const share = (deadBytes: number, plainBytes: number, freeBytes = 1e6) =>
    dutyCycleOf({ deadBytes, plainBytes, liveBytes: 800 }, { fileBytes: 100, freeBytes });
  deepEqual([share(0, 0), share(0, 400), share(0, 1600), share(0, 9000)], [1 / 16, 1 / 4, 1, 1]);
  deepEqual([share(400, 0), share(800, 0), share(0, 400, 3200)], [1 / 2, 1, 1]);
});
