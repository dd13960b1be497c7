// Proves: readers share the lock, writers are alone, and nobody overtakes those who came earlier.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { startTestedClient } from '../host/fixtures/member.js';
import { untilThere } from './fixtures/until-there.js';
import { readWriteLock } from './index.js';

const { etcd } = await startTestedClient({ heartbeatMs: 20 });

test('readers come in together, and a writer waits for them but not for later ones', async () => {
  const catalogue = readWriteLock(etcd, 'catalogue');
  const readers = await Promise.all([catalogue.read(), catalogue.read()]);
  const order: string[] = [];
  const writer = catalogue.write().then((lock) => {
    order.push('writer');
    return lock;
  });
  await untilThere(etcd, 'catalogue/', 3);
  const timeout = catalogue.read().then((lock) => {
    order.push('reader');
    return lock;
  });
  await untilThere(etcd, 'catalogue/', 4);
  equal(order.length, 0);
  for (const reader of readers) await reader.release();
  await (await writer).release();
  await (await timeout).release();
  deepEqual(order, ['writer', 'reader']);
  equal(await etcd.count({ prefix: 'catalogue/' }), 0);
});

test('in hundreds of turns, a writer is always alone', async () => {
  const lease = await etcd.lease(60);
  const lock = readWriteLock(etcd, 'turns');
  const inside = { readers: 0, writers: 0 };
  let mostReaders = 0;
  const work = async (worker: number) => {
    for (let turn = 0; turn < 15; turn++) {
      const isWriter = (worker + turn) % 4 === 0;
      await using held = await (isWriter ? lock.write({ lease }) : lock.read({ lease }));
      if (isWriter) equal(++inside.writers + inside.readers, 1);
      else equal(inside.writers, 0);
      if (!isWriter) mostReaders = Math.max(mostReaders, ++inside.readers);
      await etcd.put('worked', `${turn}`);
      ok(held.isHeld);
      if (isWriter) inside.writers--;
      else inside.readers--;
    }
  };
  await Promise.all(Array.from({ length: 8 }, (_, worker) => work(worker)));
  ok(mostReaders > 1);
  await lease.revoke();
});
