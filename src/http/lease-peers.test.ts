// Proves: /leases and /leases/internal respond to other members like etcd's leasehttp. Malformed bodies get status 400
// and never cause an exception.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type Bytes, noBytes, text, utf8 } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import {
  LeaseKeepAliveRequestSchema,
  LeaseKeepAliveResponseSchema,
  LeaseTimeToLiveRequestSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { LeaseInternalRequestSchema, LeaseInternalResponseSchema } from '../gen/leasepb/lease_pb.js';
import { Deadlines } from '../lease/deadlines.js';
import { type LeaderLessor, Lessor } from '../lease/lessor.js';
import { LeaseStore } from '../lease/store.js';
import type { ReadWaiter } from '../member/ports/member-api.js';
import { MemoryValues } from '../mvcc/memory-values.js';
import { decodeLeaseBatch, encodeLeaseBatch, renewAlone } from '../wire/peer/lease-batch.js';
import { leasePeerRoutes } from './lease-peers.js';
import type { HttpResponse } from './message.js';

const noOtherLeader: LeaderLessor = {
  renew: (_id, waiter) => waiter.failed('noLeader'),
  timeToLive: (_id, _withKeys, waiter) => waiter.failed('noLeader'),
};

class Leader {
  clockMs = 0;
  failure: 'timeoutAppliedIndex' | undefined = undefined;
  readonly store = new LeaseStore(new MemoryValues(), 2);
  readonly deadlines = new Deadlines(this.store, () => this.clockMs);
  readonly revocations = new Set<bigint>();
  readonly #routes;

  constructor() {
    const whenApplied = (waiter: ReadWaiter) =>
      this.failure === undefined ? waiter.confirmed() : waiter.failed(this.failure);
    const catchUp = { whenApplied };
    const proof = { isConfirmed: true, whenConfirmed: (waiter: ReadWaiter) => waiter.confirmed() };
    const { store, deadlines } = this;
    const deps = { store, deadlines, catchUp, leadership: proof, revocations: this.revocations };
    const lessor = new Lessor({ ...deps, taskQueue: new TaskQueue(), leader: noOtherLeader });
    this.#routes = new Map(leasePeerRoutes({ lessor }));
    this.deadlines.promote(0);
    store.grant(7n as LeaseId, 60);
    store.attach(7n as LeaseId, utf8('a'));
  }

  ask(path: string, body: Bytes, method = 'POST'): HttpResponse | undefined {
    let reply: HttpResponse | undefined;
    const request = { method, path, body, query: '', host: '', headers: {}, secure: false };
    this.#routes.get(path)?.(request, (response) => {
      reply = response;
    });
    return reply;
  }

  renew(ID: bigint): HttpResponse | undefined {
    return this.ask('/leases', toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID })));
  }

  timeToLive(ID: bigint, keys = false): HttpResponse | undefined {
    const LeaseTimeToLiveRequest = create(LeaseTimeToLiveRequestSchema, { ID, keys });
    const request = create(LeaseInternalRequestSchema, { LeaseTimeToLiveRequest });
    return this.ask('/leases/internal', toBinary(LeaseInternalRequestSchema, request));
  }
}

const shown = (response: HttpResponse | undefined) =>
  `${response?.status} ${typeof response?.body === 'string' ? response.body : text(response?.body ?? noBytes)}`;
const bytesOf = (response: HttpResponse | undefined) => (typeof response?.body === 'string' ? noBytes : response?.body);

test('a renewal', () => {
  const leader = new Leader();
  leader.clockMs = 50_000;
  const renewed = leader.renew(7n);
  deepEqual([renewed?.status, renewed?.headers], [200, { 'Content-Type': 'application/protobuf' }]);
  const { ID, TTL, header } = fromBinary(LeaseKeepAliveResponseSchema, bytesOf(renewed) ?? noBytes);
  deepEqual([ID, TTL, header], [7n, 60n, undefined]);
  leader.clockMs = 109_000;
  equal(leader.renew(7n)?.status, 200, 'the first renewal restored the full TTL');
  equal(shown(leader.renew(8n)), '404 lease not found\n');
  leader.failure = 'timeoutAppliedIndex';
  const late = '408 waiting for node to catch up its applied index has timed out\n';
  equal(leader.renew(7n)?.status, 200, 'a known lease waits for no other entry');
  equal(shown(leader.renew(8n)), late);
  leader.revocations.add(7n);
  equal(shown(leader.renew(7n)), late);
  equal(shown(leader.timeToLive(7n)), late);
});

test('a renewal of an expired lease is answered when the lease is revoked, or when this member steps down', () => {
  const leader = new Leader();
  leader.clockMs = 60_000;
  let reply: HttpResponse | undefined;
  const body = toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID: 7n }));
  const request = { method: 'POST', path: '/leases', body, query: '', host: '', headers: {}, secure: false };
  const routes = new Map(
    leasePeerRoutes({
      lessor: {
        renewBatchAsLeader() {},
        renewAsLeader: (_id, waiter) => waiter.failed('notPrimaryLessor'),
        timeToLiveAsLeader() {},
      },
    }),
  );
  routes.get('/leases')?.(request, (response) => {
    reply = response;
  });
  equal(shown(reply), '400 not a primary lessor\n');
  equal(leader.renew(7n), undefined);
  leader.store.detach(utf8('a'));
  leader.store.revoke(7n as LeaseId);
  equal(shown(leader.renew(7n)), '404 lease not found\n');
});

test('a time to live', () => {
  const leader = new Leader();
  leader.clockMs = 1500;
  const { LeaseTimeToLiveResponse: found } = fromBinary(
    LeaseInternalResponseSchema,
    bytesOf(leader.timeToLive(7n, true)) ?? noBytes,
  );
  deepEqual([found?.ID, found?.TTL, found?.grantedTTL, found?.keys], [7n, 58n, 60n, [utf8('a')]]);
  equal(shown(leader.timeToLive(9n)), '404 lease not found\n');
  leader.deadlines.demote();
  equal(shown(leader.timeToLive(7n)), '500 not a primary lessor\n');
  equal(shown(leader.timeToLive(9n)), '500 not a primary lessor\n', 'the leader may know this lease');
  equal(shown(leader.renew(9n)), '400 not a primary lessor\n');
});

test('malformed requests', () => {
  const leader = new Leader();
  for (const path of ['/leases', '/leases/internal']) {
    equal(shown(leader.ask(path, noBytes, 'GET')), '405 Method Not Allowed\n');
    equal(shown(leader.ask(path, new Uint8Array(65_537))), '413 request body too large\n');
    for (let length = 1; length < 40; length++) {
      const body = Uint8Array.from({ length }, (_, i) => (i * 37 + length * 11 + 0x0b) & 255);
      equal(shown(leader.ask(path, body)), '400 error unmarshalling request\n');
    }
  }
  equal(shown(leader.ask('/leases/internal', noBytes)), '400 error unmarshalling request\n');
  equal(shown(leader.ask('/leases', noBytes)), '404 lease not found\n');
});

test('a batch renews live leases, and does not wait for an expired one', () => {
  const leader = new Leader();
  leader.store.grant(-8n as LeaseId, 5);
  leader.clockMs = 6000;
  const ask = () => leader.ask('/leases/batch', encodeLeaseBatch([7n, -8n, 9n]));
  deepEqual(decodeLeaseBatch(ask()?.body as Bytes), [60n, renewAlone, 0n]);
  equal(leader.deadlines.remainingMs(leader.store.slotOf(7n as LeaseId)), 60_000);
  equal(leader.ask('/leases/batch', new Uint8Array(9))?.status, 400);
  leader.deadlines.demote();
  equal(ask()?.status, 400);
});
