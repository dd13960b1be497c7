// Proves: pings and watch events do not hold up a hedge, and a response that is arriving is not fetched twice.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Links } from './links.js';
import { RequestCall } from './request-call.js';
import { StallDetector } from './stall-detector.js';

/** A call that began at the time 0, at a member that the client has left. */
function waiting(method: string) {
  const link = { heardMs: 0, pingedMs: -1, isShunned: true, silent() {} };
  const detector = new StallDetector({ all: [link, link], isChosen: () => false } as unknown as Links);
  const terms = { traits: { path: `/etcdserverpb.${method}` } };
  const times = { madeMs: 0, begunMs: 0, waitingSinceMs: 0, notBeforeMs: 0 };
  const call = Object.assign(Object.create(RequestCall.prototype), {
    link,
    terms,
    isAwaited: true,
    attempts: 1,
    ...times,
  });
  detector.late([], 2000);
  const isHedged = (heardMs: number) => {
    link.heardMs = heardMs;
    return detector.late([call], 2100).includes(call);
  };
  return { call, isHedged };
}

test('a read is hedged only after silence, even if the member is then heard again', () => {
  deepEqual([1900, 0, 2050].map(waiting('KV/Range').isHedged), [false, true, true]);
});

test('a login is hedged without silence, unless it waits for its retry', () => {
  const { call, isHedged } = waiting('Auth/Authenticate');
  equal(isHedged(1900), true);
  call.notBeforeMs = 2200;
  equal(isHedged(1900), false);
});

test('the first attempt is canceled when the response of the hedge begins, but not when the hedge is refused', () => {
  for (const [answered, ended, wanted] of [
    [false, false, 0],
    [true, true, 0],
    [true, false, 1],
  ]) {
    const { call, isHedged } = waiting('KV/Range');
    let canceled = 0;
    Object.assign(call, { current: { answered, ended }, slow: [{ cancel: () => canceled++ }] });
    isHedged(1900);
    equal(canceled, wanted);
  }
});
