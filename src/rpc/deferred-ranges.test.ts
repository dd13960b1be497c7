// Proves: a large read-only transaction reads its values only as its client takes them, and gives the same response as
// one that is built at once, whatever is written and compacted meanwhile.

import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { KvApplier } from '../apply/kv-applier.js';
import { concatBytes, equalBytes, noBytes, utf8 } from '../base/bytes.js';
import { runTasks } from '../base/fixtures/run-tasks.js';
import { forSeeds } from '../base/fixtures/seeds.js';
import { ServerCounters } from '../base/metrics/counters.js';
import type { Random } from '../base/random.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { finish } from '../base/tasks/work.js';
import { workSizes } from '../base/tasks/work-sizes.js';
import { type RequestOpSchema, TxnRequestSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import { testAdmission } from '../server/fixtures/test-admission.js';
import type { Method } from '../wire/grpc/service.js';
import { TxnRequest } from '../wire/messages/txn-request.js';
import { kvMethods } from './kv.js';

type Op = MessageInitShape<typeof RequestOpSchema>;
const everything = { key: utf8('k'), rangeEnd: utf8('l') };
const readAll: Op = { request: { case: 'requestRange', value: everything } };

function start() {
  const member = new SoloMember();
  const { answers, store, leases } = member;
  const kv = new KvApplier(store, Number.POSITIVE_INFINITY);
  const taskQueue = new TaskQueue();
  const limits = { maxTxnOps: 128, maxRequestBytes: 1_572_864, alarms: { corrupt: false } };
  const deps = {
    responder: answers,
    store,
    leases,
    kv,
    taskQueue,
    counters: new ServerCounters(),
    admission: testAdmission(store),
    ...limits,
  };
  const method = new Map(kvMethods(deps)).get('/etcdserverpb.KV/Txn') as Method;
  for (let i = 0; i < 10; i++) member.put(utf8(`k${i}`), new Uint8Array(workSizes.bufferedTxnBytes / 8).fill(i));
  const run = () => {
    while (runTasks(taskQueue, 0) === 0);
  };
  /** Begins a call whose client does not read yet. */
  const send = (success: Op[]) => {
    const bytes = toBinary(TxnRequestSchema, create(TxnRequestSchema, { success }));
    const call = new RecordingCall(method);
    call.writable = false;
    call.write(bytes);
    member.settle();
    run();
    return { call, bytes };
  };
  return { member, store, kv, send, run };
}

function someOp(random: Random, depth: number): Op {
  if (depth > 0 && random.oneIn(3)) {
    const success = Array.from({ length: random.below(3) }, () => someOp(random, depth - 1));
    return { request: { case: 'requestTxn', value: { success } } };
  }
  const value = {
    ...random.pick([everything, everything, { key: utf8('k1') }, { key: utf8('none') }]),
    limit: BigInt(random.pick([0, 3])),
    revision: BigInt(random.pick([0, 0, 8])),
    sortTarget: random.below(5),
    sortOrder: random.below(3),
    keysOnly: random.oneIn(5),
    countOnly: random.oneIn(8),
  };
  return { request: { case: 'requestRange', value } };
}

test('the response is that of the revision at which the transaction began', () => {
  forSeeds(10, (random) => {
    const { member, store, kv, send, run } = start();
    const ops = Array.from({ length: 6 }, () => someOp(random, 2));
    const { call, bytes } = send(ops.toSpliced(random.below(6), 0, readAll));
    equal(store.pins.size, 1, 'values are still to be read');
    const request = new TxnRequest();
    request.decode(bytes, 0, bytes.length);
    // As a write, the transaction is built in one go.
    const expected = finish(kv.txn(request));
    ok(expected.kind === 'txn');
    for (const key of ['k1', 'k5', 'k55']) member.put(utf8(key), utf8('new'));
    store.compactor.schedule(store.revision);
    while (!store.compactor.idle) store.compactor.step(0);
    call.drain();
    run();
    const body = concatBytes(expected.body);
    equal(call.status?.code, 0);
    ok(equalBytes((call.sent[0] ?? noBytes).subarray(-body.length), body));
    equal(store.pins.size, 0);
  });
});

test('a client that leaves releases the revision, and one that loses it is told', () => {
  const { store, send, run } = start();
  send([readAll]).call.cancel();
  equal(store.pins.size, 0);
  const { call } = send([readAll]);
  store.pins.invalidateAll();
  call.drain();
  run();
  equal(call.status?.text, 'etcdserver: mvcc: required revision has been compacted');
});
