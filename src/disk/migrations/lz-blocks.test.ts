// Proves: the compressed files of 0.9.0 are used where they lie, beside new ones. Their blocks are repaired with proof,
// and their rows survive a copy into today's format.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { readRevisions } from '../../repair/rebuild/revisions.js';
import { valuesFolderOf } from '../data-dir/layout.js';
import { similarValue } from '../fixtures/blocks.js';
import { readFrozen, unpackFiles } from '../fixtures/frozen-data.js';
import { contents, defragmented, newFolder, onFatal } from '../fixtures/value-stores.js';
import { StoppedValues } from '../scrub/stopped-values.js';
import { committed, openStoredValues } from '../values/stored-values.js';

function openFrozen() {
  const dir = newFolder();
  const stopped = readFrozen()
    .find(({ commit }) => commit === 'c777e27ea')
    ?.items.find(({ kind }) => kind === 'stopped');
  unpackFiles(stopped?.files ?? {}, dir);
  const folder = valuesFolderOf(dir);
  const store = openStoredValues(folder, { onFatal, fileBytes: 400_000 });
  const file = store.files?.all.find(({ dictionary }) => dictionary.codec.name === 'lz');
  ok(file);
  return { folder, store, file };
}

test('an old file stays as it is until its space is reclaimed', async () => {
  const { folder, store, file } = openFrozen();
  const [bytes, old] = [readFileSync(file.path), contents(store, 0, 0, 1e6)];
  for (let main = 1e6; main < 1e6 + 600; main++) store.append(main, 0, false, similarValue(`${main}`));
  deepEqual([contents(store, 0, 0, 1e6), readFileSync(file.path)], [old, bytes]);
  store.drop(file.index.mainOf(1), file.index.subOf(1), false);
  await committed(store);
  const all = contents(store);
  equal(await defragmented(store), undefined);
  await store.close();
  const again = openStoredValues(folder, { onFatal });
  ok(again.files?.all.every(({ dictionary }) => dictionary.codec.name === 'zstd'));
  deepEqual(contents(again), all);
  await again.close();
});

test('an old block is made again byte for byte, and proven by its checksum', async () => {
  const [{ folder, store, file }, peer] = [openFrozen(), openFrozen().store];
  await store.close();
  const intact = readFileSync(file.path);
  const blocks = Array.from({ length: file.index.count }, (_, number) => number).filter((number) => {
    const first = file.index.rowsBefore(number);
    return !Array.from({ length: file.rowsOf(number) }, (_, at) => file.isDropped(first + at)).includes(true);
  });
  ok(blocks.length > 1);
  const damaged = Buffer.from(intact);
  for (const number of blocks) damaged.fill(0xff, file.index.offsetOf(number) + 4, file.endOf(number));
  writeFileSync(file.path, damaged);
  const stopped = new StoppedValues(folder, join(folder, 'copies'));
  await stopped.examine({ cause: 'values', path: file.path, error: '' }, new Set());
  for (const block of stopped.damagedBlocks) {
    const candidate = block.candidateFrom(
      readRevisions({ values: peer, revision: 1e6, compactedRevision: 0 }, block.range),
    );
    ok(candidate?.isProven && block.rewrite(candidate.bytes));
  }
  deepEqual(readFileSync(file.path), intact);
  await peer.close();
});
