// Proves: periodic compaction counts running time across restarts, and never compacts history within the retention.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { silentLogger } from '../../base/logger.js';
import { CompactionRequestSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import type { AutoCompaction } from '../../mvcc/auto-compaction.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { type AutoCompactionDeps, AutoCompactionTask } from './auto-compaction.js';

const stepMs = 10_000;
const hourMs = 3_600_000;

/** A member whose revision is the number of steps that it has run, unless it is idle. */
function stage(retentionMs: number) {
  const store = { values: new MemoryValues(), revision: 1, compactedRevision: -1 };
  const seen = { targets: [] as number[], saves: 0 };
  const assembled: AutoCompactionDeps = {
    store,
    log: silentLogger,
    committer: { recordChanged: () => void seen.saves++ },
    member: {
      isLeader: true,
      propose(_field, bytes, _start, _end, waiter) {
        store.compactedRevision = Number(fromBinary(CompactionRequestSchema, bytes).revision);
        seen.targets.push(store.compactedRevision);
        waiter.failed('compacted');
      },
    },
  };
  const run = (ms: number, { clockMs = 0, isIdle = false, stepped = () => {} } = {}) => {
    const task = new AutoCompactionTask({ autoCompaction: { mode: 'periodic', retentionMs } }, assembled);
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      if (!isIdle) store.revision++;
      task.tick(clockMs + passedMs);
      stepped();
    }
  };
  return { store, seen, run, assembled };
}

test('a member that restarts more often than its retention compacts, but never early', () => {
  forSeeds(10, (random) => {
    const retentionMs = random.pick([hourMs, 5 * hourMs, 48 * hourMs]);
    const { store, run } = stage(retentionMs);
    const retainedMs = () => (store.revision - store.compactedRevision) * stepMs;
    const stepped = () => ok(store.compactedRevision < 0 || retainedMs() >= retentionMs);
    while (store.revision * stepMs < 3 * retentionMs)
      run(300_000 + random.below(retentionMs / 4), { clockMs: random.below(1e9), stepped });
    ok(retainedMs() < 1.25 * retentionMs + hourMs, `${retainedMs()} ms of history are kept`);
  });
});

test('whenever the retention changes, a compaction keeps what the one in force keeps, and compactions go on', () => {
  const periodic = (retentionMs: number): AutoCompaction => ({ mode: 'periodic', retentionMs });
  forSeeds(20, (random) => {
    const { store, seen, assembled } = stage(hourMs);
    const settings: { autoCompaction: AutoCompaction | undefined } = { autoCompaction: undefined };
    let task = new AutoCompactionTask(settings, assembled);
    const retainedMs = () => (store.revision - store.compactedRevision) * stepMs;
    const run = (retentionMs: number, steps: number) => {
      settings.autoCompaction = retentionMs === Infinity ? undefined : periodic(retentionMs);
      for (let step = 0; step < steps; step++) {
        const compactions = seen.targets.length;
        task.tick(++store.revision * stepMs);
        if (seen.targets.length > compactions) ok(retainedMs() >= retentionMs, `${retainedMs()} of ${retentionMs} ms`);
      }
    };
    for (let round = 0; round < 30; round++) {
      run(random.pick([Infinity, 60_000, 600_000, hourMs, 5 * hourMs]), 1 + random.below(random.pick([3, 700])));
      if (random.below(8) === 0) task = new AutoCompactionTask(settings, assembled);
    }
    run(5 * hourMs, 200);
    run(600_000, 2);
    ok(retainedMs() < 2 * 600_000, `a shorter retention acts at once, but ${retainedMs()} ms are kept`);
  });
});

test('an idle member stops saving once its history is compacted', () => {
  const { store, seen, run } = stage(hourMs);
  store.revision = 7;
  for (let i = 0; i < 3; i++) run(hourMs / 2, { isIdle: true });
  deepEqual(seen.targets, [7]);
  seen.saves = 0;
  run(hourMs / 2, { isIdle: true });
  equal(seen.saves, 0);
});
