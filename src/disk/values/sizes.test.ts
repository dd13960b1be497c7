// Proves: the sizes that a value store reports, for the quota and the metrics, follow its rows and files.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import { defragmented, newFolder, onFatal, openSmall, trackRemovals } from '../fixtures/value-stores.js';
import { committed, openStoredValues } from './stored-values.js';

test('the backlog is the dropped rows that still take space', async () => {
  const store = openStoredValues(newFolder(), { onFatal, fileBytes: 100_000 });
  for (let main = 1; store.openFiles < 4; main++) store.append(main, 0, false, new Uint8Array(1000).fill(main));
  equal(store.backlogBytes, 0);
  store.drop(1, 0, false);
  equal(store.backlogBytes, 1016);
  await defragmented(store);
  equal(store.backlogBytes, 0);
  await store.close();
});

test('the size in use does not rise while files are replaced', async () => {
  const store = openSmall(newFolder());
  for (let main = 1; main <= 20; main++) store.append(main, 0, false, new Uint8Array(100_000));
  for (let main = 1; main < 20; main++) store.drop(main, 0, false);
  const done = defragmented(store).then(() => true);
  while (!(await Promise.race([done, new Promise(setImmediate)]))) ok(store.sizeInUseBytes() < 190_000);
  await store.close();
});

test('dropped revisions do not count against the quota, and the files stay below it', async () => {
  const quotaBytes = 8 << 20;
  const store = openStoredValues(newFolder(), { onFatal, quotaBytes });
  const value = new Uint8Array(32_000);
  const rows = 300;
  for (let main = 1; main <= rows; main++) store.append(main, 0, false, value);
  equal(store.shrinkBelow(quotaBytes), false);
  // No file loses half of its rows.
  for (let main = 1; main <= rows; main += 3) store.drop(main, 0, false);
  ok(store.sizeBytes() > quotaBytes);
  equal(store.shrinkBelow(quotaBytes), true);
  for (let commits = 0; commits < 2000 && store.sizeBytes() > 0.9 * quotaBytes; commits++) {
    store.setRecord('meta', utf8('commits'), utf8(`${commits}`));
    await committed(store);
    await new Promise(setImmediate);
  }
  ok(store.sizeBytes() <= 0.9 * quotaBytes);
  for (let main = 1; main <= rows; main++) equal(store.get(main, 0) === undefined, main % 3 === 1);
  await store.close();
});

test('a large row that is dropped among small ones frees its own size', async () => {
  const store = openSmall(newFolder());
  for (let main = 1; main <= 16; main++) store.append(main, 0, false, new Uint8Array(main === 5 ? 3000 : 40));
  await committed(store);
  store.drop(5, 0, false, 3000);
  ok(store.sizeBytes() - store.sizeInUseBytes() >= 3000);
  deepEqual(
    [4, 5, 6].map((main) => store.get(main, 0)?.length),
    [40, undefined, 40],
  );
  await store.close();
});

test('the size on disk is that of the files, including those that a view holds', async (t) => {
  const removed = trackRemovals(t);
  const folder = newFolder();
  const store = openStoredValues(folder, { onFatal });
  const filesBytes = () => readdirSync(folder).reduce((bytes, name) => bytes + statSync(join(folder, name)).size, 0);
  for (let main = 1; main <= 100; main++) store.append(main, 0, false, new Uint8Array(4000));
  store.drop(1, 0, false);
  const view = store.view(() => {});
  await defragmented(store);
  equal(store.diskBytes, filesBytes());
  view.close();
  await removed();
  equal(store.diskBytes, filesBytes());
  ok(store.diskBytes < store.sizeBytes() / 5);
  await store.close();
});
