// Proves: a leader that has sent its clients away in order to stop does not revoke the leases that they cannot renew.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { Lease } from '../gen/etcdserverpb/rpc_pb.js';
import { MemoryServers } from './fixtures/memory-servers.js';

for (const isStopping of [true, false])
  test(`a lease ${isStopping ? 'outlasts the grace period of a stop' : 'expires without a stop'}`, () => {
    const servers = new MemoryServers(1);
    servers.request(1, Lease.method.leaseGrant, { ID: 1n, TTL: 3n });
    if (isStopping) servers.member(1).server.drain(() => {});
    servers.pass(5000);
    equal(servers.request(1, Lease.method.leaseLeases, {}).responses[0]?.leases.length, isStopping ? 1 : 0);
  });
