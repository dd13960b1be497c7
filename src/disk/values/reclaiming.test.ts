// Proves: files without live rows go even on a full disk, every defragmentation frees what was dropped before it, and
// the share of copies grows with their backlog.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { testIo } from '../fixtures/test-io.js';
import { dutyCycleOf } from './backlog.js';
import { committed, openStoredValues } from './stored-values.js';

const valueBytes = 10_000;
const fileBytes = 10 * valueBytes;

/** A store with 45 values, ten to a file. */
async function filledStore(t: TestContext, freeBytes: () => number) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-reclaiming-'));
  const onFatal = (cause: unknown) => Promise.reject(cause);
  const store = openStoredValues(folder, { onFatal, fileBytes, io: testIo(freeBytes) });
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

test('the share of copies grows with their backlog, and with a lack of space', () => {
  const share = (deadBytes: number, liveBytes: number, freeBytes = 1e6) =>
    dutyCycleOf({ deadBytes, liveBytes }, { fileBytes: 100, freeBytes });
  deepEqual([share(0, 1e6), share(400, 1e6), share(1600, 1e6), share(9000, 1e6)], [1 / 16, 1 / 4, 1, 1]);
  deepEqual([share(400, 800), share(800, 800), share(400, 1e6, 3200)], [1 / 2, 1, 1]);
});
