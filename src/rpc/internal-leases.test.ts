// Proves: the leases that stand for the v2 store do not exist for any client, not even for root, while all other ids
// work as in etcd.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { utf8 } from '../base/bytes.js';
import { Cluster, KV, Lease, LeaseKeepAliveRequestSchema } from '../gen/etcdserverpb/rpc_pb.js';
import { LeaseInternalRequestSchema } from '../gen/leasepb/lease_pb.js';
import { Election } from '../gen/v3electionpb/v3election_pb.js';
import { Lock } from '../gen/v3lockpb/v3lock_pb.js';
import { leasePeerRoutes } from '../http/lease-peers.js';
import { ttlSecondsMax } from '../lease/store.js';
import { buckets } from '../mvcc/buckets.js';
import { MemoryServers } from '../server/fixtures/memory-servers.js';
import { requestV2, serveV2 } from '../server/fixtures/v2-member.js';
import { internalLeases } from '../v2/internal-leases.js';
import { memberMarker, storeLease } from '../v2/marker-leases.js';
import { encodeLeaseBatch } from '../wire/peer/lease-batch.js';

const { leaseGrant, leaseRevoke, leaseKeepAlive, leaseTimeToLive, leaseLeases } = Lease.method;
const notFound = 'etcdserver: requested lease not found';
const exists = 'etcdserver: lease already exists';
const key = utf8('a');

function withV2Key(count: number): MemoryServers {
  const servers = new MemoryServers(count, { servesV2: true, strictReconfigCheck: false });
  const put = requestV2(serveV2(servers.member(1)), 'PUT', '/keys/a?value=1');
  servers.until(() => put.status === 201, 'the v2 key');
  servers.settle();
  return servers;
}

test('no request reaches an internal lease', () => {
  const servers = withV2Key(1);
  const { id, assembled } = servers.member(1);
  deepEqual(servers.request(1, leaseLeases, {}).responses[0]?.leases, []);
  for (const ID of [storeLease, memberMarker(id)]) {
    const put = { request: { case: 'requestPut', value: { key, lease: ID } } } as const;
    const nested = { request: { case: 'requestTxn' as const, value: { success: [put] } } };
    const rejections = [
      servers.request(1, leaseRevoke, { ID }),
      servers.request(1, KV.method.put, { key, lease: ID }),
      servers.request(1, KV.method.txn, { success: [nested] }),
      servers.request(1, Lock.method.lock, { name: key, lease: ID }),
      servers.request(1, Election.method.campaign, { name: key, lease: ID }),
      servers.request(1, Election.method.proclaim, { leader: { name: key, key, lease: ID } }),
    ];
    deepEqual(new Set(rejections.map(({ error }) => error)), new Set([notFound]));
    const [life] = servers.request(1, leaseTimeToLive, { ID, keys: true }).responses;
    deepEqual([life?.ID, life?.TTL, life?.grantedTTL], [ID, -1n, 0n]);
    const renewal = servers.call(1, leaseKeepAlive, { ID });
    servers.until(() => renewal.responses.length > 0, 'the renewal');
    deepEqual([renewal.responses[0]?.ID, renewal.responses[0]?.TTL], [ID, 0n]);
    ok(assembled.leases.has(ID));
  }
  deepEqual([assembled.v2.state, assembled.store.revision], ['open', 1]);
});

test('a Go member that asks on the peer port does not find it either', () => {
  const { assembled } = withV2Key(1).member(1);
  const sought: bigint[] = [];
  const lessor = {
    renewBatchAsLeader: (ids: readonly bigint[]) => sought.push(...ids),
    renewAsLeader: (id: bigint) => sought.push(id),
    timeToLiveAsLeader: (id: bigint) => sought.push(id),
  };
  const routes = leasePeerRoutes({ lessor, internal: internalLeases(assembled) });
  const bodies = [
    toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID: storeLease })),
    encodeLeaseBatch([storeLease]),
    toBinary(
      LeaseInternalRequestSchema,
      create(LeaseInternalRequestSchema, { LeaseTimeToLiveRequest: { ID: storeLease } }),
    ),
  ];
  for (const [i, [path, handle]] of routes.entries())
    handle({ method: 'POST', path, query: '', host: '', headers: {}, body: bodies[i] ?? key, secure: false }, () => {});
  deepEqual(sought, [0n, 0n, 0n]);
});

test('no client can grant one, also where v2 is not used, but similar ids are free', () => {
  const servers = new MemoryServers(1);
  const similar = storeLease + 77n;
  equal(servers.request(1, leaseGrant, { ID: storeLease, TTL: 60n }).error, exists);
  equal(servers.request(1, leaseGrant, { ID: memberMarker(servers.member(1).id), TTL: 60n }).error, exists);
  equal(servers.request(1, leaseGrant, { ID: similar, TTL: BigInt(ttlSecondsMax) }).error, exists);
  equal(servers.request(1, leaseGrant, { ID: similar, TTL: 60n }).error, '');
  equal(servers.request(1, KV.method.put, { key, lease: similar }).error, '');
  equal(servers.request(1, leaseLeases, {}).responses[0]?.leases.length, 1);
  equal(servers.request(1, leaseRevoke, { ID: similar }).error, '');
});

test('the lease of a removed member stays hidden', () => {
  const servers = withV2Key(3);
  const leader = Number(servers.leader?.id);
  const ID = servers.member((leader % 3) + 1).id;
  equal(servers.request(leader, Cluster.method.memberRemove, { ID }).error, '');
  deepEqual(servers.request(leader, leaseLeases, {}).responses[0]?.leases, []);
});

test('root can give up a store that every member has lost', () => {
  const servers = withV2Key(1);
  servers.enableAuth('ada');
  const member = servers.member(1);
  equal(servers.request(1, leaseRevoke, { ID: storeLease }, servers.login(1, 'root')).error, notFound);
  member.crash();
  const keys: Uint8Array[] = [];
  member.values.scanRecords(buckets.v2, (each) => keys.push(each.slice()));
  for (const each of keys) member.values.deleteRecord(buckets.v2, each);
  member.restart();
  servers.until(() => !member.assembled.leases.has(memberMarker(member.id)), 'the report of the loss');
  const revoke = (user: string) => servers.request(1, leaseRevoke, { ID: storeLease }, servers.login(1, user)).error;
  equal(revoke('ada'), 'etcdserver: permission denied');
  equal(revoke('root'), '');
  servers.until(() => member.assembled.v2.state === 'open', 'an empty store');
});
