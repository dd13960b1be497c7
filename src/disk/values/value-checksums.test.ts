// Proves: remembered checksums save hashes the unpacking, and change neither their result nor the damage that they find.
import { deepEqual, equal, notEqual, ok, throws } from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { byteView } from '../../base/byte-view.js';
import { noBytes, utf8 } from '../../base/bytes.js';
import { noLease } from '../../base/ids.js';
import { Random } from '../../base/random.js';
import { finish } from '../../base/tasks/work.js';
import { loadStore } from '../../mvcc/loader.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { PlainIndex } from '../../mvcc/plain-index.js';
import { Store } from '../../mvcc/store.js';
import { hashAll, hashKv } from '../../mvcc/store-hashes.js';
import type { ValueStore } from '../../mvcc/value-store.js';
import { checksum } from '../checksum.js';
import { DamagedFile } from '../damage.js';
import { defragmented, newFolder, onFatal } from '../fixtures/value-stores.js';
import { Decompressor } from '../migrations/lz.js';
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

function change(store: Store, random: Random): void {
  const txn = store.begin();
  for (let left = random.pick([1, 1, 5]); left > 0; left--) {
    const key = utf8(`${random.below(80)}`);
    if (random.oneIn(400)) txn.deleteRange(noBytes, undefined);
    else if (random.oneIn(6)) txn.deleteKey(key);
    else txn.put(key, valueFrom(random, random.below(random.pick([100, 5000, 5000, 20_000]))), noLease);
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
    const folder = join(newFolder(), 'values');
    const own = { ...options, cacheBytes: seed === 1 ? 1000 : options.cacheBytes };
    let values = openStoredValues(folder, own);
    let [stored, plain] = [loaded(values), loaded(new MemoryValues())];
    for (let round = 1; round <= 40; round++) {
      for (let left = random.pick([1, 5, 60]); left > 0; left--) {
        const changes = random.below(2 ** 30);
        for (const store of [stored, plain]) change(store, new Random(changes));
      }
      if (random.oneIn(4)) await defragmented(values);
      const revision = Math.max(1, plain.revision - random.pick([0, 0, 3, 30]));
      deepEqual(finish(hashKv(stored, revision)), finish(hashKv(plain, revision)), `seed ${seed}, round ${round}`);
      equal(finish(hashAll(stored)), finish(hashAll(plain)), `seed ${seed}, round ${round}`);
      deepEqual(compact(stored, revision), compact(plain, revision), `seed ${seed}, round ${round}`);
      if (round % 12 !== 0) continue;
      await committed(values);
      if (round === 24) {
        await values.close();
        values = openStoredValues(folder, own);
      } else {
        // The new history uses the same revisions and file numbers for other values.
        plain = loaded(new MemoryValues());
        for (let i = 0; i < 100; i++) change(plain, random);
        await replaceValues(values, folder, own, async (next) => {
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

/** Stores 84 values in four compressed files, and compacts once. */
async function compressed(t: TestContext, cacheBytes = options.cacheBytes) {
  const values = openStoredValues(newFolder(), { ...options, cacheBytes });
  const [store, random] = [loaded(values), new Random(1)];
  const put = (key: string, length: number) => {
    const txn = store.begin();
    txn.put(utf8(key), valueFrom(random, length), noLease);
    return txn.end();
  };
  for (let i = 0; i < 84; i++) {
    put(`${i}`, 5000);
    put('other', 0);
  }
  compact(store, store.revision);
  await defragmented(values);
  const { mock } = t.mock.method(Decompressor.prototype, 'fill');
  /** Overwrites a key and compacts. Returns how many values that has unpacked. */
  const unpackedAfter = (key: string) => {
    mock.resetCalls();
    compact(store, put(key, 0));
    return mock.callCount();
  };
  const unpacked = unpackedAfter('other');
  ok(unpacked >= 84, `${unpacked}`);
  return { values, store, put, mock, unpackedAfter };
}

test('a value is unpacked once, even if its neighbor is dropped, and again after its file is copied', async (t) => {
  const { values, unpackedAfter } = await compressed(t);
  deepEqual(['other', '3', '40'].map(unpackedAfter), [0, 0, 0]);
  await defragmented(values);
  ok(unpackedAfter('other') > 20);
  await values.close();
});

test('HashKV and Hash unpack no value that a compaction has seen', async (t) => {
  const { values, store, put, mock } = await compressed(t);
  put('3', 0);
  mock.resetCalls();
  finish(hashKv(store, 0));
  finish(hashAll(store));
  equal(mock.callCount(), 0);
  await values.close();
});

test('the files beyond the memory limit are unpacked each time', async (t) => {
  const { values, unpackedAfter } = await compressed(t, 2000);
  const unpacked = unpackedAfter('other');
  ok(unpacked >= 40 && unpacked < 60, `${unpacked}`);
  equal(unpackedAfter('other'), unpacked);
  await values.close();
});

test('a changed byte fails its block, or changes the hash if the block has a valid checksum', async (t) => {
  const { values, unpackedAfter } = await compressed(t);
  const checksums = () => {
    const all: number[] = [];
    values.scanPacked(
      0,
      0,
      1000,
      (_main, _sub, _tombstone, value) => all.push('checksum' in value ? value.checksum() : 0) > 0,
    );
    return all.join();
  };
  const valueFile = values.files?.all[0];
  ok(valueFile);
  const before = checksums();
  const offset = valueFile.index.offsetOf(3);
  const { bytes, view } = byteView(new Uint8Array(valueFile.endOf(3) - offset));
  valueFile.file.readNow(bytes, 0, bytes.length, offset);
  const at = bytes.length - uniqueBytes / 2;
  view.setUint8(at, view.getUint8(at) ^ 1);
  view.setUint32(0, checksum(bytes, 4, bytes.length, 0), true);
  valueFile.file.writeNow(bytes, offset);
  notEqual(checksums(), before);
  view.setUint8(at, view.getUint8(at) ^ 2);
  valueFile.file.writeNow(bytes, offset);
  throws(() => unpackedAfter('other'), DamagedFile);
  await values.close();
});
