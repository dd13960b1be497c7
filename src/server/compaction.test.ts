// Proves: compaction keeps up with writes of any rate in bounded turns, and a merged compaction completes every request
// and leaves no hash.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { noLease } from '../base/ids.js';
import { type Fields, silentLogger } from '../base/logger.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { ThreadTime } from '../base/tasks/thread-time.js';
import { finish as finishWork } from '../base/tasks/work.js';
import { PagedKeyIndex } from '../mvcc/index/paged-key-index.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { Store } from '../mvcc/store.js';
import { hashKv } from '../mvcc/store-hashes.js';
import { compactions } from './compaction.js';
import { TimeShares } from './time-shares.js';
import { backgroundQueue } from './work-queues.js';

function stage() {
  const finished: unknown[] = [];
  const info = (message: string, fields?: Fields) => {
    if (message === 'finished scheduled compaction') finished.push(fields?.['compact-revision']);
  };
  const leases = { has: () => true, attach() {}, detach() {} };
  const log = Object.assign(Object.create(silentLogger), { info });
  const store = new Store({ index: new PagedKeyIndex(), values: new MemoryValues(), leases, log });
  const put = (key: number, value: Uint8Array) => {
    const txn = store.begin();
    txn.put(utf8(`k${key}`), value, noLease);
    txn.end();
  };
  const finish = () => {
    while (!store.compactor.idle) store.compactor.step(0);
  };
  const hash = (revision: number) => {
    const result = finishWork(hashKv(store, revision));
    return typeof result === 'object' ? result : undefined;
  };
  return { store, finished, put, finish, hash };
}

for (const { keys, valueBytes, putsPerTurn } of [
  { keys: 1000, valueBytes: 16_000, putsPerTurn: 100 },
  { keys: 20_000, valueBytes: 10, putsPerTurn: 2000 },
]) {
  test(`the data in use stays bounded under ${putsPerTurn} puts of ${valueBytes} bytes a turn`, () => {
    const { store, put } = stage();
    // The clock stands still, so no pause between batches ever ends.
    const longTasks = new TaskQueue();
    const task = longTasks.start(compactions(store, store.counters, { nowMs: () => 0, wallMs: () => 0 }));
    const value = new Uint8Array(valueBytes);
    for (let key = 0; key < keys; key++) put(key, value);
    const liveBytes = store.values.sizeInUseBytes();
    // A put takes 4 µs and 1 µs for each KB, and a slice of compaction 1 ms.
    const putMs = 0.004 + valueBytes / 1e6;
    const thread = new ThreadTime(() => store.counters.puts * putMs + store.compactor.slices);
    const shares = new TimeShares(thread, () => false);
    shares.add(backgroundQueue(longTasks, store));
    for (let turn = 0, count = 0; turn < 80; turn++) {
      for (let i = 0; i < putsPerTurn; i++) put(count++ % keys, value);
      if (turn % 5 === 0) store.compactor.schedule(store.revision);
      const { slices } = store.compactor;
      task.wake();
      shares.run(() => {});
      ok(store.compactor.slices - slices <= 50);
      const share = store.values.sizeInUseBytes() / liveBytes;
      ok(share < 3, `turn ${turn}: ${share} times the live data`);
    }
  });
}

test('requests that wait are merged, and each is answered and logged', () => {
  const [merging, sequential] = [stage(), stage()];
  const completed: number[] = [];
  for (const { put } of [merging, sequential]) for (let i = 0; i < 20; i++) put(i % 3, utf8(`${i}`));
  for (const revision of [4, 8, 12, 16]) {
    merging.store.compactor.schedule(revision);
    merging.store.compactor.whenDone({ compacted: () => completed.push(revision) });
    sequential.store.compactor.schedule(revision);
    sequential.finish();
  }
  merging.finish();
  deepEqual(completed, [4, 8, 12, 16]);
  deepEqual(merging.finished, completed);
  equal(merging.store.compactor.slices, 2);
  equal(merging.store.values.sizeBytes(), sequential.store.values.sizeBytes());
  deepEqual(merging.store.hashes.all, sequential.store.hashes.all.slice(0, 1));

  // A member that has forgotten its hashes, as after a restart, computes the same one.
  sequential.store.hashes.clear();
  for (const revision of [16, 18, 0]) deepEqual(merging.hash(revision), sequential.hash(revision));
  for (const { store, finish } of [merging, sequential]) {
    store.compactor.schedule(19);
    finish();
  }
  deepEqual(merging.store.hashes.at(19), sequential.store.hashes.all[0]);
});
