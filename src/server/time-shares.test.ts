// Proves the scheduler's contract on virtual time: shares follow weights whatever the slices cost, nobody saves up, the
// sockets wait for 50 ms at most, and neither a paused process nor a clock that stands still does harm.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../base/fixtures/seeds.js';
import { RecentShares, ThreadTime, type WorkClass, zeroByClass } from '../base/tasks/thread-time.js';
import { TimeShares } from './time-shares.js';

function stage() {
  const clock = { nowMs: 0, isPaused: false };
  const totalMs = zeroByClass();
  const thread = new ThreadTime(() => clock.nowMs, totalMs);
  const shares = new TimeShares(thread, () => clock.isPaused);
  const add = (name: WorkClass, sliceMs: number, weight = 1) => {
    const work = { sliceMs, left: Number.POSITIVE_INFINITY, slices: 0 };
    const step = () => {
      clock.nowMs += work.sliceMs;
      work.left--;
      work.slices++;
    };
    shares.add({ name, hasWork: () => work.left > 0, step, weight: () => weight });
    return work;
  };
  /** Returns how long the sockets had to wait. */
  const turn = (inlineMs: number, outputMs = 0) => {
    clock.nowMs += inlineMs;
    const startedMs = clock.nowMs;
    const endSlice = () => {
      clock.nowMs += outputMs;
      shares.endTurn();
    };
    if (shares.endTurn()) shares.run(endSlice);
    return clock.nowMs - startedMs;
  };
  return { clock, totalMs, thread, add, turn };
}

const near = (actual: number, expected: number) =>
  ok(Math.abs(actual / expected - 1) < 0.1, `found ${actual}, wanted about ${expected}`);

test('queued classes get the thread in proportion to their weights, and the sockets wait for 50 ms and a slice', () => {
  forSeeds(50, (random) => {
    const { clock, totalMs, add, turn } = stage();
    const draw = () => random.pick([0.05, 0.5, 2, 10]);
    const works = [add('apply', draw()), add('watch', draw(), 8), add('long', draw())];
    const [inlineMs, outputMs] = [random.pick([0, 0.1, 3, 40, 400]), random.pick([0, 1])];
    const sliceMsMax = outputMs + Math.max(...works.map(({ sliceMs }) => sliceMs));
    while (clock.nowMs - totalMs.inline < 10_000) ok(turn(inlineMs, outputMs) <= 50 + sliceMsMax);
    ok(works.every(({ slices }) => slices > 0));
    // With longer turns, no class gets its full share, and the credit of each stays at its limit.
    if (inlineMs > 3) return;
    near(totalMs.apply, totalMs.long);
    near(totalMs.watch, 8 * totalMs.long);
  });
});

test('a queued class gets as much time as inline work, and all that is left', () => {
  for (const inlineMs of [5, 30]) {
    const { totalMs, add, turn } = stage();
    add('long', 0.3);
    for (let turns = 0; turns < 200; turns++) turn(inlineMs);
    near(totalMs.long, totalMs.inline);
  }
  const { add, turn } = stage();
  add('long', 2);
  deepEqual([turn(0.01), turn(0.01), turn(0.01)].map(Math.round), [2, 2, 2]);
});

test('a weight also counts against inline work', () => {
  const { totalMs, add, turn } = stage();
  add('background', 1, 8);
  for (let turns = 0; turns < 200; turns++) turn(5);
  near(totalMs.background, 8 * totalMs.inline);
});

test('a class that was idle runs at once beside lagging work, also after long turns', () => {
  const { add, turn } = stage();
  const apply = add('apply', 0.05);
  add('watch', 2, 8);
  apply.left = 0;
  for (let turns = 0; turns < 20; turns++) turn(100);
  apply.left = 1;
  turn(100);
  equal(apply.slices, 1);
});

test('a class that was idle runs at once beside work that the deadline keeps behind', () => {
  for (const inlineMs of [7, 10, 20]) {
    const { add, turn } = stage();
    const apply = add('apply', 0.05);
    add('watch', 2, 8);
    apply.left = 0;
    for (let turns = 0; turns < 100; turns++) turn(inlineMs);
    apply.left = 1;
    turn(inlineMs);
    equal(apply.slices, 1);
  }
});

test('a class saves up nothing while it is idle', () => {
  const { add, turn } = stage();
  const work = add('background', 1);
  work.left = 0;
  for (let turns = 0; turns < 100; turns++) turn(10);
  work.left = 1000;
  ok(turn(3) <= 4);
});

test('a class with little to do runs at once beside a busy one', () => {
  const { add, turn } = stage();
  add('watch', 2, 8);
  const apply = add('apply', 0.05);
  for (let turns = 1; turns <= 100; turns++) {
    apply.left = 1;
    turn(0.05);
    equal(apply.slices, turns);
  }
});

test('a pause of the process is forgotten after 50 ms, wherever it falls', () => {
  const { add, turn } = stage();
  const [apply, long] = [add('apply', 1), add('long', 1)];
  apply.sliceMs = 60_000;
  turn(1);
  apply.sliceMs = 1;
  for (let turns = 0; turns < 60; turns++) turn(1);
  ok(apply.slices > 1, 'the class that was paused runs again');
  turn(60_000);
  const before = long.slices;
  for (let turns = 0; turns < 100; turns++) turn(1);
  ok(long.slices - before <= 150, `the others got ${long.slices - before} slices for it`);
});

test('the classes take turns while the clock stands still', () => {
  const { add, turn } = stage();
  const works = [add('apply', 0), add('long', 0), add('watch', 0, 8)];
  for (let turns = 0; turns < 100; turns++) turn(0);
  for (const [at, expected] of [100, 100, 800].entries()) near(works[at]?.slices ?? 0, expected);
});

test('nothing runs while the member is paused', () => {
  const { clock, add, turn } = stage();
  const work = add('apply', 1);
  clock.isPaused = true;
  turn(10);
  equal(work.slices, 0);
});

test('nested work counts for its own class, and the classes add up to the whole', () => {
  const { clock, totalMs, thread, turn } = stage();
  const outer = thread.enter('apply');
  clock.nowMs += 3;
  const inner = thread.enter('watch');
  clock.nowMs += 2;
  thread.enter(inner);
  thread.enter(outer);
  turn(1);
  deepEqual(totalMs, { ...zeroByClass(), inline: 1, apply: 3, watch: 2 });
});

test('recent shares cover five seconds, also just after a start', () => {
  const counters = { threadMs: zeroByClass(), threadShares: zeroByClass() };
  const recent = new RecentShares(counters);
  const shares = Array.from({ length: 13 }, (_, second) => {
    if (second < 7) counters.threadMs.watch += 1000;
    recent.update(1000 * second);
    return counters.threadShares.watch;
  });
  deepEqual(shares, [0, 0.2, 0.4, 0.6, 0.8, 1, 1, 0.8, 0.6, 0.4, 0.2, 0, 0]);
});
