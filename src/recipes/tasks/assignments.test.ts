// Proves: no task is given to two workers, none waits while a worker has time, and no worker gets more than it takes.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { Assignments } from './assignments.js';

test('the idlest worker gets the oldest task, and tasks of lost workers come first', () => {
  const plan = new Assignments();
  for (const task of ['a', 'b', 'c', 'd']) plan.enqueue(task);
  equal(plan.next(), undefined);
  plan.setSlots('small', 1);
  plan.setSlots('large', 2);
  const given = [plan.next(), plan.next(), plan.next(), plan.next()];
  deepEqual(
    given.map((each) => each && `${each.task} ${each.worker}`),
    ['a small', 'b large', 'c large', undefined],
  );
  plan.setSlots('large', 0);
  plan.release('b', true);
  plan.release('c', true);
  plan.setSlots('other', 1);
  deepEqual(plan.next(), { task: 'b', worker: 'other' });
});

test('the plan agrees with plain lists, whatever happens', () => {
  forSeeds(200, (random) => {
    const plan = new Assignments();
    const slots = new Map<string, number>();
    const open = new Set<string>();
    const claims = new Map<string, string>();
    const held = (worker: string) => [...claims.values()].filter((holder) => holder === worker).length;
    for (let i = 0; i < 100; i++) {
      const task = `t${random.below(12)}`;
      const worker = `w${random.below(3)}`;
      switch (random.below(5)) {
        case 0:
          plan.enqueue(task);
          open.add(task);
          break;
        case 1:
          plan.remove(task);
          plan.release(task);
          open.delete(task);
          claims.delete(task);
          break;
        case 2:
          if (claims.delete(task)) plan.release(task, true);
          break;
        case 3:
          slots.set(worker, random.below(4));
          plan.setSlots(worker, slots.get(worker) ?? 0);
          break;
        default: {
          const free = [...slots].filter(([name, count]) => held(name) < count);
          const waiting = [...open].filter((each) => !claims.has(each));
          const given = plan.next();
          equal(given !== undefined, free.length > 0 && waiting.length > 0);
          if (given === undefined) break;
          ok(waiting.includes(given.task));
          ok(free.some(([name]) => name === given.worker));
          claims.set(given.task, given.worker);
        }
      }
    }
  });
});

test('a suspect starts alone, never beside another, and waits at most a minute for a task that hangs', () => {
  const plan = new Assignments();
  const next = (seconds: number) => plan.next(seconds * 1000)?.task;
  plan.setSlots('only', 4);
  for (const task of ['hangs', 'first', 'second', 'other']) plan.enqueue(task);
  equal(next(0), 'hangs');
  for (const task of ['first', 'second']) plan.suspect(task);
  deepEqual([59, 60, 119, 120, 999].map(next), [undefined, 'first', undefined, 'other', undefined]);
  plan.remove('first');
  plan.release('first');
  equal(next(999), 'second');
});
