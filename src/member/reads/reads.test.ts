// Proves: reads without an answer are asked again, and time out together and are counted, both with a leader and without one.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Fields, Logger } from '../../base/logger.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { messageType } from '../../wire/raftpb/types.js';

test('a question that gets no answer is repeated, and the log says so', () => {
  const results: unknown[] = [];
  const warn = (msg: string, fields: Fields = {}) => results.push([msg, Object.keys(fields)]);
  const log: Logger = { debugEnabled: false, debug() {}, info() {}, error() {}, warn, named: () => log };
  const cluster = new MemoryCluster(3, {}, log);
  const leader = cluster.untilLeader();
  cluster.settle();
  results.length = 0;
  cluster.isolate(Number(leader.id));
  leader.read('a');
  cluster.until(() => results.length > 0, 'the message');
  deepEqual(results[0], [
    'waiting for ReadIndex response took too long, retrying',
    ['sent-request-id', 'retry-timeout'],
  ]);
});

test('reads of a minority time out, while it still believes in a leader and after that', () => {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLeader();
  cluster.settle();
  const { counters, member, confirmingRead } = leader.assembled;
  // The member's own reads would add rounds.
  confirmingRead.refresh = () => {};
  cluster.isolate(Number(leader.id));
  const early = [leader.read('a'), leader.read('b')];
  cluster.until(() => member.leader === 0n, 'the end of its leadership');
  const late = [leader.read('a'), leader.read('b')];
  cluster.until(() => late.every(({ length }) => length > 0), 'answers');
  deepEqual([...early, ...late], [['timeout'], ['timeout'], ['timeout'], ['timeout']]);
  equal(counters.server.slowReadIndexes, 2, 'two rounds');
});

test('a leader that has committed less than this member confirms no read', () => {
  const cluster = new MemoryCluster(3);
  cluster.untilLeader();
  cluster.settle();
  cluster.lose = (message) => {
    if (message.type === messageType.readIndexResp) message.index--;
    return false;
  };
  const outcomes = cluster.member(3).read('a');
  cluster.until(() => outcomes.length > 0, 'an answer');
  deepEqual(outcomes, ['timeout']);
});
