// Proves: retention deletes exactly what no restore within its period needs, and nothing of other clusters.
import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { chainFiles, MemoryStore, putChain } from '../fixtures/memory-store.js';
import { Repository } from '../repository.js';
import { retentionBase } from '../uploader/retention-plan.js';
import { Retention } from './retention.js';

const prune = (repository: Repository, chain: string, keepFromMs: number) =>
  new Retention(repository).prune(chain, { keepFromMs, nowMs: 1e9, snapshotIntervalMs: Infinity, coverage: [] });

const contentOf = async (repository: Repository) =>
  (await chainFiles(repository)).map(({ snapshots, changes }) =>
    [...snapshots.map(({ index }) => `S${index}`), ...changes.map(({ first, index }) => `${first}-${index}`)].join(' '),
  );

test('all before the newest snapshot that is older than the period goes', async () => {
  const store = new MemoryStore();
  const repository = new Repository(store, undefined);
  const stranger = 'S1 2-3';
  await putChain(repository, stranger);
  const first = await putChain(repository, 'S10 S22 11-20 21-25 26-30');
  const chain = await putChain(repository, 'S40 S50 41-45 46-50', { follows: first });
  const onForeign = [`${first}/changes/0-notes`, `${first}/snapshots/0000000000000001.db`, `${first}/notes`];
  for (const path of onForeign) store.files.set(path, Buffer.of(1));
  const after = (seconds: number) => prune(repository, chain, seconds * 1000).then(() => contentOf(repository));
  deepEqual(await after(21), [stranger, 'S10 S22 11-20 21-25 26-30', 'S40 S50 41-45 46-50']);
  deepEqual(await after(39), [stranger, 'S22 21-25 26-30', 'S40 S50 41-45 46-50']);
  deepEqual(await after(40), [stranger, 'S40 S50 41-45 46-50']);
  deepEqual(await after(9999), [stranger, 'S50 46-50']);
  ok(onForeign.every((path) => store.files.has(path)));
});

test('an old chain stays until the one that follows it has a snapshot', async () => {
  const repository = new Repository(new MemoryStore(), undefined);
  const follows = await putChain(repository, 'S10 11-20');
  await prune(repository, await putChain(repository, '31-40', { follows }), Number.POSITIVE_INFINITY);
  deepEqual(await contentOf(repository), ['S10 11-20', '31-40']);
});

test('a truncated snapshot does not replace a good one', async () => {
  const store = new MemoryStore();
  const repository = new Repository(store, undefined);
  const chain = await putChain(repository, 'S10 11-20 S20 21-30');
  store.files.set((await repository.snapshots(chain))[1]?.path ?? '', Buffer.of(1));
  await rejects(prune(repository, chain, 99_000), /checksum mismatch/);
  deepEqual(await contentOf(repository), ['S10 S20 11-20 21-30']);
});

test('a file that cannot be deleted keeps no other, and goes once it can', async (t) => {
  const store = new MemoryStore();
  const repository = new Repository(store, undefined);
  const follows = await putChain(repository, 'S1 2-3 4-5');
  const chain = await putChain(repository, 'S10 11-20 21-25 S28 26-30', { follows });
  const locked = t.mock.method(store, 'remove', async (path: string) => {
    if (/-0+(2|11)-r/.test(path)) throw new Error('locked');
    store.files.delete(path);
  });
  await rejects(prune(repository, chain, 99_000), /locked/);
  deepEqual(await contentOf(repository), ['2-3', 'S28 11-20 26-30']);
  locked.mock.restore();
  await prune(repository, chain, 99_000);
  deepEqual(await contentOf(repository), ['S28 26-30']);
});

test('a snapshot that a wrong clock has dated neither hastens nor stops retention', () => {
  const baseOf = (...times: number[]) =>
    retentionBase(
      times.map((timeMs, index) => ({ index, revision: index, timeMs, path: '', sizeBytes: 0 })),
      { keepFromMs: 50, nowMs: 100, snapshotIntervalMs: 100, coverage: [] },
    )?.index;
  equal(baseOf(10, 60, 1, 70), 0);
  equal(baseOf(10, 1e9, 20, 70), 2);
});

test('a start with a clock that is far ahead ages the backup by one snapshot interval, but covered time counts fully', () => {
  const snapshots = [0, 10, 20, 30, 40, 50].map((timeMs) => ({
    index: timeMs,
    revision: 1,
    timeMs,
    path: '',
    sizeBytes: 0,
  }));
  const period = { keepFromMs: 950, nowMs: 1000, snapshotIntervalMs: 10, coverage: [] };
  equal(retentionBase(snapshots, period)?.timeMs, 10);
  const idle = {
    from: { index: 50, revision: 1, timeMs: 50 },
    to: { index: 50, revision: 1, timeMs: 1000 },
    shortGaps: 0,
  };
  equal(retentionBase(snapshots, { ...period, coverage: [idle] })?.timeMs, 50);
});

test('a read-only chain does not stop retention, and an archived snapshot replaces none', async (t) => {
  const store = new MemoryStore();
  const repository = new Repository(store, undefined);
  const follows = await putChain(
    repository,
    `S1 ${Array.from({ length: 60 }, (_, i) => `${i + 2}-${i + 2}`).join(' ')}`,
  );
  const chain = await putChain(repository, 'S70 71-75 S78 76-80', { follows });
  store.unreadable.add((await repository.snapshots(chain))[1]?.path ?? '');
  equal(await prune(repository, chain, 99_000), 0);
  store.unreadable.clear();
  t.mock.method(store, 'remove', async (path: string) =>
    ok(!path.startsWith(follows) && store.files.delete(path), 'read-only'),
  );
  await rejects(prune(repository, chain, 99_000), /read-only/);
  equal((await contentOf(repository))[1], 'S78 76-80');
});
