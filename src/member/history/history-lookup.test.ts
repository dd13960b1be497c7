// Proves: a lookup reads a few records in each slice, and stops when its caller leaves or a snapshot replaces the data.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { TaskQueue } from '../../base/tasks/task-queue.js';
import type { WriteInfo } from '../../gen/api.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { HistoryLookup, type HistoryLookupDeps } from './history-lookup.js';
import { WriteHistory } from './write-history.js';

const userOf = (revision: number) => (revision % 2 === 0 ? 'ada' : 'bob');
const spread = Array.from({ length: 200 }, (_, i) => 2 + 499 * i);

function depsOf(history: WriteHistory, taskQueue: TaskQueue): HistoryLookupDeps {
  const deps: Partial<HistoryLookupDeps> = {
    history,
    taskQueue,
    timeRecorder: { settle: (done) => done(), checkOrder: () => true },
    store: { compactedRevision: 0 },
    mode: { current: 'running' },
    boundary: { run: (action) => action() },
  };
  return deps as HistoryLookupDeps;
}

function start() {
  const values = new MemoryValues();
  const history = new WriteHistory(values, 1);
  for (let revision = 2; revision < 100_000; revision++) history.wrote(revision, userOf(revision));
  const scene = { taskQueue: new TaskQueue(), caller: { ended: false }, reads: 0, writes: [] as readonly WriteInfo[] };
  const scanRecords = values.scanRecords.bind(values);
  values.scanRecords = (...args) => {
    scene.reads++;
    scanRecords(...args);
  };
  new HistoryLookup(depsOf(history, scene.taskQueue)).localWrites(spread, scene.caller, (writes) => {
    scene.writes = writes;
  });
  return scene;
}

test('a lookup of spread revisions takes many slices', () => {
  const scene = start();
  equal(scene.reads, 0);
  while (scene.writes.length === 0) {
    scene.reads = 0;
    scene.taskQueue.stepOwnTask();
    ok(scene.reads <= 16, `${scene.reads} records in one slice`);
  }
  deepEqual(
    scene.writes.map(({ user }) => user),
    spread.map(userOf),
  );
});

test('a lookup reads nothing for a caller that has left', () => {
  const scene = start();
  scene.caller.ended = true;
  scene.taskQueue.stepOwnTask();
  deepEqual([scene.reads, scene.taskQueue.hasActiveTasks], [0, false]);
});

test("a peer's lookup is a client's task, and ends when the peer has given up", () => {
  const [history, taskQueue] = [new WriteHistory(new MemoryValues(), 1), new TaskQueue()];
  history.wrote(2, 'ada');
  let nowMs = 0;
  const lookup = new HistoryLookup({ ...depsOf(history, taskQueue), member: { nowMs: () => nowMs } });
  const users: string[] = [];
  for (const startMs of [0, 1000]) {
    nowMs = startMs;
    lookup.localWrites([2], lookup.peerCaller(), (writes) => users.push(...writes.map(({ user }) => user)));
  }
  nowMs = 2000;
  equal(taskQueue.isOwnTaskDue, false);
  while (taskQueue.isClientTaskDue) taskQueue.stepClientTask();
  deepEqual(users, ['', 'ada']);
});

test('a lookup that a snapshot interrupts knows nothing', () => {
  const scene = start();
  scene.taskQueue.stepOwnTask();
  scene.taskQueue.pause();
  scene.taskQueue.resume();
  scene.taskQueue.stepOwnTask();
  deepEqual(
    scene.writes.map(({ user }) => user),
    spread.map(() => ''),
  );
});

test('the revision of this moment is found although writes arrive before each search', () => {
  const [history, taskQueue] = [new WriteHistory(new MemoryValues(), 1), new TaskQueue()];
  const write = () => history.wrote(history.revision + 1, '');
  let [dated, nowMs, found] = [1, 1000, 0];
  const settle = (done: () => void) => {
    history.times.append(dated + 1, history.revision, { notBeforeMs: 900, notAfterMs: nowMs });
    dated = history.revision;
    done();
    write();
  };
  write();
  const confirmingRead = { read: (done: (isConfirmed: boolean) => void) => done(true) };
  const deps = { ...depsOf(history, taskQueue), timeRecorder: { settle, checkOrder: () => true }, confirmingRead };
  new HistoryLookup(deps).localRevisionAt(nowMs, { ended: false }, ({ revision }) => {
    found = revision;
  });
  nowMs += 5;
  while (taskQueue.hasActiveTasks) taskQueue.stepOwnTask();
  equal(found, 2);
});
