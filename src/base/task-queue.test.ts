// Proves: chores run when due, a few per turn, rest as long as they ask, wake early, and may remove or wake themselves
// during a step.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type Chore, Chores } from './task-queue.js';

test('a chore rests as long as it asked', () => {
  const chores = new Chores();
  const ran: number[] = [];
  chores.wake({ step: (now) => ran.push(now) && 10 });
  equal(chores.run(100), 10);
  equal(chores.run(105), 5);
  equal(chores.run(110), 10);
  deepEqual(ran, [100, 110]);
});

test('a chore that asks for Infinity runs again only when woken', () => {
  const chores = new Chores();
  let runs = 0;
  let told = 0;
  chores.onWake(() => told++);
  const chore = {
    step: () => {
      runs++;
      return Number.POSITIVE_INFINITY;
    },
  };
  chores.wake(chore);
  equal(chores.run(0), Number.POSITIVE_INFINITY);
  equal(chores.run(1000), Number.POSITIVE_INFINITY);
  equal(runs, 1);
  chores.wake(chore);
  chores.run(1001);
  equal(runs, 2);
  equal(told, 2);
});

test('many chores alternate, and one turn runs only some of them', () => {
  const chores = new Chores();
  const ran = Array.from({ length: 10 }, () => 0);
  for (const at of ran.keys())
    chores.wake({
      step: () => {
        ran[at] = (ran[at] as number) + 1;
        return 0;
      },
    });
  for (let turn = 1; turn <= 50; turn++) {
    const before = ran.reduce((sum, runs) => sum + runs, 0);
    equal(chores.run(turn), 0);
    equal(ran.reduce((sum, runs) => sum + runs, 0) - before, 4);
  }
  deepEqual(
    ran,
    Array.from(ran, () => 20),
  );
});

test('a step may wake or remove its own chore', () => {
  const chores = new Chores();
  let runs = 0;
  const waker: Chore = {
    step: () => {
      if (++runs < 3) chores.wake(waker);
      return Number.POSITIVE_INFINITY;
    },
  };
  chores.wake(waker);
  equal(chores.run(5), Number.POSITIVE_INFINITY);
  const remover: Chore = {
    step: () => {
      chores.remove(remover);
      return 0;
    },
  };
  chores.wake(remover);
  equal(chores.run(6), Number.POSITIVE_INFINITY);
});
