// Proves: a copy of value files that runs out of space, before or during the copy, fails with an error and leaves no
// file. The store goes on, waits before it tries again by itself, and reclaims the space once the disk allows it.

import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Random } from '../../base/random.js';
import { testIo } from '../fixtures/test-io.js';
import { committed, openStoredValues } from './stored-values.js';

const valueBytes = 100_000;
const noise = new Random(1).bytes(81 * valueBytes);

/** A store with one full file of 8 MB, of which `dropped` values are dropped. */
async function sparseStore(t: TestContext, dropped: number) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-collector-'));
  const world = { free: (): number => 0, nowMs: 0, failures: [] as string[] };
  const store = openStoredValues(folder, {
    onFatal: (cause) => {
      throw cause;
    },
    onCollectFailed: (reason) => world.failures.push(reason),
    fileBytes: 80 * valueBytes,
    io: testIo(
      () => world.free(),
      () => world.nowMs,
    ),
  });
  t.after(() => store.close().then(() => rmSync(folder, { recursive: true })));
  for (let main = 1; main <= 80; main++)
    store.append(main, 0, false, noise.subarray(main * valueBytes, (main + 1) * valueBytes).with(0, main));
  await committed(store);
  for (let main = 1; main <= dropped; main++) store.drop(main, 0, false);
  await committed(store);
  const defragment = () => new Promise<string | undefined>((done) => store.defragment(done));
  return { store, world, defragment, files: () => readdirSync(folder) };
}

test('a defragmentation without room fails, before or during its copy', async (t) => {
  const { store, world, defragment, files } = await sparseStore(t, 10);
  const before = files();
  let checks = 0;
  for (const free of [() => 1e6, () => (checks++ < 3 ? 1e9 : 0)]) {
    world.free = free;
    match((await defragment()) ?? '', /^no space left on device: copying the values in .* needs/);
    deepEqual(files(), before);
    equal(store.get(80, 0)?.[0], 80);
  }
  world.free = () => 1e9;
  equal(await defragment(), undefined);
  ok(store.sizeBytes() < 72 * valueBytes);
});

test('the backlog counts dropped rows until their space is reclaimed', async (t) => {
  const { store, world, defragment } = await sparseStore(t, 10);
  ok(store.backlogBytes >= 10 * valueBytes, `${store.backlogBytes}`);
  world.free = () => 1e9;
  await defragment();
  ok(store.backlogBytes < 2 * valueBytes, `${store.backlogBytes}`);
});

test('a collection that nobody has asked for is reported once, and tried again later', async (t) => {
  const { store, world } = await sparseStore(t, 60);
  // A collection begins only when no commit is waiting.
  const rest = async () => {
    for (let i = 0; i < 3; i++) await committed(store).then(() => nextTurn());
  };
  await rest();
  equal(world.failures.length, 1);
  world.nowMs += 31_000;
  await rest();
  equal(world.failures.length, 2);
});

test('rows whose drop is not committed yet start no copy, because it would contain them', async (t) => {
  const { store, world } = await sparseStore(t, 0);
  const earlier = committed(store);
  for (let main = 1; main <= 79; main++) store.drop(main, 0, false);
  await earlier.then(() => nextTurn());
  deepEqual(world.failures, []);
  await committed(store).then(() => nextTurn());
  match(world.failures.join(), /needs 20\d kB/);
});
