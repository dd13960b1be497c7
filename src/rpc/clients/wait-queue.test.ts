// Proves: requests share one limit whatever they wait for, a flood of one kind keeps out no other client or lane, and
// each request that is admitted ends its wait once.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { Usage } from '../../base/metrics/usage.js';
import { RecordingCall } from '../../server/fixtures/recording-call.js';
import { testDecisions } from '../../server/fixtures/test-admission.js';
import { WaitQueue } from './wait-queue.js';

const [bytesMax, requestBytes] = [1 << 20, 10_000];
const kinds = ['read', 'write', 'lease', 'time', 'event'] as const;

function setUp() {
  const queue = new WaitQueue({ bytesMax, requestTimeoutMs: 7000, decisions: testDecisions() });
  const events: (() => void)[] = [];
  const calls: RecordingCall[] = [];
  /** Returns whether the request was admitted. */
  const add = (usage: Usage, kind: (typeof kinds)[number], untilMs = 500): boolean => {
    const call = Object.assign(new RecordingCall({ kind: 'unary', message() {} }), { usage });
    if (!queue.admits(call, kind === 'time' || kind === 'event' ? undefined : kind)) return false;
    const proceed = () => {
      equal(call.ended, false);
      call.end();
    };
    if (kind === 'time') queue.awaitTime(call, requestBytes, untilMs, proceed);
    else if (kind === 'event') events.push(queue.awaitEvent(call, requestBytes, proceed));
    else queue.awaitTurn(call, kind, requestBytes, proceed);
    calls.push(call);
    return true;
  };
  return { queue, add, events, calls };
}

for (const kind of kinds)
  test(`a flood that waits as ${kind} stops at the limit, and leaves room for others`, () => {
    const { queue, add } = setUp();
    const [loud, quiet] = [new Usage('loud'), new Usage('quiet')];
    while (add(loud, kind)) ok(queue.bytes < bytesMax + 2 * requestBytes);
    ok(queue.bytes >= bytesMax);
    ok(kinds.every((other) => add(quiet, other)));
    ok(add(loud, kind === 'lease' ? 'read' : 'lease'));
  });

test('any mix stays within twice the limit, and every wait ends', () =>
  forSeeds(20, (random) => {
    const { queue, add, events, calls } = setUp();
    const clients = Array.from({ length: random.pick([1, 5, 300]) }, (_, i) => new Usage(String(i)));
    for (let nowMs = 0; nowMs < 1000; nowMs++) {
      add(random.pick(clients), random.pick(kinds), nowMs + random.below(500));
      if (random.oneIn(10)) events.shift()?.();
      const [next] = random.oneIn(5) ? queue.turns : [];
      if (next !== undefined) queue.take(next).start();
      if (nowMs % 100 === 0) queue.tick(nowMs);
      ok(queue.bytes < 2 * bytesMax + 2 * requestBytes);
    }
    queue.stop();
    for (const event of events) event();
    deepEqual([queue.bytes, queue.turns.size, calls.every(({ ended }) => ended)], [0, 0, true]);
  }));

test('a delay ends at the first tick after its time', () => {
  const { queue, add, calls } = setUp();
  for (const untilMs of [300, 100]) add(new Usage('a'), 'time', untilMs);
  queue.tick(299);
  deepEqual([calls[0]?.ended, calls[1]?.ended], [false, true]);
  queue.tick(300);
  deepEqual([calls[0]?.ended, queue.bytes], [true, 0]);
});
