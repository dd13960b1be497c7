// Proves: the precise clock follows steps of the wall clock in both directions, and keeps its fractions.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { preciseWallClock } from './wall-clock.js';

test('steps of the wall clock', () => {
  let [originMs, elapsedMs] = [1e9, 0];
  const now = preciseWallClock(
    { now: () => Math.floor(originMs + elapsedMs) },
    { timeOrigin: originMs, now: () => elapsedMs },
  );
  for (const stepMs of [0, 86_400_000, -5000]) {
    originMs += stepMs;
    elapsedMs = Math.ceil(elapsedMs);
    for (let i = 0; i < 7; i++, elapsedMs += 0.25) equal(now(), originMs + elapsedMs);
  }
});
