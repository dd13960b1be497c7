/** The peer port's responses about leases and hashes. Members of both programs in the same role must respond alike. */
import { equal, ok } from 'node:assert/strict';
import { Lease, LeaseKeepAliveRequestSchema } from '../../../dist/gen/etcdserverpb/rpc_pb.js';
import { LeaseInternalRequestSchema } from '../../../dist/gen/leasepb/lease_pb.js';
import { encoded } from '../../harness/client.js';
import { responseTo } from '../../harness/page.js';
import { call, followersOf, get, grant } from './calls.js';

const protobuf = '200 application/protobuf';
const failure = (status, text) => `${status} text/plain; charset=utf-8 ${text}\n`;
const unreadable = failure(400, 'error unmarshalling request');
const renewal = (ID) => encoded(LeaseKeepAliveRequestSchema, { ID });
const query = (ID, keys) => encoded(LeaseInternalRequestSchema, { LeaseTimeToLiveRequest: { ID, keys } });

/** `atLeader` is the start of the leader's response. The rest may contain the lease's remaining time. */
const requestsFor = (ID) => [
  { method: 'POST', path: '/leases', body: renewal(ID), atLeader: protobuf },
  { method: 'POST', path: '/leases', body: renewal(1n), atLeader: failure(404, 'lease not found') },
  { method: 'GET', path: '/leases' },
  { method: 'POST', path: '/leases', body: Uint8Array.of(0xff, 0xff), atLeader: unreadable },
  { method: 'POST', path: '/leases', body: new Uint8Array(70_000), atLeader: failure(413, 'request body too large') },
  { method: 'POST', path: '/leases/internal', body: query(ID, false), atLeader: protobuf },
  { method: 'POST', path: '/leases/internal', body: query(ID, true), atLeader: protobuf },
  { method: 'POST', path: '/leases/internal', body: '{}', atLeader: unreadable },
  { method: 'PUT', path: '/leases/internal' },
  ...['{"revision":2}', '{"revision":1000000000}', '{"revision":-1}', '{"revision":"2"}', 'nonsense'].map((body) => ({
    method: 'GET',
    path: '/members/hashkv',
    body,
  })),
  { method: 'GET', path: '/members/hashkv', headers: { 'x-etcd-cluster-id': '1234' }, body: '{}' },
  { method: 'POST', path: '/members/hashkv', body: '{}' },
];

async function ask(member, request) {
  const response = await responseTo(member.peerUrl + request.path, request);
  if (response === undefined) return 'no response';
  const { status, headers, text } = response;
  return `${status} ${headers['content-type']} ${text}${headers['x-etcd-cluster-id'] ? " with its cluster's id" : ''}`;
}

export async function peerPortResponses(cluster) {
  const leader = await cluster.leader();
  const { ID } = await grant(leader, 600, 'peer-port');
  for (const member of cluster.members) equal((await get(member, 'peer-port')).kvs[0].lease, ID);
  const followers = followersOf(cluster, leader);
  for (const request of requestsFor(ID)) {
    const what = `${request.method} ${request.path} ${String(request.body ?? '').slice(0, 30)}`;
    const [first, second] = [await ask(followers[0], request), await ask(followers[1], request)];
    equal(first, second, `${what}: ${followers[0]} says ${first}, and ${followers[1]} says ${second}`);
    const response = await ask(leader, request);
    ok(response.startsWith(request.atLeader ?? ''), `${what}: ${leader} leads and says ${response}`);
  }
  await call(leader, Lease.method.leaseRevoke, { ID });
}
