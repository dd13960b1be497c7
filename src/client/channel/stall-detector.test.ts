// Proves: watch events do not hold up the hedge of a login, and a response that is arriving is not fetched twice.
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

test('a read is hedged only after silence', () => {
  deepEqual([1900, 0].map(waiting('KV/Range').isHedged), [false, true]);
});

test('a login is hedged without silence, unless it waits for its retry', () => {
  const { call, isHedged } = waiting('Auth/Authenticate');
  equal(isHedged(1900), true);
  call.notBeforeMs = 2200;
  equal(isHedged(1900), false);
});
