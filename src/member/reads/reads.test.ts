// Proves: reads without an answer are asked again, and time out together and are counted, both with a leader and without one.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Fields, Logger } from '../../base/logger.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { messageType } from '../../wire/raftpb/types.js';

test('a question that gets no answer is repeated, and the log says so', () => {
  const told: unknown[] = [];
  const warn = (msg: string, fields: Fields = {}) => told.push([msg, Object.keys(fields)]);
  const log: Logger = { debugEnabled: false, debug() {}, info() {}, error() {}, warn, named: () => log };
  const few = new MemoryCluster(3, {}, log);
  const leader = few.untilLed();
  few.settle();
  told.length = 0;
  few.isolate(Number(leader.id));
  leader.read('a');
  few.until(() => told.length > 0, 'the message');
  deepEqual(told[0], ['waiting for ReadIndex response took too long, retrying', ['sent-request-id', 'retry-timeout']]);
});

test('reads of a minority time out, while it still believes in a leader and after that', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLed();
  few.settle();
  const { counters, member } = leader.parts;
  few.isolate(Number(leader.id));
  const early = [leader.read('a'), leader.read('b')];
  few.until(() => member.leader === 0n, 'the end of its leadership');
  const late = [leader.read('a'), leader.read('b')];
  few.until(() => late.every(({ length }) => length > 0), 'answers');
  deepEqual([...early, ...late], [['timeout'], ['timeout'], ['timeout'], ['timeout']]);
  equal(counters.server.slowReadIndexes, 2, 'two rounds');
});

test('a leader that has committed less than this member confirms no read', () => {
  const few = new MemoryCluster(3);
  few.untilLed();
  few.settle();
  few.lose = (message) => {
    if (message.type === messageType.readIndexResp) message.index--;
    return false;
  };
  const outcomes = few.member(3).read('a');
  few.until(() => outcomes.length > 0, 'an answer');
  deepEqual(outcomes, ['timeout']);
});
