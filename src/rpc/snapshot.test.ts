// Proves: a snapshot is sent in blobs of 32 KiB that count down the remaining bytes, followed by its checksum. It is
// sent no faster than the client reads, and released when the client cancels.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { fromBinary } from '@bufbuild/protobuf';
import { concatBytes, noBytes } from '../base/bytes.js';
import { runTasks } from '../base/fixtures/run-tasks.js';
import { silentLogger } from '../base/logger.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { SnapshotResponseSchema } from '../gen/etcdserverpb/rpc_pb.js';
import type { DatabaseDump } from '../member/ports/database-dump.js';
import { beginDump } from '../member/snapshot/dump.js';
import { emptyConfState } from '../raft/memory-storage.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import type { Method } from '../wire/grpc/service.js';
import { snapshotMethods } from './snapshot.js';

function begin() {
  const { answers, values } = new SoloMember();
  for (let main = 2; main < 300; main++) values.append(main, 0, false, new Uint8Array(1000).fill(main));
  let loseView = () => {};
  const view = values.view.bind(values);
  values.view = (lost = () => {}) => {
    loseView = lost;
    return view();
  };
  const position = { index: 10, term: 1, confState: emptyConfState, revision: 299 };
  const taskQueue = new TaskQueue();
  const closed: DatabaseDump[] = [];
  const methods = snapshotMethods({
    responder: answers,
    taskQueue,
    log: silentLogger,
    nowMs: () => 0,
    betweenEntries: { run: (then) => then() },
    beginDump() {
      const dump = beginDump(values, position);
      const close = dump.close.bind(dump);
      dump.close = () => {
        closed.push(dump);
        close();
      };
      return dump;
    },
    storageVersion: () => '3.7.0',
  });
  const call = new RecordingCall(new Map(methods).get('/etcdserverpb.Maintenance/Snapshot') as Method);
  call.write(noBytes);
  const run = () => {
    while (runTasks(taskQueue, 0) !== Number.POSITIVE_INFINITY);
  };
  return { call, run, closed, loseView: () => loseView() };
}

test('the whole database and its checksum', () => {
  const { call, run, closed } = begin();
  run();
  deepEqual(call.status, { code: 0, text: '' });
  const messages = call.sent.map((bytes) => fromBinary(SnapshotResponseSchema, bytes));
  const digest = messages.pop();
  const database = concatBytes(messages.map(({ blob }) => blob));
  deepEqual(digest?.blob, new Uint8Array(createHash('sha256').update(database).digest()));
  equal(digest?.remainingBytes, 0n);
  let remaining = BigInt(database.length);
  for (const { blob, remainingBytes, version } of messages) {
    remaining -= BigInt(blob.length);
    equal(remainingBytes, remaining);
    equal(version, '3.7.0');
    ok(blob.length <= 32768);
  }
  equal(remaining, 0n);
  equal(closed.length, 1);
});

test('the snapshot pauses while the client does not read, and ends when the client cancels', () => {
  const { call, run, closed } = begin();
  const send = call.send.bind(call);
  call.send = (...message) => {
    send(...message);
    call.writable = false;
  };
  run();
  const held = call.sent.length;
  ok(held > 0 && held <= 8);
  run();
  equal(call.sent.length, held);
  call.drain();
  run();
  ok(call.sent.length > held);
  call.cancel();
  equal(closed.length, 1);
});

test('a paused client learns that its snapshot was given up', () => {
  const { call, run, closed, loseView } = begin();
  const send = call.send.bind(call);
  call.send = (...message) => {
    send(...message);
    call.writable = false;
  };
  run();
  loseView();
  deepEqual(call.status, { code: 8, text: 'etcdserver: snapshot was given up for the disk space that it held back' });
  equal(closed.length, 1);
  call.drain();
  run();
  equal(closed.length, 1);
});
