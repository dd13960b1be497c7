// Proves: a follower whose disk has stalled holds a bounded number of entries whatever its leader sends, costs the leader
// one probe per heartbeat interval, and catches up afterwards.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import { messageType } from '../../wire/raftpb/types.js';

function withStalledFollower() {
  const cluster = new MemoryCluster(3);
  const leader = cluster.untilLed();
  const follower = cluster.member(3);
  follower.crash();
  follower.options = { ...follower.options, bufferScale: 1 / 64 };
  follower.restart();
  cluster.settle();
  follower.isStalled = true;
  return { cluster, leader, follower };
}

test('a small follower drops what a large leader sends beyond its memory', () => {
  const { cluster, leader, follower } = withStalledFollower();
  for (let i = 0; i < 20; i++) leader.put('key', `${i}`.padStart(1 << 19));
  cluster.pass(500);
  const held = follower.replica.node.raft.log.unstable.length;
  ok(held >= 4 && held <= 6, `${held} entries`);
  follower.isStalled = false;
  cluster.settle();
  equal(follower.get('key'), '9');
});

test('reads do not multiply the probes to a follower that answers only heartbeats', () => {
  const { cluster, leader, follower } = withStalledFollower();
  leader.put('key');
  leader.replica.loop.unreachable(follower.id);
  let probes = 0;
  cluster.lose = ({ type, to }) => type === messageType.app && to === follower.id && ++probes > 0;
  for (let turn = 0; turn < 100; turn++) {
    leader.read('key');
    cluster.turn();
  }
  ok(probes >= 9 && probes <= 11, `${probes} probes in ten intervals`);
});
