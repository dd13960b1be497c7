// Proves: no valid request of the key-value service does more than a slice of work in one turn. Work is counted as keys
// visited, values read and changes made.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { KvApplier } from '../apply/kv-applier.js';
import { requestField } from '../apply/request-field.js';
import { type Bytes, utf8 } from '../base/bytes.js';
import { runTasks } from '../base/fixtures/run-tasks.js';
import { ServerCounters } from '../base/metrics/counters.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { cost, sliceCost, valueCost } from '../base/tasks/work.js';
import {
  type CompareSchema,
  DeleteRangeRequestSchema,
  LeaseRevokeRequestSchema,
  RangeRequestSchema,
  RangeStreamResponseSchema,
  type RequestOpSchema,
  Compare_CompareTarget as Target,
  TxnRequestSchema,
  TxnResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { backgroundContext } from '../member/ports/member-api.js';
import { PagedKeyIndex } from '../mvcc/index/paged-key-index.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import { testAdmission } from '../server/fixtures/test-admission.js';
import { errors } from '../wire/errors.js';
import type { Method } from '../wire/grpc/service.js';
import { kvMethods } from './kv.js';

const opsMax = 128;
const keyCount = 5000;
const lease = 7n;
const all = { key: utf8('k'), rangeEnd: utf8('l') };
/** A slice ends after the step that exhausts its budget, and a response may be sent in the turn that planned it. */
const turnCostMax = 2.5 * sliceCost;

/** Counts the work of each turn where it is done. */
class Effort {
  most = 0;
  #spent = 0;

  constructor({ store }: SoloMember) {
    const { index, values } = store;
    const scan = index.scan.bind(index);
    index.scan = (key, end, revision, visit, keysMax = Number.POSITIVE_INFINITY) => {
      ok(keysMax <= sliceCost, 'a scan has a limit, even if all keys are deleted');
      return scan(key, end, revision, (name, state) => this.#spend(cost.key) && visit(name, state), keysMax);
    };
    const get = values.get.bind(values);
    values.get = (main, sub) => {
      const value = get(main, sub);
      this.#spend(valueCost(value?.length ?? 0));
      return value;
    };
    const append = values.append.bind(values);
    values.append = (main, sub, tombstone, value) => {
      this.#spend(cost.change);
      append(main, sub, tombstone, value);
    };
  }

  #spend(units: number): true {
    this.#spent += units;
    return true;
  }

  turn(): void {
    this.most = Math.max(this.most, this.#spent);
    this.#spent = 0;
  }
}

function start() {
  const member = new SoloMember(new PagedKeyIndex());
  member.leases.grant(lease as never, 60);
  for (let i = 0; i < keyCount; i++) member.put(utf8(`k${i * 7919}`), new Uint8Array(100).fill(i % 251), lease);
  member.put(utf8('k0'), utf8('so that there is an older revision'), lease);
  const taskQueue = new TaskQueue();
  const deps = {
    responder: member.answers,
    store: member.store,
    leases: member.leases,
    taskQueue,
    counters: new ServerCounters(),
    admission: testAdmission(member.store),
  };
  const kv = new KvApplier(member.store, Number.POSITIVE_INFINITY);
  const limits = { maxTxnOps: opsMax, maxRequestBytes: 1_572_864, alarms: { corrupt: false } };
  const methods = new Map(kvMethods({ ...deps, ...limits, kv }));
  const effort = new Effort(member);
  let turns = 0;
  member.sliced = () => {
    turns++;
    effort.turn();
  };
  const open = (name: string, message: Bytes) => {
    const call = new RecordingCall(methods.get(`/etcdserverpb.KV/${name}`) as Method);
    call.write(message);
    return call;
  };
  const begin = (name: string, message: Bytes) => {
    const call = open(name, message);
    member.settle();
    return call;
  };
  const send = (name: string, message: Bytes) => {
    const call = begin(name, message);
    for (member.sliced(); runTasks(taskQueue, 0) === 0;) member.sliced();
    member.sliced();
    equal(call.status?.code, 0, call.status?.text);
    return call;
  };
  return { member, open, begin, send, taskQueue, effort, turns: () => turns };
}

type Op = MessageInitShape<typeof RequestOpSchema>;
const range = (value: MessageInitShape<typeof RangeRequestSchema>): Op => ({
  request: { case: 'requestRange', value: { ...all, ...value } },
});
const put: Op = { request: { case: 'requestPut', value: { key: utf8('other'), value: utf8('v') } } };
const deletion: Op = { request: { case: 'requestDeleteRange', value: { ...all, prevKv: true } } };
const txn = (value: MessageInitShape<typeof TxnRequestSchema>) =>
  toBinary(TxnRequestSchema, create(TxnRequestSchema, value));
const many = <T>(count: number, of: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => of(at));
const sorted = (at: number) => range({ sortTarget: at % 5, sortOrder: 1 + (at % 2), limit: 1n });
const filtered = (at: number) => range({ limit: 1n, minModRevision: BigInt(keyCount - at), maxCreateRevision: 5000n });
const compare = (at: number): MessageInitShape<typeof CompareSchema> => ({
  ...all,
  target: at % 2 === 0 ? Target.VALUE : Target.MOD,
  result: 3,
  targetUnion: at % 2 === 0 ? { case: 'value', value: utf8('x') } : { case: 'modRevision', value: 1n },
});
const nested = (ops: Op[]): Op => ({ request: { case: 'requestTxn', value: { success: ops } } });

/** The most expensive requests, each with its method and its message. */
const worst: Readonly<Record<string, readonly [name: string, message: Bytes]>> = {
  'ranges sorted by all that there is': ['Txn', txn({ success: many(opsMax, sorted) })],
  'ranges with filters': ['Txn', txn({ success: many(opsMax, filtered) })],
  'counts of an older revision': [
    'Txn',
    txn({ success: many(opsMax, () => range({ countOnly: true, revision: 4000n })) }),
  ],
  'compares of all keys': ['Txn', txn({ compare: many(opsMax, compare) })],
  'nested reads': [
    'Txn',
    txn({
      success: many(opsMax / 2, () => nested(many(opsMax / 2, (at) => (at === 0 ? sorted(1) : range({ limit: 1n }))))),
    }),
  ],
  'whole answers': ['Txn', txn({ success: many(8, (at) => range({ sortTarget: at % 5, sortOrder: 2 })) })],
  'reads beside a put': ['Txn', txn({ compare: many(9, compare), success: [put, ...many(opsMax - 1, sorted)] })],
  'a deletion within a transaction': [
    'Txn',
    txn({ success: [nested([range({}), deletion]), range({ countOnly: true })] }),
  ],
  'a deletion of all': [
    'DeleteRange',
    toBinary(DeleteRangeRequestSchema, create(DeleteRangeRequestSchema, { ...all, prevKv: true })),
  ],
  ...Object.fromEntries(
    many(5, (sortTarget) => [
      `a range sorted by ${sortTarget}`,
      [
        'Range',
        toBinary(
          RangeRequestSchema,
          create(RangeRequestSchema, { ...all, sortTarget, sortOrder: 2, keysOnly: sortTarget === 4 }),
        ),
      ],
    ]),
  ),
  'a stream that counts': [
    'RangeStream',
    toBinary(RangeRequestSchema, create(RangeRequestSchema, { ...all, revision: 4000n, limit: 20n })),
  ],
};

for (const [kind, [name, message]] of Object.entries(worst))
  test(`no turn exceeds its slice: ${kind}`, () => {
    const { send, effort, turns } = start();
    send(name, message);
    ok(turns() > 2, 'the request takes more than one turn');
    ok(effort.most <= turnCostMax, `a turn cost ${effort.most}, of ${turns()}`);
  });

test('a RangeStream that a compaction overtakes has the right count or fails, and releases its revision', () => {
  const { member, taskQueue, open } = start();
  const { store } = member;
  const outcomes = new Set<string>();
  for (let compactedTurn = 0; compactedTurn < 24; compactedTurn++) {
    const call = open(
      'RangeStream',
      toBinary(RangeRequestSchema, create(RangeRequestSchema, { ...all, limit: 4500n, serializable: true })),
    );
    for (let turn = 0; !call.ended; turn++) {
      runTasks(taskQueue, 0);
      if (turn !== compactedTurn) continue;
      member.put(utf8('other'), utf8('x'));
      store.compactor.schedule(store.revision);
      while (!store.compactor.idle) store.compactor.step(0);
    }
    const last = fromBinary(RangeStreamResponseSchema, call.sent.at(-1) ?? new Uint8Array());
    outcomes.add(call.status?.text || `count ${last.rangeResponse?.count}`);
    equal(store.pins.size, 0);
  }
  equal([...outcomes].filter((outcome) => outcome !== `count ${keyCount}`).join(), errors.compacted.text);
});

test('a RangeStream reserves no memory for its values, and stops within a chunk while its client does not read', () => {
  const { member, taskQueue, open } = start();
  for (let i = 0; i < 30; i++) member.put(utf8(`m${i}`), new Uint8Array(100_000));
  const request = { key: utf8('m'), rangeEnd: utf8('n'), serializable: true };
  const call = open('RangeStream', toBinary(RangeRequestSchema, create(RangeRequestSchema, request)));
  const [reservedBytes, partsBytes] = [[0], [0]];
  call.memory = Object.create(call.memory, {
    reserve: { value: (bytes: number) => reservedBytes.push(bytes) > 0 },
    hold: { value: () => true },
  });
  const sendPart = call.sendPart.bind(call);
  call.sendPart = (part) => {
    partsBytes.push(part.length);
    call.writable = false;
    sendPart(part);
  };
  while (!call.ended) {
    const partsBefore = partsBytes.length;
    for (let turn = 0; turn < 5; turn++) runTasks(taskQueue, 0);
    ok(partsBytes.length <= partsBefore + 1);
    call.drain();
  }
  ok(Math.max(...reservedBytes) < 8192 && Math.max(...partsBytes) <= call.roomBytes, `${reservedBytes}`);
  const chunks = call.sent.map((bytes) => fromBinary(RangeStreamResponseSchema, bytes).rangeResponse);
  deepEqual([chunks.flatMap((chunk) => chunk?.kvs).length, chunks.at(-1)?.count], [30, 30n]);
  equal(member.store.pins.size, 0);
});

test('concurrent transactions share the turn, and canceled ones cost nothing', () => {
  const { member, taskQueue, effort, open } = start();
  const message = txn({ success: many(8, () => range({})) });
  const calls = many(30, () => open('Txn', message));
  effort.turn();
  member.settle();
  effort.turn();
  ok(effort.most <= turnCostMax, `a turn cost ${effort.most}`);
  for (const call of calls) call.cancel();
  effort.most = 0;
  while (runTasks(taskQueue, 0) === 0);
  effort.turn();
  equal(effort.most, 0);
});

test('no turn exceeds its slice: revoking a lease that has all keys', () => {
  const { member, effort, turns } = start();
  const message = toBinary(LeaseRevokeRequestSchema, create(LeaseRevokeRequestSchema, { ID: lease }));
  member.propose(requestField.leaseRevoke, message, 0, message.length, {
    context: backgroundContext,
    applied() {},
    failed() {},
  });
  member.settle();
  equal(member.store.index.liveKeys, 0);
  ok(turns() > 5 && effort.most <= turnCostMax, `a turn cost ${effort.most}, of ${turns()}`);
});

test('a transaction that reads for many turns sees one revision, despite writes and compactions', () => {
  const { member, begin, taskQueue } = start();
  const { store } = member;
  const { revision } = store;
  // The work of compactions is not counted here.
  store.index.scan = PagedKeyIndex.prototype.scan.bind(store.index);
  const ops = [...many(20, sorted), range({ countOnly: true }), range({ limit: 1n, keysOnly: true })];
  const call = begin('Txn', txn({ success: ops }));
  let turns = 0;
  for (; call.status === undefined; turns++) {
    runTasks(taskQueue, turns);
    if (turns === 2) {
      const deletion = store.begin();
      deletion.deleteRange(all.key, all.rangeEnd);
      equal(deletion.end(), revision + 1);
      equal(store.compactor.schedule(revision), undefined);
    }
    store.compactor.step(turns * 100);
  }
  ok(turns > 10 && store.compactor.idle, `${turns} turns`);
  const reply = fromBinary(TxnResponseSchema, call.sent[0] as Uint8Array);
  equal(reply.header?.revision, BigInt(revision));
  for (const { response } of reply.responses) {
    const { count, header } = response.case === 'responseRange' ? response.value : {};
    deepEqual([count, header?.revision], [BigInt(keyCount), BigInt(revision)]);
  }
});
