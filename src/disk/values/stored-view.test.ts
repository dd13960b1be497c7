// Proves: a view keeps its contents whatever happens to the store, and holds on to files only while that is affordable.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { type Bytes, utf8 } from '../../base/bytes.js';
import { Random } from '../../base/random.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import type { ValuesView } from '../../mvcc/value-store.js';
import { testIo } from '../fixtures/test-io.js';
import {
  contents,
  defragmented,
  hex,
  newFolder,
  onFatal,
  openSmall,
  Pair,
  small,
  trackRemovals,
} from '../fixtures/value-stores.js';
import { recoverReplacement, replaceValues } from './replace-values.js';
import { committed, openStoredValues } from './stored-values.js';

const fail = () => {
  throw new Error('no view is given up here');
};

function viewed(view: ValuesView): string[] {
  const seen: string[] = [];
  let [main, sub, more] = [0, 0, true];
  while (more) {
    more = false;
    let budget = 100;
    view.scan(main, sub, Number.MAX_SAFE_INTEGER, (atMain, atSub, tombstone, value) => {
      if (budget-- === 0) {
        [main, sub, more] = [atMain, atSub, true];
        return false;
      }
      seen.push(`${atMain}/${atSub} ${tombstone} ${hex(value)}`);
      return true;
    });
  }
  for (const bucket of ['meta', 'lease']) {
    const found: string[] = [];
    let from: Bytes | undefined = new Uint8Array(0);
    while (from !== undefined) {
      const start: Bytes = from;
      from = undefined;
      let budget = 3;
      const visit = (key: Bytes, value: Bytes) => {
        if (budget-- === 0) from = key.slice();
        else found.push(`${bucket} ${hex(key)} ${hex(value)}`);
        return from === undefined;
      };
      view.scanRecords(bucket, visit, start);
    }
    // Long keys with the same beginning come in any order.
    seen.push(...found.sort());
  }
  return seen;
}

test('a view keeps its contents through drops, commits, defragmentation and replacement of the store', {
  skip: process.platform === 'win32' && 'a replacement closes views there',
}, async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const folder = join(newFolder(), 'values');
    const pair = new Pair(new Random(seed), new MemoryValues(), openSmall(folder));
    const { random } = pair;
    const views: { readonly views: readonly ValuesView[]; readonly shown: string[] }[] = [];
    for (let step = 0; step < 600; step++) {
      const choice = random.below(20);
      if (choice < 10) pair.append();
      else if (choice < 15) pair.drop();
      else if (choice < 17) pair.record();
      else if (choice < 18) await committed(pair.stored);
      else if (random.oneIn(10)) void defragmented(pair.stored);
      if (step % 60 === 0)
        views.push({ views: [pair.stored.view(fail), pair.plain.view()], shown: contents(pair.plain) });
      if (random.oneIn(100)) for (const view of views.splice(0, 1)[0]?.views ?? []) view.close();
    }
    await replaceValues(pair.stored, folder, { onFatal, ...small }, async (next) => {
      next.append(7, 1, true, utf8('a'));
      next.setRecord('meta', utf8('b'), utf8('c'));
      await committed(next);
    });
    for (const { views: both, shown } of views) for (const view of both) deepEqual(viewed(view), shown, `seed ${seed}`);
    const replaced = ['7/1 true 61', 'meta 62 63'];
    deepEqual(contents(pair.stored), replaced);
    for (const { views: both } of views) for (const view of both) view.close();
    deepEqual(contents(pair.stored), replaced);
    pair.stored.append(8, 0, false, utf8('d'));
    await committed(pair.stored);
    await pair.stored.close();
    recoverReplacement(folder);
    const again = openSmall(folder);
    deepEqual(contents(again), ['7/1 true 61', '8/0 false 64', 'meta 62 63']);
    await again.close();
    deepEqual(readdirSync(dirname(folder)), ['values']);
  }
});

test('files held only by views count towards the size, and go with the last view that shows them', async (t) => {
  const removed = trackRemovals(t);
  const world = { freeBytes: 1e9, nowMs: 0 };
  const options = {
    onFatal,
    ...small,
    io: testIo(
      () => world.freeBytes,
      () => world.nowMs,
    ),
  };
  const folder = newFolder();
  const store = openStoredValues(folder, options);
  const filesBytes = () =>
    readdirSync(folder)
      .filter((name) => name.endsWith('.values'))
      .reduce((bytes, name) => bytes + statSync(join(folder, name)).size, 0);
  let main = 1;
  /** Writes a hundred kilobytes and drops everything written before. */
  const overwrite = async () => {
    const before = main;
    for (let i = 0; i < 100; i++) store.append(++main, 0, false, new Random(main).bytes(1000));
    for (let old = 2; old <= before; old++) store.drop(old, 0, false);
    await committed(store);
    await defragmented(store);
    await removed();
  };
  const lost: string[] = [];
  const viewOf = (name: string) => store.view(() => lost.push(name));
  await overwrite();
  const plainBytes = store.sizeBytes();
  const first = viewOf('first');
  await overwrite();
  const second = viewOf('second');
  await overwrite();
  ok(store.sizeBytes() >= 3 * 100_000 && store.sizeBytes() >= filesBytes());
  ok(store.sizeInUseBytes() < plainBytes * 1.2);
  first.close();
  await removed();
  ok(store.sizeBytes() < 2.5 * plainBytes && filesBytes() < 2.5 * plainBytes, 'the second view holds its own alone');

  // A view that is read slowly is kept while the disk has space.
  world.nowMs += 599_000;
  second.scan(0, 0, 1e9, () => false);
  world.nowMs += 599_000;
  const unread = viewOf('unread');
  await overwrite();
  deepEqual(lost, []);
  world.nowMs += 1_000;
  await overwrite();
  deepEqual(lost, ['second']);
  world.freeBytes = store.sizeBytes() / 4;
  await overwrite();
  deepEqual(lost, ['second', 'unread']);
  ok(store.sizeBytes() < plainBytes * 1.2 && filesBytes() < plainBytes * 1.2);
  unread.close();

  // A write that needs space closes views, but only if that frees enough.
  world.freeBytes = 1e9;
  viewOf('third');
  await overwrite();
  equal(store.shrinkBelow(plainBytes / 2), false);
  equal(lost.length, 2);
  equal(store.shrinkBelow(plainBytes * 1.5), true);
  deepEqual(lost, ['second', 'unread', 'third']);
  await store.close();
});
