// Proves: a member that had no leader does nothing for a call that has ended meanwhile, except what etcd does.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../base/bytes.js';
import { Auth, Cluster, KV, Lease, Maintenance } from '../gen/etcdserverpb/rpc_pb.js';
import { Lock } from '../gen/v3lockpb/v3lock_pb.js';
import { MemoryServers, TypedCall } from '../server/fixtures/memory-servers.js';

/** Returns a follower that has lost its leader. */
function cutOff(servers: MemoryServers): number {
  const number = servers.leader?.id === 1n ? 2 : 1;
  servers.isolate(number);
  servers.until(() => servers.member(number).localMember.leader === 0n, 'the loss of the leader');
  return number;
}

const key = utf8('k');
const writes = [
  [KV.method.put, { key }],
  [KV.method.deleteRange, { key }],
  [KV.method.txn, { success: [{ request: { case: 'requestPut', value: { key } } }] }],
  [Lease.method.leaseGrant, { TTL: 100n }],
  [Lease.method.leaseRevoke, { ID: 1n }],
  [Auth.method.roleAdd, { name: 'r' }],
  [Lock.method.lock, { name: key, lease: 1n }],
  [Lock.method.unlock, { key }],
  [Maintenance.method.downgrade, { action: 1, version: '3.6.0' }],
  [Cluster.method.memberUpdate, { ID: 3n, peerURLs: ['http://other:2380'] }],
] as const;

for (const how of ['canceled', 'past its deadline', 'still waiting'])
  test(`a write that is ${how} when the leader returns is ${how === 'still waiting' ? '' : 'not '}proposed`, () => {
    for (const [method, request] of writes) {
      const servers = new MemoryServers(3);
      servers.handlePeer = (_member, { path }, respond) =>
        respond(path === '/version' ? { status: 200, body: utf8('{"etcdserver":"3.7.0"}') } : undefined);
      servers.pass(5000);
      const number = cutOff(servers);
      const before = servers.leader?.localMember.committed ?? 0;
      const call = new TypedCall(servers.methods(number), method, undefined);
      if (how === 'past its deadline') call.deadlineMs = servers.nowMs + 100;
      call.say(request as never);
      servers.pass(100);
      if (how === 'canceled') call.cancel();
      servers.heal();
      servers.pass(2000);
      equal(servers.leader?.localMember.committed !== before, how === 'still waiting', method.name);
      equal(call.ended, true, method.name);
    }
  });

test('a waiter that gives up without a leader still leaves the queue', () => {
  const servers = new MemoryServers(3);
  for (const ID of [1n, 2n]) servers.request(1, Lease.method.leaseGrant, { ID, TTL: 100n });
  servers.request(1, Lock.method.lock, { name: key, lease: 1n });
  const waiters = [1, 2].map((number) => servers.call(number, Lock.method.lock, { name: key, lease: 2n }));
  servers.settle();
  waiters[cutOff(servers) - 1]?.cancel();
  servers.pass(100);
  servers.heal();
  servers.pass(2000);
  const { responses } = servers.request(3, KV.method.range, { key, rangeEnd: utf8('l') });
  deepEqual(responses[0]?.count, 1n);
});
