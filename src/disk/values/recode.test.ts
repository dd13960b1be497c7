// Proves: a copy takes blocks as they are stored where it can, and a large value is compressed over several turns. After a
// defragmentation, no file holds a dropped value, not even in its dictionary.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Bytes, plainBytes, text } from '../../base/bytes.js';
import { similarValue } from '../fixtures/blocks.js';
import { defragmented, newFolder, onFatal } from '../fixtures/value-stores.js';
import { frameBytesMax, Zstd } from '../zstd.js';
import { dictionaryIn } from './dictionary.js';
import { listedBlocks } from './listed-blocks.js';
import { readCatalog } from './stopped-catalog.js';
import { committed, openStoredValues, type StoredValues } from './stored-values.js';
import { valueFileName } from './value-file.js';

const options = { onFatal, fileBytes: 400_000 };
const valueAt = (main: number) => similarValue(`${main}`);
const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, at) => from + at);

async function fill(store: StoredValues, mains: readonly number[]): Promise<void> {
  for (const main of mains) store.append(main, 0, false, valueAt(main));
  await committed(store);
}

/** The revisions whose values are in the folder's dictionaries, and in its blocks. */
function revisionsIn(folder: string) {
  const found = { dictionaries: new Set<number>(), blocks: new Set<number>() };
  const note = (where: Set<number>, bytes: Bytes) => {
    for (const [, main] of text(bytes).matchAll(/<(\d+)>/g)) where.add(Number(main));
  };
  for (const file of readCatalog(folder)) {
    const path = join(folder, valueFileName(file.number));
    const dictionary = dictionaryIn(plainBytes(readFileSync(path)).subarray(0, file.index.dictionaryBytes));
    ok(dictionary);
    note(found.dictionaries, dictionary.codec.dictionary);
    for (const { block } of listedBlocks(path, file))
      for (; block?.hasRow; block.next()) note(found.blocks, block.value());
  }
  return found;
}

function countCompressed(t: TestContext): () => number {
  const { mock } = t.mock.method(Zstd.prototype, 'compress');
  return () => mock.calls.reduce((bytes, { arguments: [, start, end] }) => bytes + end - start, 0);
}

for (const restarts of [false, true]) {
  test(`a defragmentation erases dropped values from all dictionaries${restarts ? ', after a restart' : ''}`, async () => {
    const folder = newFolder();
    let store = openStoredValues(folder, options);
    await fill(store, range(1, 1000));
    // The first file ends when it has supplied a dictionary, which the other files share.
    const dropped = range(1, store.files?.all[0]?.rows ?? 0);
    ok(dropped.some((main) => revisionsIn(folder).dictionaries.has(main)));
    for (const main of dropped) store.drop(main, 0, false);
    await committed(store);
    if (restarts) {
      await store.close();
      store = openStoredValues(folder, options);
    }
    equal(await defragmented(store), undefined);
    await fill(store, range(1001, 1600));
    await store.close();
    const { dictionaries, blocks } = revisionsIn(folder);
    ok(dictionaries.size > 0);
    deepEqual(
      [dropped.filter((main) => dictionaries.has(main) || blocks.has(main)), blocks.size],
      [[], 1600 - dropped.length],
    );
  });
}

test('a sample that is not a dictionary yet does not outlive a defragmentation', async () => {
  const folder = newFolder();
  const store = openStoredValues(folder, options);
  await fill(store, range(1, 8));
  for (const main of range(1, 8)) store.drop(main, 0, false);
  await defragmented(store);
  await fill(store, range(9, 300));
  await store.close();
  const { dictionaries } = revisionsIn(folder);
  ok(dictionaries.size > 0 && Math.min(...dictionaries) > 8);
});

test('a copy compresses only the blocks that lose rows, and an intact store is not copied', async (t) => {
  const folder = newFolder();
  const store = openStoredValues(folder, options);
  await fill(store, range(1, 1000));
  await defragmented(store);
  const names = readdirSync(folder);
  await defragmented(store);
  deepEqual(readdirSync(folder), names);
  const { dictionaries } = revisionsIn(folder);
  const dropped = range(500, 600).filter((main) => main % 40 === 0 && !dictionaries.has(main));
  for (const main of dropped) store.drop(main, 0, false);
  const compressedBytes = countCompressed(t);
  await defragmented(store);
  equal(store.backlogBytes, 0);
  ok(compressedBytes() > 0 && compressedBytes() < dropped.length * 12_000, `${compressedBytes()} bytes`);
  for (const main of range(1, 1000)) deepEqual(store.get(main, 0), dropped.includes(main) ? undefined : valueAt(main));
  await store.close();
});

test('a large value is compressed one frame per turn, when it is appended and when it is copied', async (t) => {
  const store = openStoredValues(newFolder(), { onFatal });
  const value = Uint8Array.from({ length: 8 * frameBytesMax }, (_, at) => at >> 9);
  const compressedBytes = countCompressed(t);
  const mostPerTurn = async () => {
    const [first, perTurn] = [compressedBytes(), []] as [number, number[]];
    for (let before = first; before < first + value.length; before = compressedBytes())
      perTurn.push(await nextTurn().then(() => compressedBytes() - before));
    return Math.max(...perTurn);
  };
  store.append(1, 0, false, Uint8Array.of(1));
  store.append(2, 0, false, value);
  ok(compressedBytes() < frameBytesMax);
  ok((await mostPerTurn()) <= frameBytesMax);
  await committed(store);
  // The file gets a dictionary, so the value cannot be copied as it is.
  await fill(store, range(3, 200));
  store.drop(1, 0, false);
  const done = defragmented(store);
  ok((await mostPerTurn()) <= 2.5 * frameBytesMax);
  await done;
  deepEqual(store.get(2, 0), value);
  await store.close();
});
