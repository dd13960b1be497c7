// Proves: large read-only transactions take turns, and never make small ones wait.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { KvApplier } from '../apply/kv-applier.js';
import { runTasks } from '../base/fixtures/run-tasks.js';
import { Usage } from '../base/metrics/usage.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { TxnRequestSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import { Account, TransitBudget } from '../wire/transit/budget.js';
import { CallMemory } from '../wire/transit/call-memory.js';
import { ReadTxns } from './read-txn.js';

/** Enough gets for several slices. */
function gets(count: number, keyBytes: number) {
  const get = { request: { case: 'requestRange', value: { key: new Uint8Array(keyBytes) } } } as const;
  return toBinary(TxnRequestSchema, create(TxnRequestSchema, { success: new Array(count).fill(get) }));
}

/** Starts the transactions, each for the client of that name, and returns the order in which they finish. */
function finishOrder(limitMib: number, ...txns: [name: string, client: string, bytes: Uint8Array][]): string[] {
  const member = new SoloMember();
  member.put(new Uint8Array(20), Uint8Array.of(1));
  const { store, answers: responder } = member;
  const taskQueue = new TaskQueue();
  const reads = new ReadTxns({ store, kv: new KvApplier(store, Number.POSITIVE_INFINITY), taskQueue, responder });
  const usages = new Map(txns.map(([, client]) => [client, new Usage(client)]));
  const finished: string[] = [];
  const transit = new TransitBudget(() => limitMib * 2 ** 20);
  for (const [name, client, bytes] of txns) {
    const call = Object.assign(new RecordingCall({ kind: 'unary', message() {} }), { usage: usages.get(client) });
    const memory = new CallMemory(new Account(transit), { invite() {}, readProgress: undefined, giveWay() {} });
    call.memory = memory;
    reads.runLater(call, bytes, () => {
      finished.push(name);
      memory.close();
    });
  }
  while (runTasks(taskQueue, 0) === 0);
  return finished;
}

const [large, wide, small] = [gets(30_000, 20), gets(3000, 20), gets(1, 1)];

test('a small transaction waits for no large one, not even of its own client', () => {
  const order = finishOrder(256, ['large', 'ada', large], ['own', 'ada', small], ['other', 'bob', small]);
  deepEqual(order.at(-1), 'large');
});

test('a wide transaction waits for large ones only if the memory does not hold them all', () => {
  const txns: [string, string, Uint8Array][] = [
    ['large', 'ada', large],
    ['large', 'bob', large],
    ['wide', 'eve', wide],
    ['small', 'joe', small],
  ];
  deepEqual(finishOrder(4096, ...txns), ['small', 'wide', 'large', 'large']);
  deepEqual(finishOrder(256, ...txns), ['small', 'large', 'large', 'wide']);
});
