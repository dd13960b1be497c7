// Proves: every kind of flood is stopped, each at its own price, and neither normal use nor waiting is penalised.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { FloodGuard, penalty } from './flood-guard.js';

/** How often a client may do something at one moment before it is disconnected. */
function allowed(doOnce: (conduct: FloodGuard) => boolean, conduct = new FloodGuard(0)): number {
  let times = 0;
  while (times < 1_000_000 && doOnce(conduct)) times++;
  return times;
}

test('a more expensive offence is allowed less often', () => {
  equal(
    allowed((conduct) => conduct.chargeCall(0, 0, penalty.canceledCall)),
    500,
  );
  equal(
    allowed((conduct) => conduct.chargeCall(0, 0, penalty.protocolViolation)),
    125,
  );
  equal(
    allowed((conduct) => conduct.charge(0, penalty.longHeaderList)),
    2,
  );
  equal(
    allowed((conduct) => conduct.chargeFrames(0, 1, 0)),
    10_000,
  );
});

test('canceling a call is free once its client has waited for it', () => {
  equal(
    allowed((conduct) => conduct.chargeCall(100, 100, penalty.canceledCall)),
    1_000_000,
  );
  ok(allowed((conduct) => conduct.chargeCall(99, 99, penalty.canceledCall)) < 1_000);
});

test('completed calls and data sent by the server pay for idle frames', () => {
  const busy = new FloodGuard(0);
  for (let i = 0; i < 100_000; i++) {
    busy.callStarted();
    busy.callEnded();
    ok(busy.chargeFrames(0, 9, 1), 'three for each of three steps');
  }
  equal(
    allowed((conduct) => conduct.chargeFrames(0, 10, 3)),
    9_991,
    'each after the first costs one more than is earned',
  );
  const other = new FloodGuard(0);
  for (let i = 0; i < 10_000; i++) other.callEnded();
  equal(
    allowed((conduct) => conduct.charge(0, 1), other),
    2_000,
  );
});
