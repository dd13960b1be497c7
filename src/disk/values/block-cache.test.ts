// Proves: a read of a small compressed value unpacks little, the cache holds as many such blocks as its bytes allow, and
// it returns the right values after its ring has been overwritten. Large values that are read in turn are not loaded each time.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { equalBytes, noBytes, utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { defragmented, newFolder, onFatal } from '../fixtures/value-stores.js';
import { Zstd } from '../zstd.js';
import { Block } from './block.js';
import { blockBytesMax } from './block-format.js';
import { committed, openStoredValues } from './stored-values.js';

const [cacheBytes, valueBytes] = [4 << 20, 256];

/** About a quarter of it remains after compression. */
const valueAt = (main: number) => utf8(Buffer.from(new Random(main).bytes(36)).toString('base64').padEnd(valueBytes));

/** `readAll` reads all values in a random order, and returns the lengths of the blocks that it has unpacked. */
async function compressedStore(t: TestContext, count: number) {
  const values = openStoredValues(newFolder(), { onFatal, cacheBytes });
  const mains = Array.from({ length: count }, (_, at) => at + 2);
  for (const main of [1, ...mains]) values.append(main, 0, false, valueAt(main));
  await committed(values);
  values.drop(1, 0, false);
  await defragmented(values);
  ok(values.diskBytes < (count * valueBytes) / 2, 'the values are compressed');
  const random = new Random(1);
  const readAll = () => {
    const fill = t.mock.method(Zstd.prototype, 'unpack');
    for (const main of random.shuffle(mains)) deepEqual(values.get(main, 0), valueAt(main));
    const lengths = fill.mock.calls.map(({ arguments: [, , , , from, to] }) => to - from);
    fill.mock.restore();
    return lengths;
  };
  return { values, readAll };
}

test('small values are unpacked in small blocks, and once if they fit into the cache', async (t) => {
  const { values, readAll } = await compressedStore(t, (0.75 * cacheBytes) / valueBytes);
  const longest = Math.max(...readAll());
  ok(longest > 0 && longest <= blockBytesMax, `a block of ${longest} bytes`);
  equal(readAll().length, 0);
  await values.close();
});

test('values that exceed the cache are read correctly', async (t) => {
  const { values, readAll } = await compressedStore(t, (1.5 * cacheBytes) / valueBytes);
  readAll();
  ok(readAll().length > 0);
  await values.close();
});

for (const kind of ['plain', 'compressed']) {
  test(`large ${kind} values that are read in turn are loaded twice`, async (t) => {
    const values = openStoredValues(newFolder(), { onFatal, cacheBytes });
    const contentOf = (main: number) =>
      kind === 'plain' ? new Random(main).bytes(500_000) : new Uint8Array(500_000).fill(main);
    const large = [2, 3, 4].map((main) => ({ main, value: contentOf(main) }));
    values.append(1, 0, false, valueAt(1));
    for (const { main, value } of large) values.append(main, 0, false, value);
    await committed(values);
    values.drop(1, 0, false);
    equal(values.diskBytes < 500_000, kind === 'compressed');
    const loads = t.mock.method(Block.prototype, 'openStored');
    for (let round = 0; round < 10; round++)
      for (const { main, value } of large) ok(equalBytes(values.get(main, 0) ?? noBytes, value));
    equal(loads.mock.callCount(), 2 * large.length);
    await values.close();
  });
}

/** Stores values of 3 KB, which share their blocks, and returns a function that reads them and counts the loads. */
async function mediumValues(t: TestContext, count: number) {
  const values = openStoredValues(newFolder(), { onFatal, cacheBytes });
  t.after(() => values.close());
  const contentOf = (main: number) => utf8(`${main} `.repeat(1500).slice(0, 3000));
  const mains = Array.from({ length: count }, (_, at) => at + 1);
  for (const main of mains) values.append(main, 0, false, contentOf(main));
  await committed(values);
  const random = new Random(1);
  return () => {
    const unpack = t.mock.method(Zstd.prototype, 'unpack');
    for (const main of random.shuffle(mains)) ok(equalBytes(values.get(main, 0) ?? noBytes, contentOf(main)));
    const count = unpack.mock.callCount();
    unpack.mock.restore();
    return count;
  };
}

test('values of a few KB that are read again and again are not unpacked each time', async (t) => {
  const readAll = await mediumValues(t, 400);
  ok(readAll() > 0);
  for (let round = 0; round < 4; round++) readAll();
  equal(readAll(), 0);
});

test('a list of such values, far larger than the cache, unpacks few that it does not need', async (t) => {
  const count = (8 * cacheBytes) / 3000;
  const unpacked = (await mediumValues(t, count))();
  ok(unpacked < 1.05 * count, `${unpacked} for ${count} values`);
});
