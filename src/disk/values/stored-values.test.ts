// Proves: stored values and values in memory give the same results, and a start finds exactly what the last completed
// commit covered.
import { deepEqual, equal, ok, rejects, throws } from 'node:assert/strict';
import { closeSync, ftruncateSync, openSync, readdirSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type Bytes, utf8 } from '../../base/bytes.js';
import { DiskCounters } from '../../base/metrics/counters.js';
import { Random } from '../../base/random.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { DamagedFile } from '../damage.js';
import { contents, defragmented, hex, newFolder, onFatal, openSmall, Pair, small } from '../fixtures/value-stores.js';
import { recoverReplacement } from './replace-values.js';
import { Slabs } from './slabs.js';
import { committed, openStoredValues } from './stored-values.js';
import { ValueFile } from './value-file.js';

test('values stay intact while the memory of written ones is used again', async (t) => {
  const store = openStoredValues(newFolder(), { onFatal });
  const contentOf = (main: number) => new Random(main).bytes(150_000 + main);
  const { mock } = t.mock.method(Slabs.prototype, 'add');
  let main = 0;
  for (let round = 0; round < 8; round++) {
    const written = committed(store);
    for (let i = 0; i < 15; i++) store.append(++main, 0, false, contentOf(main));
    await written;
    for (let each = Math.max(1, main - 35); each <= main; each++)
      ok(Buffer.from(contentOf(each).buffer).equals(store.get(each, 0) ?? utf8('')));
  }
  const memories = new Set(mock.calls.map(({ result }) => result?.slab));
  ok(memories.size < 12, `${memories.size} slabs for 20 slabs of values`);
  await store.close();
});

test('both stores give the same answers, and committed changes survive a restart', async () => {
  for (let seed = 1; seed <= 12; seed++) {
    const folder = newFolder();
    const pair = new Pair(new Random(seed), new MemoryValues(), openSmall(folder));
    const { random } = pair;
    for (let restart = 0; restart < 3; restart++) {
      for (let step = 0; step < 300; step++) {
        const choice = random.below(20);
        if (choice < 12) pair.append();
        else if (choice < 15) pair.drop();
        else if (choice < 17) pair.record();
        else if (choice < 18) pair.compare();
        else if (random.oneIn(20)) void defragmented(pair.stored);
        else if (choice < 19) void committed(pair.stored);
        else await committed(pair.stored);
      }
      await committed(pair.stored);
      const before = contents(pair.plain);
      deepEqual(contents(pair.stored), before, `seed ${seed}`);
      pair.stored.append(pair.main + 1, 0, false, utf8('never committed'));
      pair.stored.setRecord('meta', utf8('never'), utf8('committed'));
      await pair.stored.close();
      pair.stored = openSmall(folder);
      deepEqual(contents(pair.stored), before, `seed ${seed}, after a restart`);
    }
    await pair.stored.close();
  }
});

test('compressed files give the same answers and the same size, through drops and restarts', async () => {
  for (const fileBytes of [150_000, 700_000]) {
    const folder = newFolder();
    const open = () => openStoredValues(folder, { onFatal, fileBytes });
    const pair = new Pair(new Random(fileBytes), new MemoryValues(), open());
    const common = pair.random.bytes(500);
    pair.valueFor = (length) => new Uint8Array(Buffer.alloc(3 * length, common)).fill(pair.main, 0, 9);
    const files = () => pair.stored.files?.all ?? [];
    while (files().length < 4) pair.append();
    await committed(pair.stored);
    ok(statSync(files()[2]?.path ?? '').size < fileBytes / 5);
    ok(pair.stored.sizeBytes() > 2 * fileBytes, 'the quota counts uncompressed bytes');
    for (let restart = 0; restart < 3; restart++) {
      for (let i = 0; i < 50; i++) pair.drop();
      await committed(pair.stored);
      await pair.stored.close();
      pair.stored = open();
      pair.append();
      equal(await defragmented(pair.stored), undefined);
      ok(files().some((file) => file.length < file.plainBytes / 2));
      for (const { main, sub } of pair.rows) equal(hex(pair.stored.get(main, sub)), hex(pair.plain.get(main, sub)));
      deepEqual(contents(pair.stored), contents(pair.plain));
    }
    await pair.stored.close();
  }
});

test('each value is written once, and random bytes take no more than their size', async (t) => {
  const store = openStoredValues(newFolder(), { onFatal, fileBytes: 100_000 });
  const pair = new Pair(new Random(1), new MemoryValues(), store);
  const removals = t.mock.method(ValueFile.prototype, 'remove');
  pair.valueFor = (length) => pair.random.bytes(2000 + length);
  while (store.openFiles < 4) pair.append();
  for (let turn = 0; turn < 20; turn++) await committed(store).then(() => new Promise(setImmediate));
  for (const file of store.files?.all ?? []) equal(file.length, file.plainBytes);
  equal(removals.mock.callCount(), 0);
  await store.close();
});

test('defragmentation reclaims the space of dropped revisions and keeps everything else', async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const folder = newFolder();
    const pair = new Pair(new Random(seed), new MemoryValues(), openSmall(folder));
    for (let step = 0; step < 800; step++) pair.append();
    await committed(pair.stored);
    const share = pair.random.pick([1, 2, 100]);
    const keep = pair.rows.length / share;
    while (pair.rows.length >= keep) pair.drop();
    const sizeBefore = pair.stored.sizeBytes();
    const ended = defragmented(pair.stored);
    for (let step = 0; step < 20; step++) {
      pair.append();
      pair.drop();
      if (pair.random.oneIn(3)) await committed(pair.stored);
    }
    await ended;
    if (share === 100) equal(pair.stored.sizeBytes() < sizeBefore / 2, true);
    deepEqual(contents(pair.stored), contents(pair.plain));
    await committed(pair.stored);
    await pair.stored.close();
    const again = openSmall(folder);
    deepEqual(contents(again), contents(pair.plain), `seed ${seed}, after a restart`);
    await again.close();
  }
});

test('a revision that spans several value files is found, scanned, dropped and rewritten like any other', async () => {
  const folder = newFolder();
  const pair = new Pair(new Random(1), new MemoryValues(), openSmall(folder));
  const { plain, random } = pair;
  const subs = 400;
  const addHuge = () => {
    pair.append();
    pair.main++;
    for (let sub = 0; sub < subs; sub++) {
      const value = random.bytes(400);
      for (const store of [plain, pair.stored]) store.append(pair.main, sub, true, value);
    }
    return pair.main;
  };
  const compare = (main: number) => {
    for (let sub = 0; sub < subs; sub += 7) equal(hex(pair.stored.get(main, sub)), hex(plain.get(main, sub)));
    for (const sub of [0, 1, 99, 200, subs - 1])
      deepEqual(contents(pair.stored, main, sub), contents(plain, main, sub));
    deepEqual(contents(pair.stored), contents(plain));
  };
  const first = addHuge();
  compare(first);
  await committed(pair.stored);
  compare(first);
  const second = addHuge();
  for (const store of [plain, pair.stored])
    for (const main of [first, second]) for (let sub = 50; sub < 350; sub++) store.drop(main, sub, true);
  compare(first);
  compare(second);
  await defragmented(pair.stored);
  compare(first);
  compare(second);
  await pair.stored.close();
  pair.stored = openSmall(folder);
  compare(first);
  compare(second);
  await pair.stored.close();
});

test('a replacement interrupted by a crash leaves the old store or the new one', async () => {
  const make = async (folder: string, value: string) => {
    const store = openSmall(folder);
    store.append(2, 0, false, utf8(value));
    await committed(store);
    await store.close();
  };
  const cases: readonly (readonly [readonly string[], string])[] = [
    [['values', 'values.next'], 'values'],
    [['values.old', 'values.next'], 'values.next'],
    [['values', 'values.old'], 'values'],
  ];
  for (const [there, kept] of cases) {
    const parent = newFolder();
    for (const name of there) await make(join(parent, name), name);
    recoverReplacement(join(parent, 'values'));
    const store = openSmall(join(parent, 'values'));
    deepEqual(contents(store), [`2/0 false ${hex(utf8(kept))}`]);
    await store.close();
    deepEqual(readdirSync(parent), ['values']);
  }
});

test('neighbours are found forwards and backwards, while values are appended and written', async () => {
  const pair = new Pair(new Random(1), new MemoryValues(), openSmall(newFolder()));
  const { random, rows, plain, stored } = pair;
  for (let round = 0; round < 300; round++) {
    for (let i = random.below(10); i >= 0; i--) pair.append();
    if (random.oneIn(20)) await committed(stored);
    const step = random.pick([-1, 0, 1, 2]);
    for (let at = random.below(rows.length), left = 30; left > 0; at += step, left--) {
      const row = rows[at];
      if (row !== undefined) equal(hex(stored.get(row.main, row.sub)), hex(plain.get(row.main, row.sub)));
    }
  }
  await stored.close();
});

test('a copy of a value outlives the reads that follow, however large the values are', async () => {
  const stored = openSmall(newFolder());
  const values = Array.from({ length: 6 }, (_, i) => new Uint8Array(5000 * (i % 3) + 100).fill(i));
  for (const [i, value] of values.entries()) stored.append(i + 1, 0, false, value);
  await committed(stored);
  const got = values.map((_, i) => stored.get(i + 1, 0)?.slice());
  const scanned: Bytes[] = [];
  stored.scan(1, 0, values.length + 1, (_main, _sub, _tombstone, value) => scanned.push(value.slice()) > 0);
  deepEqual([got.map(hex), scanned.map(hex)], [values.map(hex), values.map(hex)]);
  await stored.close();
});

test('commits requested while one is running are combined into the next, and complete in order', async () => {
  const counters = new DiskCounters();
  const store = openStoredValues(newFolder(), { onFatal, ...small, counters });
  const ended: string[] = [];
  const commit = (name: string) =>
    new Promise<void>((resolve) => {
      store.append(name.charCodeAt(0), 0, false, utf8(name));
      store.commit(() => {
        ended.push(`${name} in ${counters.commitWriteSeconds.count}`);
        resolve();
      });
    });
  await Promise.all(['a', 'b', 'c', 'd'].map(commit));
  deepEqual(ended, ['a in 1', 'b in 2', 'c in 2', 'd in 2']);
  await store.close();
});

test('records are readable while their commit is running', async () => {
  const store = openSmall(newFolder());
  store.setRecord('meta', utf8('a'), utf8('1'));
  store.commit(() => {});
  store.setRecord('meta', utf8('a'), utf8('2'));
  const second = committed(store);
  store.deleteRecord('meta', utf8('a'));
  equal(store.getRecord('meta', utf8('a')), undefined);
  await second;
  equal(store.getRecord('meta', utf8('a')), undefined);
  await store.close();
});

test('damaged data is never served, neither by reads nor after a start', async () => {
  const folder = newFolder();
  const store = openSmall(folder);
  for (let main = 2; main < 60; main++) store.append(main, 0, false, new Uint8Array(200));
  await committed(store);
  await store.close();
  const path = join(folder, readdirSync(folder).find((name) => name.endsWith('.values')) ?? '');
  const file = openSync(path, 'r+');
  writeSync(file, Uint8Array.of(1), 0, 1, 100);
  const damaged = openSmall(folder);
  throws(() => damaged.get(2, 0), DamagedFile);
  equal(damaged.get(50, 0)?.length, 200);
  throws(() => contents(damaged), DamagedFile);
  // A scan skips blocks without remaining rows, so later scans do not repeat the work of a compaction.
  for (let main = 2; main < 30; main++) damaged.drop(main, 0, false, 200);
  equal(contents(damaged).length, 30);
  await damaged.close();
  ftruncateSync(file, statSync(path).size - 1);
  closeSync(file);
  await rejects(async () => openSmall(folder), DamagedFile);
});

test('data that a crash left after the last commit is cut off', async () => {
  const folder = newFolder();
  const store = openSmall(folder);
  store.append(2, 0, false, utf8('kept'));
  await committed(store);
  await store.close();
  const name = readdirSync(folder).find((each) => each.endsWith('.values')) ?? '';
  const file = openSync(join(folder, name), 'r+');
  const { size } = statSync(join(folder, name));
  writeSync(file, new Uint8Array(1000).fill(255), 0, 1000, size);
  closeSync(file);
  closeSync(openSync(join(folder, '00000000000000ff.values'), 'w'));
  const again = openSmall(folder);
  equal(statSync(join(folder, name)).size, size);
  equal(readdirSync(folder).includes('00000000000000ff.values'), false);
  deepEqual(contents(again), [`2/0 false ${hex(utf8('kept'))}`]);
  await again.close();
});

test('values beyond the memory limit are written early, and count only once they are committed', async () => {
  const folder = newFolder();
  const unwrittenBytesMax = 3 << 20;
  let store = openStoredValues(folder, { onFatal, unwrittenBytesMax, fileBytes: 5 << 20 });
  const contentOf = (main: number) => new Uint8Array(150_000 + main).fill(main);
  const commits: Promise<void>[] = [];
  for (let main = 1; main <= 200; main++) {
    store.append(main, 0, false, contentOf(main));
    ok(store.unwrittenBytes <= unwrittenBytesMax + 160_000);
    // These commits are still running when their blocks are written early.
    if ([10, 12, 70, 150].includes(main)) commits.push(committed(store));
    if (main === 100) await commits[0];
  }
  for (let main = 1; main <= 200; main++) deepEqual(store.get(main, 0)?.slice(), contentOf(main));
  await Promise.all(commits);
  await store.close();
  store = openStoredValues(folder, { onFatal });
  for (let main = 1; main <= 200; main++)
    deepEqual(store.get(main, 0)?.slice(), main > 150 ? undefined : contentOf(main));
  await store.close();
});

test('after a failed replacement, no file is closed twice', async () => {
  const store = openSmall(newFolder());
  await rejects(
    store.replace(() => onFatal(new Error('the swap failed'))),
    /the swap failed/,
  );
  // The lowest free descriptors are those that the store has just closed.
  const others = [1, 2, 3].map(() => openSync(join(newFolder(), 'other'), 'w'));
  await store.close();
  for (const descriptor of others) {
    equal(writeSync(descriptor, 'x'), 1);
    closeSync(descriptor);
  }
});
