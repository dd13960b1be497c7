// Proves: a client's large read-only transactions take turns, and never make another client's wait.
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
import { ReadTxns } from './read-txn.js';

/** Enough gets for several slices. */
function gets(count: number, keyBytes: number) {
  const get = { request: { case: 'requestRange', value: { key: new Uint8Array(keyBytes) } } } as const;
  return toBinary(TxnRequestSchema, create(TxnRequestSchema, { success: new Array(count).fill(get) }));
}

test('a small transaction waits for a large one only if both have the same client', () => {
  const member = new SoloMember();
  member.put(new Uint8Array(20), Uint8Array.of(1));
  const { store, answers: responder } = member;
  const taskQueue = new TaskQueue();
  const reads = new ReadTxns({ store, kv: new KvApplier(store, Number.POSITIVE_INFINITY), taskQueue, responder });
  const [ada, bob] = [new Usage('ada'), new Usage('bob')];
  const finished: string[] = [];
  const start = (name: string, usage: Usage, bytes: Uint8Array) => {
    const call = Object.assign(new RecordingCall({ kind: 'unary', message() {} }), { usage });
    reads.runLater(call, bytes, () => finished.push(name));
  };
  start('large', ada, gets(30_000, 20));
  start('own', ada, gets(1, 1));
  start('other', bob, gets(1, 1));
  while (runTasks(taskQueue, 0) === 0);
  deepEqual(finished, ['other', 'large', 'own']);
});
