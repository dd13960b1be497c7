// Proves: if one of three real members has different data, the leader's comparison finds it, and then no member accepts
// writes.

import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../base/bytes.js';
import { runTasks } from '../base/fixtures/run-tasks.js';
import { silentLogger } from '../base/logger.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { AlarmType } from '../gen/etcdserverpb/rpc_pb.js';
import type { Peers } from '../member/ports/peers.js';
import { EtcdChecks } from '../repair/hashes/etcd-checks.js';
import { kvHasher } from '../repair/hashes/kv-hasher.js';
import { MemoryCluster, type TestMember } from '../server/fixtures/memory-cluster.js';
import { hashKvHandler } from './hash-kv-peers.js';

/** Computes hashes at once. */
function hashingOf({ assembled }: TestMember) {
  const taskQueue = new TaskQueue();
  const hashing = kvHasher(assembled.store, taskQueue, () => 0);
  return {
    hashKv(...[revision, done]: Parameters<typeof hashing.hashKv>) {
      hashing.hashKv(revision, done);
      while (runTasks(taskQueue, 0) === 0);
    },
  };
}

function peersOf(few: MemoryCluster): Pick<Peers, 'request'> {
  return {
    request(id, { path, headers, body }, respond) {
      const peer = few.member(Number(id));
      if (!peer.isUp) return respond(undefined);
      const { clusterId } = peer.localMember;
      const lower = Object.fromEntries(Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]));
      const request = { method: 'GET', path, query: '', host: '', headers: lower, body, secure: false };
      hashKvHandler({ clusterId, hashing: hashingOf(peer), log: silentLogger })(request, (response) => {
        const { status, body: reply } = response;
        respond({ status, body: typeof reply === 'string' ? noBytes : reply });
      });
    },
  };
}

function checkerOf(few: MemoryCluster, peer: TestMember, log = silentLogger): EtcdChecks {
  const { member, members, store } = peer.assembled;
  return new EtcdChecks({ member, members, store, peers: peersOf(few), log, hashing: hashingOf(peer) });
}

const alarmsOf = ({ assembled }: TestMember) =>
  assembled.alarms.list(AlarmType.CORRUPT).map(({ memberId }) => Number(memberId));

test('a member whose values differ from the others', () => {
  const few = new MemoryCluster(3);
  const leader = few.untilLeader();
  for (let i = 0; i < 20; i++) leader.put(`k${i % 5}`, String(i % 10));
  few.settle();
  const lines: string[] = [];
  const record = (message: string) => void lines.push(message);
  const checker = checkerOf(few, leader, { ...silentLogger, info: record, warn: record });
  const check = () => {
    checker.checkNewest();
    few.until(() => lines.splice(0).includes('finished peer corruption check'), 'the comparison');
    few.settle();
  };
  check();
  deepEqual(few.members.flatMap(alarmsOf), []);

  const odd = few.member(leader.id === 2n ? 3 : 2);
  const { revision } = odd.localMember;
  const bytes = odd.assembled.store.values.get(revision, 0);
  bytes?.set([bytes[bytes.length - 1] === 48 ? 49 : 48], bytes.length - 1);
  check();
  deepEqual(
    few.members.map(alarmsOf),
    few.members.map(() => [Number(odd.id)]),
  );

  const put = few.member(1).put('k', 'v');
  few.until(() => put.length > 0, 'a response');
  deepEqual(put, ['corrupt']);
  const read = few.member(3).read('k1');
  few.until(() => read.length > 0, 'a read');
  equal(read[0], '6', 'reads are still served');

  let start: string | undefined;
  checkerOf(few, odd).checkAtStart((error) => {
    start = error;
  });
  equal(start, `${odd.id} found data inconsistency with peers`);
});
