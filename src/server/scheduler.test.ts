// Proves: a periodic task runs when it is due and has what it needs, and no task runs after a halt or during a restore.

import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type MemberId, noMember } from '../base/ids.js';
import { ThreadTime } from '../base/tasks/thread-time.js';
import { ErrorBoundary } from '../member/ports/error-boundary.js';
import { Mode } from '../member/ports/mode.js';
import type { RestoreListener } from '../member/snapshot/restorer.js';
import { type PeriodicTask, Scheduler } from './scheduler.js';

function stage(tasks: Record<string, Omit<PeriodicTask, 'run'>>) {
  let nowMs = 0;
  const followers: RestoreListener[] = [];
  const member = { leader: noMember, isLeader: false, nowMs: () => nowMs };
  const restorer = { addListener: (follower: RestoreListener) => followers.push(follower) };
  const mode = new Mode();
  const boundary = new ErrorBoundary(mode, undefined);
  const scheduler = new Scheduler({ member, mode, boundary, restorer, thread: new ThreadTime() });
  const { longTasks } = scheduler;
  scheduler.shares.add({
    name: 'background',
    hasWork: () => longTasks.isOwnTaskDue,
    step: () => longTasks.stepOwnTask(),
  });
  const ran: string[] = [];
  for (const [name, task] of Object.entries(tasks)) scheduler.add({ ...task, run: () => ran.push(name) });
  const tick = () => {
    nowMs += 100;
    scheduler.tick();
    return ran.splice(0).join(' ');
  };
  return { member, mode, boundary, scheduler, followers, tick };
}

function* later(act: () => void) {
  yield;
  act();
}

test('tasks run in their order, each at its own interval', () => {
  const { tick } = stage({ slow: { everyMs: 200 }, each: {}, never: { everyMs: 0 }, neither: { everyMs: -1 } });
  deepEqual([tick(), tick(), tick(), tick()], ['each', 'slow each', 'each', 'slow each']);
});

test('a task is held while it lacks what it needs', () => {
  const { member, tick } = stage({ a: { needs: 'leader' }, b: { needs: 'leadership' } });
  equal(tick(), '');
  member.leader = 1n as MemberId;
  equal(tick(), 'a');
  member.isLeader = true;
  equal(tick(), 'a b');
});

test('only a task that asks for it runs while a snapshot replaces the state', () => {
  const { mode, tick } = stage({ plain: {}, clock: { duringInstall: true } });
  mode.enter('restoring');
  equal(tick(), 'clock');
  mode.enter('running');
  equal(tick(), 'plain clock');
});

test('a task that halts the member is the last one to run', () => {
  const { scheduler, boundary, tick } = stage({ first: {} });
  let steps = 0;
  scheduler.add({ run: () => boundary.halt() });
  scheduler.add({ run: () => steps++ });
  scheduler.longTasks.start(later(() => steps++));
  deepEqual([tick(), tick(), scheduler.work(), steps], ['first', '', Number.POSITIVE_INFINITY, 0]);
});

test('long tasks wait for the end of a restore', () => {
  const { scheduler, followers } = stage({});
  let steps = 0;
  scheduler.longTasks.start(later(() => steps++));
  followers[0]?.restoreStarted?.();
  scheduler.work();
  equal(steps, 0);
  followers[0]?.restoreEnded();
  scheduler.work();
  equal(steps, 1);
});
