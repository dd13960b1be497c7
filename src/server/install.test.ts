// Proves: no client sees the state while a snapshot from the leader replaces it. A read that the snapshot interrupts
// begins again, or tells its client to.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { runTasks } from '../base/fixtures/run-tasks.js';
import { Counters } from '../base/metrics/counters.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { KV, Lease, Watch } from '../gen/etcdserverpb/rpc_pb.js';
import { grpcCode } from '../wire/grpc/service.js';
import { MemoryServers } from './fixtures/memory-servers.js';
import { updateMetrics } from './member-metrics.js';

const leases = 100;
const everything = { key: utf8('k'), rangeEnd: utf8('l'), serializable: true };

/** Calls `interrupted` in the turn before a follower begins to install a snapshot, and `during` in each turn of that. */
function install<T>(
  interrupted: (servers: MemoryServers, number: number) => T,
  during?: (servers: MemoryServers, number: number) => void,
) {
  const usual = { ...workSizes };
  Object.assign(workSizes, { readCost: 10, inlineRangeKeys: 5, loadedRevisions: 1, smallTxnCost: 1 });
  try {
    const servers = new MemoryServers(3, { snapshotCount: 20, catchUpEntries: 1, sliceCost: 100 });
    const leader = Number(servers.leader?.id);
    const number = leader === 1 ? 2 : 1;
    const member = servers.member(number);
    // A snapshot loads them in the order of their ids, and so into other slots.
    for (let id = leases; id > 0; id--) servers.call(leader, Lease.method.leaseGrant, { ID: BigInt(id), TTL: 900n });
    for (let i = 0; i < 100; i++) servers.member(leader).put(`k${i}`);
    servers.settle();
    servers.isolate(number);
    servers.pass(2500);
    for (let i = 0; i < 100; i++, servers.turn()) servers.member(leader).put('k0');
    servers.pass(500);
    servers.heal();
    servers.until(() => member.assembled.logWriter.isReceiving, 'a snapshot');
    const result = interrupted(servers, number);
    servers.until(() => member.assembled.mode.current === 'restoring', 'an install');
    for (; member.assembled.mode.current === 'restoring'; servers.turn()) during?.(servers, number);
    servers.pass(3000);
    return result;
  } finally {
    Object.assign(workSizes, usual);
  }
}

test('a list of leases begins again', () => {
  const { responses } = install((servers, number) => {
    const call = servers.call(number, Lease.method.leaseLeases, {});
    for (let i = 0; i < 12; i++) runTasks(servers.taskQueue(number), servers.nowMs);
    equal(call.ended, false);
    return call;
  });
  equal(new Set(responses[0]?.leases.map(({ ID }) => ID)).size, leases);
});

test('a read-only transaction begins again', () => {
  const success = Array.from({ length: 20 }, () => ({
    request: {
      case: 'requestRange',
      value: { ...everything, countOnly: true, minModRevision: 1n, revision: 100n },
    } as const,
  }));
  const { responses } = install((servers, number) => servers.call(number, KV.method.txn, { success }));
  equal(responses[0]?.header?.revision, 201n);
});

test('a large range is unavailable, and not compacted', () => {
  const call = install((servers, number) =>
    Object.assign(servers.call(number, KV.method.range, everything), { writable: false }),
  );
  call.writable = true;
  call.drain();
  for (let i = 0; i < 10; i++) (call.state as { task: { step(nowMs: number): void } }).task.step(0);
  equal(call.status?.code, grpcCode.unavailable);
});

test('headers and metrics keep the revision from before', () => {
  const seen = new Set<string>();
  install(
    () => {},
    (servers, number) => {
      const [{ assembled }, counters] = [servers.member(number), new Counters()];
      updateMetrics(assembled, counters);
      seen.add([assembled.member.revision, counters.mvcc.currentRevision, counters.mvcc.keys].join());
    },
  );
  deepEqual([...seen], ['101,101,100']);
});

test('progress never goes back, and never passes an event', () => {
  const { responses } = install(
    (servers, number) =>
      servers.call(number, Watch.method.watch, {
        requestUnion: { case: 'createRequest', value: { key: utf8('k0'), progressNotify: true } },
      }),
    // Makes a notification due at each tick.
    (servers, number) => {
      for (const { sink } of servers.member(number).server.services.watch.streams)
        Object.assign(sink, { progressDueMs: 0 });
    },
  );
  let reported = 0n;
  for (const { header, events } of responses) {
    ok(events.every(({ kv }) => (kv?.modRevision ?? 0n) > reported));
    ok((header?.revision ?? 0n) >= reported);
    reported = header?.revision ?? 0n;
  }
  equal(responses.flatMap(({ events }) => events).length, 100);
});
