// Proves: periodic timers fire together with the heartbeat, at their own rate, and two heartbeats do not.
import { deepEqual } from 'node:assert/strict';
import { performance } from 'node:perf_hooks';
import { type TestContext, test } from 'node:test';
import { alignedDelayMs, Ticker } from './wake-ups.js';

/** Fakes the timers and the clock, which starts at 0. */
function fakeTime(t: TestContext) {
  const originMs = Math.ceil(performance.now());
  const time = {
    nowMs: 0,
    runTo(untilMs: number) {
      while (time.nowMs < untilMs) {
        time.nowMs++;
        t.mock.timers.tick(1);
      }
    },
    /** Returns the times at which a new ticker fires. */
    ticks(intervalMs: number, options = {}) {
      const times: number[] = [];
      new Ticker(intervalMs, () => times.push(time.nowMs), options);
      return times;
    },
  };
  t.mock.timers.enable({ apis: ['setTimeout'] });
  t.mock.method(performance, 'now', () => originMs + time.nowMs);
  return time;
}

test('timers follow the heartbeat, unless their interval does not fit it', (t) => {
  const time = fakeTime(t);
  const heartbeat = time.ticks(100, { setsPace: true });
  time.runTo(30);
  const [early, odd] = [time.ticks(200), time.ticks(150)];
  time.runTo(70);
  const late = time.ticks(200);
  time.runTo(500);
  deepEqual(heartbeat, [100, 200, 300, 400, 500]);
  deepEqual({ early, late, odd }, { early: [200, 400], late: [300, 500], odd: [180, 330, 480] });
});

test('the heartbeats of two members in one process stay apart', (t) => {
  const time = fakeTime(t);
  const first = time.ticks(100, { setsPace: true });
  time.runTo(30);
  const second = time.ticks(100, { setsPace: true });
  time.runTo(250);
  deepEqual({ first, second }, { first: [100, 200], second: [130, 230] });
});

test('a timer that is set after a stall waits at least half a step', (t) => {
  const time = fakeTime(t);
  time.ticks(100, { setsPace: true });
  const delays = [1049, 1051, 1099].map((nowMs) => {
    time.nowMs = nowMs;
    return alignedDelayMs(100);
  });
  deepEqual(delays, [51, 149, 101]);
});
