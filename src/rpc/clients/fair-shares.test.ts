// Proves: a flood waits, and is then refused, while another client's requests begin at once. A lone client never waits.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { TaskQueue } from '../../base/task-queue.js';
import { Usage, UsageTable } from '../../base/usage.js';
import { RecordingCall } from '../../server/fixtures/recording-call.js';
import { testVerdicts } from '../../server/fixtures/test-admission.js';
import { FairShares, type Lane } from './fair-shares.js';

/** Each request takes 0.3 ms. */
function member() {
  let nowMs = 0;
  const shares = new FairShares({
    member: { requestTimeoutMs: 7000, nowMs: () => nowMs },
    taskQueue: { isContended: false },
    verdicts: testVerdicts(),
    writeBytesMax: 8 << 20,
  });
  const begun: RecordingCall[] = [];
  const send = (usage: Usage, count: number, lane: Lane = 'read', bytes = 10) =>
    Array.from({ length: count }, () => {
      const call = Object.assign(new RecordingCall({ kind: 'unary', message() {} }), { usage });
      const begin = () => {
        nowMs += 0.3;
        begun.push(call);
        call.end();
      };
      if (shares.arrived(usage, lane, nowMs)) {
        begin();
        shares.charge(usage, nowMs - 0.3, 0);
      } else shares.delay(call, lane, bytes, begin);
      return call;
    });
  return { shares, send, begun, loud: new Usage('loud'), quiet: new Usage('quiet') };
}

const statusesOf = (calls: RecordingCall[]) => [...new Set(calls.map(({ status }) => status?.text ?? 'waits'))];

test('a lone client never waits', () => {
  const { send, loud } = member();
  deepEqual(statusesOf(send(loud, 1000)), ['']);
});

test('a flood waits and keeps its order, and another client passes it', () => {
  const { shares, send, begun, loud, quiet } = member();
  send(quiet, 1);
  shares.endTurn();
  const flood = send(loud, 100);
  deepEqual([statusesOf(flood), statusesOf(send(quiet, 1))], [['', 'waits'], ['']]);
  while (shares.hasWork) shares.endTurn();
  const order = begun.map((call) => (flood as unknown[]).indexOf(call)).filter((i) => i >= 0);
  deepEqual(order, [...flood.keys()]);
});

test('a client may have a megabyte in flight beside others, as a disk that turns slow needs', () => {
  const { shares, send, loud, quiet } = member();
  send(quiet, 1);
  loud.writeBytes = 1 << 20;
  deepEqual(statusesOf(send(loud, 1, 'write')), ['']);
  shares.endTurn();
  loud.writeBytes = 8 << 20;
  deepEqual(statusesOf(send(loud, 1, 'write')), ['waits']);
});

test('only the client above its share is refused, and no write waits beyond its timeout', () => {
  const { shares, send, loud, quiet } = member();
  send(quiet, 1);
  const flood = send(loud, 100, 'write', 1 << 20);
  deepEqual(statusesOf(flood), ['', 'waits', 'etcdserver: too many requests']);
  deepEqual(statusesOf(send(quiet, 5, 'write')), ['waits']);
  shares.tick(7001);
  deepEqual(statusesOf(flood), ['', 'etcdserver: too many requests']);
});

test("500 tasks of one client get no more slices than another's one, or the member's", () => {
  const queue = new TaskQueue();
  const stepped: string[] = [];
  const [loud, quiet] = [new Usage('loud'), new Usage('quiet')];
  function* named(name: string) {
    yield;
    for (;;) yield void stepped.push(name);
  }
  for (const usage of [...Array<Usage>(500).fill(loud), quiet, undefined])
    queue.start(named(usage?.name ?? 'own'), usage);
  queue.run(0);
  deepEqual(stepped.slice(0, 3), ['own', 'loud', 'quiet']);
});

test('the table stays small, and keeps the busiest client', () => {
  const table = new UsageTable(0);
  table.of('busy').requests = 10;
  for (let i = 0; i < 100_000; i++) table.of(`ip:${i}`).requests++;
  ok(table.size <= 1024);
  equal(table.busiest()[0]?.name, 'busy');
});
