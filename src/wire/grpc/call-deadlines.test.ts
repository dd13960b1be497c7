// Proves: each call is reported once its own deadline has passed and never before, whichever other calls start and end.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { CallDeadlines, type TimedCall } from './call-deadlines.js';
import { MessageStream } from './message-receiver.js';

test('exactly the calls that a search of all calls would find are late', () => {
  forSeeds(100, (random) => {
    const deadlines = new CallDeadlines();
    const calls: TimedCall[] = [];
    for (let nowMs = 0; nowMs < 500; nowMs += random.below(10)) {
      const call = Object.assign(new MessageStream(calls.length), { deadlineMs: Number.POSITIVE_INFINITY });
      calls.push(call);
      if (!random.oneIn(3)) deadlines.set(call, nowMs + 1 + random.below(100));
      if (random.oneIn(5)) random.pick(calls).ended = true;
      const expected = calls.filter((each) => !each.ended && each.deadlineMs <= nowMs);
      const late = deadlines.isDue(nowMs) ? deadlines.expired(calls, nowMs) : [];
      deepEqual(late, expected);
      for (const each of late) each.ended = true;
    }
  });
});
