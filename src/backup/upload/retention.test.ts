// Proves: retention deletes exactly what no restore within its period needs, and nothing of other clusters.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { readChains } from '../chain.js';
import { MemoryStore, putChain } from '../fixtures/memory-store.js';
import { Repository } from '../repository.js';
import { prune } from './retention.js';

const contentOf = async (repository: Repository) =>
  (await readChains(repository)).map(({ snapshots, changes }) =>
    [...snapshots.map(({ index }) => `S${index}`), ...changes.map(({ first, index }) => `${first}-${index}`)].join(' '),
  );

test('all before the newest snapshot that is older than the period goes', async () => {
  const store = new MemoryStore();
  const repository = new Repository(store, undefined);
  const stranger = 'S1 2-3';
  await putChain(repository, stranger);
  const first = await putChain(repository, 'S10 S22 11-20 21-25 26-30');
  const chain = await putChain(repository, 'S40 S50 41-45 46-50', { follows: first });
  const foreign = [`${first}/changes/0-notes`, `${first}/snapshots/0000000000000001.db`, `${first}/notes`];
  for (const path of foreign) store.files.set(path, Buffer.of(1));
  const after = (seconds: number) => prune(repository, chain, seconds * 1000).then(() => contentOf(repository));
  deepEqual(await after(21), [stranger, 'S10 S22 11-20 21-25 26-30', 'S40 S50 41-45 46-50']);
  deepEqual(await after(39), [stranger, 'S22 21-25 26-30', 'S40 S50 41-45 46-50']);
  deepEqual(await after(40), [stranger, 'S40 S50 41-45 46-50']);
  deepEqual(await after(9999), [stranger, 'S50 46-50']);
  ok(foreign.every((path) => store.files.has(path)));
});

test('an old chain stays until the one that follows it has a snapshot', async () => {
  const repository = new Repository(new MemoryStore(), undefined);
  const follows = await putChain(repository, 'S10 11-20');
  await prune(repository, await putChain(repository, '31-40', { follows }), Number.POSITIVE_INFINITY);
  deepEqual(await contentOf(repository), ['S10 11-20', '31-40']);
});
