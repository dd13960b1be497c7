// Proves: stored checksums and summaries save hashes the unpacking, and change neither their result nor the damage that
// they find.
import { deepEqual, equal, ok, throws } from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { noBytes, utf8 } from '../../base/bytes.js';
import { noLease } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { type Budget, finish, type Work, withBudget } from '../../base/tasks/work.js';
import { loadStore } from '../../mvcc/loader.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { PlainIndex } from '../../mvcc/plain-index.js';
import { Store } from '../../mvcc/store.js';
import { hashAll, hashKv } from '../../mvcc/store-hashes.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { DamagedFile } from '../damage.js';
import { defragmented, newFolder, onFatal } from '../fixtures/value-stores.js';
import { Zstd } from '../zstd.js';
import { replaceValues } from './replace-values.js';
import { committed, openStoredValues } from './stored-values.js';

const leases = { has: () => true, attach() {}, detach() {} };
const options = { onFatal, fileBytes: 100_000, cacheBytes: 1 << 20 };
const uniqueBytes = 40;

function loaded(values: ValueStore): Store {
  const store = new Store(
    { index: new PlainIndex(), values, leases },
    { compactionBatchLimit: 7, compactionSleepMs: 0 },
  );
  finish(loadStore(store));
  return store;
}

/** Makes a compressible value that ends in random bytes. */
function valueFrom(random: Random, length: number) {
  const value = new Uint8Array(length + uniqueBytes).fill(random.below(256));
  value.set(random.bytes(uniqueBytes), length);
  return value;
}

function change(store: Store, random: Random, sizes: readonly number[]): void {
  const txn = store.begin();
  for (let left = random.pick([1, 1, 5]); left > 0; left--) {
    const key = utf8(`${random.below(80)}`);
    if (random.oneIn(400)) txn.deleteRange(noBytes, undefined);
    else if (random.oneIn(6)) txn.deleteKey(key);
    else txn.put(key, valueFrom(random, random.below(random.pick(sizes))), noLease);
  }
  txn.end();
}

function compact({ compactor, hashes }: Store, revision: number) {
  compactor.schedule(revision);
  while (!compactor.idle) compactor.step(0);
  return hashes.at(revision);
}

test('hashes equal those of values in memory, through copies, restarts and replacements', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const random = new Random(seed);
    const sizes = seed % 2 === 0 ? [500] : [100, 5000, 5000, 20_000];
    const folder = join(newFolder(), 'values');
    const inSlices = <T>(work: (budget: Budget) => Work<T>) => finish(withBudget(random.pick([1, 5000, 1e9]), work));
    let values = openStoredValues(folder, options);
    let [stored, plain] = [loaded(values), loaded(new MemoryValues())];
    for (let round = 1; round <= 40; round++) {
      for (let left = random.pick([1, 5, 60]); left > 0; left--) {
        const changes = random.below(2 ** 30);
        for (const store of [stored, plain]) change(store, new Random(changes), sizes);
      }
      if (random.oneIn(4)) await defragmented(values);
      else if (random.oneIn(2)) await committed(values);
      const revision = Math.max(1, plain.revision - random.pick([0, 0, 3, 30]));
      deepEqual(
        inSlices((budget) => hashKv(stored, revision, budget)),
        finish(hashKv(plain, revision)),
        `seed ${seed}, round ${round}`,
      );
      equal(
        inSlices((budget) => hashAll(stored, budget)),
        finish(hashAll(plain)),
        `seed ${seed}, round ${round}`,
      );
      if (random.oneIn(3))
        deepEqual(compact(stored, revision), compact(plain, revision), `seed ${seed}, round ${round}`);
      if (round % 12 !== 0) continue;
      await committed(values);
      if (round === 24) {
        await values.close();
        values = openStoredValues(folder, options);
      } else {
        // The new history uses the same revisions and file numbers for other values.
        plain = loaded(new MemoryValues());
        for (let i = 0; i < 100; i++) change(plain, random, sizes);
        await replaceValues(values, folder, options, async (next) => {
          plain.values.scan(0, 0, 1000, (main, sub, tombstone, value) => {
            next.append(main, sub, tombstone, value);
            return true;
          });
          await committed(next);
        });
      }
      [stored, plain] = [loaded(values), loaded(plain.values)];
    }
    await values.close();
  }
});

/** Stores 300 values, and counts the bytes that are unpacked from then on. */
async function filled(t: TestContext, length: number) {
  const values = openStoredValues(newFolder(), options);
  const [store, random] = [loaded(values), new Random(1)];
  for (let i = 0; i < 300; i++) {
    const txn = store.begin();
    txn.put(utf8(`${i % 200}`), valueFrom(random, length), noLease);
    txn.end();
  }
  await committed(values);
  const { mock } = t.mock.method(Zstd.prototype, 'unpack');
  const unpackedBytes = () => mock.calls.reduce((bytes, { arguments: [, , , , from, to] }) => bytes + to - from, 0);
  return { values, store, unpackedBytes };
}

test('hashes and compactions unpack no large value', async (t) => {
  const { values, store, unpackedBytes } = await filled(t, 5000);
  finish(hashKv(store, 0));
  compact(store, store.revision);
  finish(hashKv(store, 0));
  finish(hashAll(store));
  equal(unpackedBytes(), 0);
  await values.close();
});

test('hashes unpack only the last block of small values in each file', async (t) => {
  const { values, store, unpackedBytes } = await filled(t, 500);
  finish(hashKv(store, 0));
  finish(hashAll(store));
  ok(unpackedBytes() <= 2 * 4096 * values.openFiles, `${unpackedBytes()} bytes`);
  await values.close();
});

test('a hash finds a changed byte in a block that it does not unpack', async (t) => {
  for (const length of [500, 5000]) {
    const { values, store } = await filled(t, length);
    const valueFile = values.files?.all.find(({ index }) => index.count > 5);
    ok(valueFile);
    const [byte, at] = [new Uint8Array(1), valueFile.endOf(3) - 5];
    valueFile.file.readNow(byte, 0, 1, at);
    valueFile.file.writeNow(
      byte.map((old) => old ^ 1),
      at,
    );
    throws(() => finish(hashKv(store, 0)), DamagedFile);
    throws(() => finish(hashAll(store)), DamagedFile);
    await values.close();
  }
});
