// Proves: no request crashes or blocks the key-value service, however nested, repetitive or large it is.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { KvApplier } from '../apply/kv-applier.js';
import { concatBytes, utf8 } from '../base/bytes.js';
import { runTasks } from '../base/fixtures/run-tasks.js';
import { ServerCounters } from '../base/metrics/counters.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { RangeResponseSchema, RangeStreamResponseSchema, TxnResponseSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import { testAdmission } from '../server/fixtures/test-admission.js';
import type { Method } from '../wire/grpc/service.js';
import { PutRequest } from '../wire/messages/kv-requests.js';
import { Writer } from '../wire/proto/writer.js';
import { kvMethods } from './kv.js';

function start(maxTxnOps = 128, bytesMax?: number, alarms = { corrupt: false }) {
  const member = new SoloMember();
  const { answers, store, leases } = member;
  const kv = new KvApplier(store, Number.POSITIVE_INFINITY, bytesMax);
  const taskQueue = new TaskQueue();
  const counters = new ServerCounters();
  const methods = new Map(
    kvMethods({
      responder: answers,
      store,
      leases,
      kv,
      taskQueue,
      alarms,
      maxTxnOps,
      maxRequestBytes: 1_572_864,
      counters,
      admission: testAdmission(store),
    }),
  );
  const call = (name: string, message: Uint8Array) => {
    const made = new RecordingCall(methods.get(`/etcdserverpb.KV/${name}`) as Method);
    made.write(message);
    member.settle();
    while (runTasks(taskQueue, 0) === 0);
    return made;
  };
  return { member, call, counters };
}

/** Encodes a length-delimited field. */
function field(tag: number, ...parts: Uint8Array[]): Uint8Array {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  const writer = new Writer();
  writer.byte(tag);
  writer.varint(length);
  for (const part of parts) writer.raw(part, 0, part.length);
  return writer.copy();
}

const success = 0x12;
const nested = 0x22;
const statusOf = ({ status }: RecordingCall) => [status?.code, status?.text];

test('a transaction that is nested deeper than the stack allows is refused', () => {
  let txn: Uint8Array = new Uint8Array(0);
  for (let depth = 0; depth < 4990; depth++) txn = field(success, field(nested, txn));
  const tooManyOps = [3, 'etcdserver: too many operations in txn request'];
  for (const maxTxnOps of [128, 100_000]) deepEqual(statusOf(start(maxTxnOps).call('Txn', txn)), tooManyOps);
});

test('many puts that keep the old value or lease cost at most two lookups each', () => {
  const { member, call } = start();
  const ignoreLease = Uint8Array.of(0x30, 1);
  const parents: Uint8Array[] = [];
  for (let i = 0; i < 64; i++) {
    const puts: Uint8Array[] = [];
    for (let j = 0; j < 64; j++) {
      const key = utf8(`${i}/${j}`);
      member.put(key, utf8('v'));
      puts.push(field(success, field(0x12, field(0x0a, key), ignoreLease)));
    }
    parents.push(field(success, field(nested, ...puts)));
  }
  const { index } = member.store;
  const find = index.find.bind(index);
  let lookUps = 0;
  index.find = (key, into) => {
    lookUps++;
    return find(key, into);
  };
  const completed = call('Txn', concatBytes(parents));
  deepEqual(statusOf(completed), [0, '']);
  // One lookup checks that the key exists, the other reads what is kept.
  equal(lookUps, 2 * 64 * 64);
  equal(member.store.revision, 1 + 64 * 64 + 1);
});

test('a put that keeps the value of a key that an open-ended deletion took is refused', () => {
  const { member, call } = start();
  member.put(utf8('a'), utf8('1'));
  member.put(utf8('b'), utf8('2'));
  const deletion = field(success, field(0x1a, field(0x0a, utf8('b')), field(0x12, Uint8Array.of(0))));
  const put = (key: string) => field(success, field(0x12, field(0x0a, utf8(key)), Uint8Array.of(0x28, 1)));
  deepEqual(statusOf(call('Txn', concatBytes([deletion, put('b')]))), [3, 'etcdserver: key not found']);
  deepEqual(statusOf(call('Txn', concatBytes([deletion, put('a')]))), [0, '']);
});

test('a refused range is measured as a failure', () => {
  const { call, counters } = start();
  const ofFuture = concatBytes([field(0x0a, utf8('a')), Uint8Array.of(0x20, 99)]);
  deepEqual(statusOf(call('Range', ofFuture)), [11, 'etcdserver: mvcc: required revision is a future revision']);
  call('Range', field(0x0a, utf8('a')));
  const counts = [...counters.requestSeconds.entries()].map(([kind, { count }]) => [kind, count]);
  deepEqual(
    counts.filter(([kind]) => `${kind}`.startsWith('Range ')),
    [
      ['Range true', 1],
      ['Range false', 1],
    ],
  );
});

test('a get reads a large value once', (t) => {
  const { member, call } = start();
  member.put(utf8('a'), new Uint8Array(500_000));
  const reads = t.mock.method(member.store.values, 'get');
  const { sent, status } = call('Range', field(0x0a, utf8('a')));
  deepEqual([status?.code, reads.mock.callCount()], [0, 1]);
  equal(fromBinary(RangeResponseSchema, concatBytes(sent)).kvs[0]?.value.length, 500_000);
});

test('a put is charged for compressing its value, so that a few large ones end a slice', () => {
  const { member } = start();
  const [kv, request] = [new KvApplier(member.store, Number.POSITIVE_INFINITY), new PutRequest()];
  const message = concatBytes([field(0x0a, utf8('a')), field(0x12, new Uint8Array(300_000))]);
  request.decode(message, 0, message.length);
  kv.budget.renew();
  const isSpent = [1, 2].map(() => kv.put(request) && kv.budget.left <= 0);
  deepEqual(isSpent, [false, true]);
});

test('a stream of small and large values is sent in chunks of bounded size', () => {
  const { member, call } = start();
  for (let i = 0; i < 10; i++) member.put(utf8(`a${i}`), utf8('small'));
  for (let i = 10; i < 74; i++) member.put(utf8(`b${i}`), new Uint8Array(512 * 1024));
  const { sent, status } = call('RangeStream', concatBytes([field(0x0a, utf8('a')), field(0x12, utf8('z'))]));
  equal(status?.code, 0);
  ok(sent.every(({ length }) => length < 9 << 20));
  ok(sent.reduce((sum, { length }) => sum + length, 0) > 64 * 512 * 1024);
});

test('a read-only transaction with too large a response is refused, and the next one is answered', () => {
  const { member, call } = start(128, 1000);
  member.put(utf8('a'), new Uint8Array(300));
  const get = field(success, field(0x0a, field(0x0a, utf8('a'))));
  const tooLarge = call('Txn', concatBytes([get, get, get, get]));
  equal(tooLarge.status?.code, 8);
  ok(tooLarge.status?.text.startsWith('grpc: trying to send message larger than max (1'));
  deepEqual(statusOf(call('Txn', concatBytes([get, get]))), [0, '']);
});

test('a stream that ends at its limit counts the remaining keys at its revision', () => {
  const { member, call } = start();
  for (let i = 100; i < 200; i++) member.put(utf8(`a${i}`), utf8('v'));
  const all = [field(0x0a, utf8('a')), field(0x12, utf8('b'))];
  const revision = Uint8Array.of(0x20, 51);
  const responsesTo = (...options: Uint8Array[]) => {
    const { sent, status } = call('RangeStream', concatBytes([...all, ...options]));
    equal(status?.code, 0);
    return sent.map((message) => fromBinary(RangeStreamResponseSchema, message).rangeResponse);
  };
  for (const [options, kvs, more, count] of [
    [[Uint8Array.of(0x18, 25)], 25, true, 100n],
    [[Uint8Array.of(0x18, 25), revision], 25, true, 50n],
    [[Uint8Array.of(0x18, 50), revision], 50, false, 50n],
    [[Uint8Array.of(0x48, 1), revision], 0, false, 50n],
  ] as const) {
    const responses = responsesTo(...options);
    const last = responses.at(-1);
    deepEqual([responses.flatMap((part) => part?.kvs).length, last?.more, last?.count], [kvs, more, count]);
  }
});

test('a nested read-only transaction is not proposed, unless its entry would be refused', () => {
  const get = field(success, field(0x0a, field(0x0a, utf8('a'))));
  const message = field(success, field(nested, get));
  for (const corrupt of [false, true]) {
    const { member, call } = start(128, undefined, { corrupt });
    member.put(utf8('a'), utf8('v'));
    let proposed = 0;
    const propose = member.propose.bind(member);
    member.propose = (...request) => {
      proposed++;
      propose(...request);
    };
    const completed = call('Txn', message);
    equal(proposed, corrupt ? 1 : 0);
    const response = fromBinary(TxnResponseSchema, completed.sent[0] as Uint8Array);
    const [inner] = response.responses;
    const [range] = inner?.response.case === 'responseTxn' ? inner.response.value.responses : [];
    equal(range?.response.case === 'responseRange' && range.response.value.count, 1n);
    equal(response.header?.revision, 2n);
  }
});
