// Proves: a flood waits, and is then rejected, while another client's requests begin at once. A lone client's writes
// never wait by time, and its reads are never rejected.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { Usage, UsageTable } from '../../base/metrics/usage.js';
import { TaskQueue } from '../../base/tasks/task-queue.js';
import { RecordingCall } from '../../server/fixtures/recording-call.js';
import { testDecisions } from '../../server/fixtures/test-admission.js';
import { FairShares } from './fair-shares.js';
import type { Lane } from './request-queue.js';
import { WaitQueue } from './wait-queue.js';

/** Each request takes 0.3 ms. */
function member() {
  let nowMs = 0;
  const queue = new WaitQueue({ bytesMax: 16 << 20, requestTimeoutMs: 7000, decisions: testDecisions() });
  const shares = new FairShares({
    queue,
    busyMs: () => nowMs,
    decisions: testDecisions(),
    writeBytesMax: 8 << 20,
  });
  const started: RecordingCall[] = [];
  const send = (usage: Usage, count: number, lane: Lane = 'read', bytes = 10, connection = {}) =>
    Array.from({ length: count }, () => {
      const call = Object.assign(new RecordingCall({ kind: 'unary', message() {} }), { usage, connection });
      const begin = () => {
        nowMs += 0.3;
        started.push(call);
        call.end();
      };
      if (shares.admit(usage, lane, nowMs)) {
        begin();
        shares.charge(usage, lane, nowMs - 0.3, 0);
      } else shares.delay(call, lane, bytes, begin);
      return call;
    });
  return { queue, shares, send, started, loud: new Usage('loud'), quiet: new Usage('quiet') };
}

const statusesOf = (calls: RecordingCall[]) => [...new Set(calls.map(({ status }) => status?.text ?? 'waits'))];

test("a lone client's writes never wait by time, and take nothing from the budget of its reads", () => {
  const { send, loud } = member();
  deepEqual(statusesOf([...send(loud, 1000, 'write'), ...send(loud, 3)]), ['']);
});

test("a lone client's reads wait beyond the budget, but are neither rejected nor counted as delayed", () => {
  const { shares, send, loud } = member();
  const reads = send(loud, 40_000);
  deepEqual(statusesOf(reads), ['', 'waits']);
  while (shares.hasWork) shares.step();
  deepEqual([statusesOf(reads), loud.delayed], [[''], 0]);
});

test("a read passes those that wait on its client's other connections", () => {
  const { shares, send, started, loud } = member();
  send(loud, 100);
  const [get] = send(loud, 1);
  started.length = 0;
  shares.step();
  deepEqual([started.length, (started as unknown[]).indexOf(get)], [4, 1]);
});

test('a flood waits and keeps its order, and another client passes it', () => {
  const { shares, send, started, loud, quiet } = member();
  send(quiet, 1);
  shares.endTurn();
  const flood = send(loud, 100);
  deepEqual([statusesOf(flood), statusesOf(send(quiet, 1))], [['', 'waits'], ['']]);
  while (shares.hasWork) shares.step();
  const order = started.map((call) => (flood as unknown[]).indexOf(call)).filter((i) => i >= 0);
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
  const { queue, send, loud, quiet } = member();
  send(quiet, 1);
  const flood = send(loud, 100, 'write', 1 << 20);
  deepEqual(statusesOf(flood), ['', 'waits', 'etcdserver: too many requests']);
  deepEqual(statusesOf(send(quiet, 5, 'write')), ['waits']);
  queue.tick(7001);
  deepEqual(statusesOf(flood), ['', 'etcdserver: too many requests']);
});

test("500 tasks of one client get no more slices than another's one", () => {
  const queue = new TaskQueue();
  const stepped: string[] = [];
  const [loud, quiet] = [new Usage('loud'), new Usage('quiet')];
  function* named(name: string) {
    yield;
    for (;;) yield void stepped.push(name);
  }
  for (const usage of [...Array<Usage>(500).fill(loud), quiet]) queue.start(named(usage.name), usage);
  for (let slice = 0; slice < 4; slice++) queue.stepClientTask();
  deepEqual(stepped, ['loud', 'quiet', 'loud', 'quiet']);
});

test('the table stays small, and keeps the busiest client', () => {
  const table = new UsageTable(0);
  table.of('busy').requests = 10;
  for (let i = 0; i < 100_000; i++) table.of(`ip:${i}`).requests++;
  ok(table.size <= 1024);
  equal(table.busiest()[0]?.name, 'busy');
});
