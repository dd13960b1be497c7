// Proves: a routine comparison costs one request, goes to each voter in turn, and prefers those that report their time.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { ClockCheck } from './clock-check.js';

const wallMs = 1_000_000;

/** Returns whom three comparisons ask, and their results. A peer without an offset runs etcd. */
function compareThrice(offsetsMs: readonly (number | undefined)[]): string[] {
  const offsetOf = (id: MemberId) => offsetsMs[Number(id) - 2];
  const log: string[] = [];
  const check = new ClockCheck({
    memberId: 1n as MemberId,
    members: { list: () => [0, ...offsetsMs].map((_, at) => ({ id: BigInt(at + 1) as MemberId, isLearner: false })) },
    peers: {
      activeSinceMs: () => 0,
      supports: (id) => offsetOf(id) !== undefined,
      request(id, _, done) {
        log.push(`ask ${id}`);
        done({ status: 200, body: utf8(JSON.stringify({ nowMs: wallMs + (offsetOf(id) ?? 0) })) });
      },
    },
    readClocks: () => ({ wallMs, monotonicMs: 0 }),
  });
  for (let i = 0; i < 3; i++) check.verifyWithOne((isTrusted) => log.push(String(isTrusted)));
  return log;
}

test('all voters are asked until the clock is trusted, and then one at a time', () => {
  deepEqual(compareThrice([60_000, 0]), ['ask 2', 'ask 3', 'true', 'ask 3', 'true', 'ask 2', 'true']);
});

test('an etcd member does not stand in for one that reports its time', () => {
  deepEqual(compareThrice([undefined, 60_000]), ['ask 3', 'false', 'ask 3', 'false', 'ask 3', 'false']);
});

test('two of five voters are no majority, even while only their clocks are known', () => {
  const results = compareThrice([0, 60_000, 60_000, 60_000]).filter((line) => !line.startsWith('ask'));
  deepEqual(results, ['false', 'false', 'false']);
});

test('among etcd members, the own clock is the only one', () => {
  deepEqual(compareThrice([undefined, undefined]), ['true', 'true', 'true']);
});
