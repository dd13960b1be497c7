// Proves: a heartbeat counts as late if it is sent more than two intervals after the last one to the same member. After
// a change of leader, the next one is never late.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { HeartbeatTimes } from './heartbeat-times.js';

test('late heartbeats', () => {
  const counters = { heartbeatSendFailures: 0 };
  const times = new HeartbeatTimes({ heartbeatMs: 100, log: silentLogger, counters });
  const counts: number[] = [];
  const send = (to: bigint, nowMs: number) => {
    times.sent(to as MemberId, nowMs);
    counts.push(counters.heartbeatSendFailures);
  };
  send(2n, 1000);
  send(3n, 1150);
  send(2n, 1200);
  send(2n, 1401);
  send(3n, 1401);
  times.reset();
  send(2n, 9000);
  deepEqual(counts, [0, 0, 0, 1, 2, 2]);
});
