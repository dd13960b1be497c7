// Proves: each request to save is handled once, whether or not the store lets anyone delete or replace a file.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStore } from './fixtures/memory-store.js';
import { requestSave, SaveRequests } from './save-request.js';

for (const canDelete of [true, false]) {
  test(`requests are answered once if the store ${canDelete ? 'allows' : 'refuses'} deletions`, async (t) => {
    const store = new MemoryStore();
    if (!canDelete) t.mock.method(store, 'remove', () => Promise.reject(new Error('denied')));
    const requests = new SaveRequests(store);
    equal(await requests.take('chain'), false);
    for (const count of [1, 3, 1]) {
      for (let i = 0; i < count; i++) {
        const before = store.files.size;
        ok(await requestSave(store, 'chain'));
        equal(store.files.size, before + 1);
      }
      deepEqual([await requests.take('chain'), await requests.take('chain')], [true, false]);
    }
    equal(store.files.size, canDelete ? 0 : 5);
    const listings = t.mock.method(store, 'list');
    for (let i = 0; i < 100; i++) equal(await requests.take('chain'), false);
    equal(listings.mock.callCount(), 0);
    store.files.clear();
    for (let i = 0; i < 150; i++) await requests.take('chain');
    await requestSave(store, 'chain');
    ok(await requests.take('chain'), 'a name that has become free again is answered');
  });
}

test('a request is answered at once after a restore has removed one that the member may not delete', async (t) => {
  const store = new MemoryStore();
  t.mock.method(store, 'remove', () => Promise.reject(new Error('denied')));
  const requests = new SaveRequests(store);
  for (let restores = 0; restores < 5; restores++) {
    await requestSave(store, 'chain');
    equal(await requests.take('chain'), true);
    store.files.clear();
    equal(await requests.take('chain'), false);
  }
});
