// Proves: tasks run when due, in rotation, rest as long as they ask, wake early, and may cancel or wake themselves
// during a step.

import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { runTasks } from '../fixtures/run-tasks.js';
import { type Slices, type Task, TaskQueue, untilWoken } from './task-queue.js';

/** Starts a task that is due at once, and whose every slice is `step`, which returns its rest. */
function repeat(taskQueue: TaskQueue, step: (nowMs: number) => number): Task {
  function* slices(): Slices {
    for (let restMs = 0; ;) restMs = step(yield restMs);
  }
  return taskQueue.start(slices());
}

test('a task rests as long as it asked', () => {
  const taskQueue = new TaskQueue();
  const ran: number[] = [];
  repeat(taskQueue, (now) => ran.push(now) && 10);
  equal(runTasks(taskQueue, 100), 10);
  equal(runTasks(taskQueue, 105), 5);
  equal(runTasks(taskQueue, 110), 10);
  deepEqual(ran, [100, 110]);
});

test('a task that asks for Infinity runs again only when woken', () => {
  const taskQueue = new TaskQueue();
  let runs = 0;
  let wakeUps = 0;
  taskQueue.onWake(() => wakeUps++);
  const task = repeat(taskQueue, () => {
    runs++;
    return untilWoken;
  });
  equal(runTasks(taskQueue, 0), Number.POSITIVE_INFINITY);
  equal(runTasks(taskQueue, 1000), Number.POSITIVE_INFINITY);
  equal(runs, 1);
  task.wake();
  runTasks(taskQueue, 1001);
  equal(runs, 2);
  equal(wakeUps, 2);
});

test('many tasks alternate, one slice at a time', () => {
  const taskQueue = new TaskQueue();
  const ran = Array.from({ length: 10 }, () => 0);
  for (const at of ran.keys())
    repeat(taskQueue, () => {
      ran[at] = (ran[at] as number) + 1;
      return 0;
    });
  for (let turn = 1; turn <= 200; turn++) {
    const before = ran.reduce((sum, runs) => sum + runs, 0);
    equal(runTasks(taskQueue, turn), 0);
    equal(ran.reduce((sum, runs) => sum + runs, 0) - before, 1);
  }
  deepEqual(
    ran,
    Array.from(ran, () => 20),
  );
});

test('a step may wake or cancel its own task', () => {
  const taskQueue = new TaskQueue();
  let runs = 0;
  const waker: Task = repeat(taskQueue, () => {
    if (++runs < 3) waker.wake();
    return untilWoken;
  });
  while (runTasks(taskQueue, 5) === 0);
  equal(runs, 3);
  const canceler: Task = repeat(taskQueue, () => {
    canceler.cancel();
    return 0;
  });
  equal(runTasks(taskQueue, 6), Number.POSITIVE_INFINITY);
});

test('a task that rests for some time is not idle', () => {
  const queue = new TaskQueue();
  let turns = 0;
  queue.onWake(() => turns++);
  const task = repeat(queue, () => 50);
  runTasks(queue, 0);
  task.wakeIfIdle();
  deepEqual([turns, runTasks(queue, 10)], [1, 40]);
});

test('a generator begins at once, rests as long as it yields, and is told the time', () => {
  const taskQueue = new TaskQueue(() => 100);
  const seen: number[] = [];
  function* slices(): Slices {
    seen.push(0);
    seen.push(yield 10);
    seen.push(yield);
    seen.push(yield untilWoken);
  }
  const task = taskQueue.start(slices());
  deepEqual(seen, [0]);
  deepEqual(
    [105, 110, 111, 500].map((nowMs) => runTasks(taskQueue, nowMs)),
    [5, 0, untilWoken, untilWoken],
  );
  task.wake();
  runTasks(taskQueue, 600);
  deepEqual(seen, [0, 110, 111, 600]);
  task.wake();
  equal(taskQueue.hasActiveTasks, false);
});

for (const from of ['outside', 'its own slice']) {
  test(`a task that is canceled from ${from} cleans up once and runs no further slice`, () => {
    const taskQueue = new TaskQueue();
    const seen: string[] = [];
    function* slices(): Slices {
      try {
        yield;
        task.cancel();
        yield;
        seen.push('continued');
      } finally {
        seen.push('cleaned up');
      }
    }
    const task: Task = taskQueue.start(slices());
    if (from === 'outside') task.cancel();
    else runTasks(taskQueue, 0);
    deepEqual(seen, ['cleaned up']);
    task.wake();
    equal(taskQueue.hasActiveTasks, false);
  });
}
