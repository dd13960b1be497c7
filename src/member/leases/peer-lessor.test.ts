// Proves: a member that does not lead asks the leader about leases until it gets an answer or the request times out,
// even if the leader changes.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type Bytes, noBytes, utf8 } from '../../base/bytes.js';
import { runTasks } from '../../base/fixtures/run-tasks.js';
import { type LeaseId, type MemberId, noMember } from '../../base/ids.js';
import { TaskQueue } from '../../base/tasks/task-queue.js';
import { LeaseKeepAliveRequestSchema, LeaseKeepAliveResponseSchema } from '../../gen/etcdserverpb/rpc_pb.js';
import { LeaseInternalRequestSchema, LeaseInternalResponseSchema } from '../../gen/leasepb/lease_pb.js';
import type { RenewWaiter, TimeToLive } from '../../lease/lessor.js';
import { decodeLeaseBatch, encodeLeaseBatch, renewAlone } from '../../wire/peer/lease-batch.js';
import type { PeerRequest, PeerResponse } from '../ports/peers.js';
import { PeerLessor } from './peer-lessor.js';

const own = 1n as MemberId;
const other = 2n as MemberId;
const third = 3n as MemberId;
const lease = 77n as LeaseId;

class Follower {
  clockMs = 1000;
  leader = other;
  leads = false;
  takesBatches = false;
  readonly taskQueue = new TaskQueue();
  readonly requests: { to: MemberId; request: PeerRequest; respond: (respond: PeerResponse | undefined) => void }[] =
    [];
  readonly results: string[] = [];
  readonly lessor: PeerLessor;
  readonly waiter: RenewWaiter = {
    renewed: (ttl) => this.results.push(`renewed ${ttl}`),
    failed: (error) => this.results.push(error),
  };

  constructor() {
    const follower = this;
    this.lessor = new PeerLessor({
      member: {
        memberId: own,
        get leader() {
          return follower.leader;
        },
        nowMs: () => this.clockMs,
      },
      peers: {
        supports: () => this.takesBatches,
        request: (to, request, respond) => this.requests.push({ to, request, respond }),
      },
      taskQueue: this.taskQueue,
      requestTimeoutMs: 7000,
      isPrimary: () => this.leads,
    });
    this.lessor.setLocalLessor({
      renew: (id) => this.results.push(`here ${id}`),
      timeToLive: (id, withKeys) => this.results.push(`here ${id} ${withKeys}`),
    });
  }

  /** Takes the only question that was asked since the last call. */
  take() {
    const [question] = this.requests.splice(0);
    ok(question !== undefined);
    return question;
  }

  pass(ms: number): void {
    this.clockMs += ms;
    runTasks(this.taskQueue, this.clockMs);
  }
}

const renewedBody = (ID: bigint, TTL: bigint): Bytes =>
  toBinary(LeaseKeepAliveResponseSchema, create(LeaseKeepAliveResponseSchema, { ID, TTL }));
const status = (code: number, body = noBytes): PeerResponse => ({ status: code, body });

test("a renewal goes to the leader in etcd's format", () => {
  const follower = new Follower();
  follower.lessor.renew(lease, follower.waiter);
  const { to, request, respond } = follower.take();
  equal(to, other);
  deepEqual([request.method, request.path], ['POST', '/leases']);
  deepEqual(request.headers, { 'Content-Type': 'application/protobuf' });
  equal(fromBinary(LeaseKeepAliveRequestSchema, request.body).ID, lease);
  respond(status(200, renewedBody(lease, 60n)));
  follower.lessor.renew(lease, follower.waiter);
  follower.take().respond(status(404, utf8('lease not found\n')));
  deepEqual(follower.results, ['renewed 60', 'renewed 0']);
});

test('after any other result, the current leader is asked again', () => {
  const follower = new Follower();
  follower.lessor.renew(lease, follower.waiter);
  follower.take().respond(status(400, utf8('not a primary lessor\n')));
  follower.pass(49);
  equal(follower.requests.length, 0);
  follower.pass(1);
  follower.take().respond(status(200, utf8('\xff not protobuf')));
  follower.pass(50);
  follower.take().respond(status(200, renewedBody(5n, 60n)));
  follower.leader = third;
  follower.pass(50);
  const { to, respond } = follower.take();
  equal(to, third);
  follower.leader = noMember;
  respond(undefined);
  follower.pass(50);
  equal(follower.requests.length, 0, 'there is no leader to ask');
  follower.leader = own;
  follower.pass(50);
  deepEqual(follower.results, [], 'this member leads, but has not applied all entries of earlier terms');
  follower.leads = true;
  follower.pass(50);
  deepEqual(follower.results, ['here 77']);
});

test('the request timeout, with and without a leader', () => {
  const follower = new Follower();
  follower.lessor.renew(lease, follower.waiter);
  equal(follower.take().request.timeoutMs, 7000);
  follower.lessor.renew(lease, follower.waiter);
  const { respond } = follower.take();
  follower.clockMs += 6500;
  respond(undefined);
  follower.pass(50);
  const last = follower.take();
  equal(last.request.timeoutMs, 450);
  follower.clockMs += 450;
  last.respond(undefined);
  follower.pass(0);
  deepEqual(follower.results, ['timeout']);
  follower.leader = noMember;
  follower.lessor.renew(lease, follower.waiter);
  for (let ms = 0; ms < 7000; ms += 50) follower.pass(50);
  deepEqual(follower.results, ['timeout', 'noLeader']);
});

test('a time to live', () => {
  const follower = new Follower();
  const results: (TimeToLive | string)[] = [];
  const waiter = { resolved: (each: TimeToLive) => results.push(each), failed: (error: string) => results.push(error) };
  follower.lessor.timeToLive(lease, true, waiter);
  const { request, respond } = follower.take();
  equal(request.path, '/leases/internal');
  const question = fromBinary(LeaseInternalRequestSchema, request.body).LeaseTimeToLiveRequest;
  deepEqual([question?.ID, question?.keys], [lease, true]);
  const found = { ID: lease, TTL: 5n, grantedTTL: 60n, keys: [utf8('a')] };
  const body = create(LeaseInternalResponseSchema, { LeaseTimeToLiveResponse: found });
  respond(status(200, toBinary(LeaseInternalResponseSchema, body)));
  follower.lessor.timeToLive(lease, false, waiter);
  follower.take().respond(status(404, utf8('lease not found\n')));
  deepEqual(results, [
    { ttlSeconds: 5, grantedSeconds: 60, keys: Uint8Array.of(0x2a, 1, 0x61) },
    { ttlSeconds: -1, grantedSeconds: 0, keys: noBytes },
  ]);
  follower.lessor.timeToLive(lease, false, waiter);
  follower.take().respond(status(200, noBytes));
  follower.pass(50);
  follower.take().respond(status(500, utf8('not a primary lessor\n')));
  equal(results.length, 2);
});

test('only a limited number of questions is in flight; the others wait, and may time out', () => {
  const follower = new Follower();
  for (let i = 0; i < 300; i++) follower.lessor.renew(lease, follower.waiter);
  const requests = follower.requests.splice(0);
  equal(requests.length, 256);
  for (const { respond } of requests.slice(0, 10)) respond(status(200, renewedBody(lease, 60n)));
  equal(follower.requests.splice(0).length, 10);
  equal(follower.results.length, 10);
  follower.pass(6999);
  equal(follower.results.length, 10);
  follower.pass(1);
  equal(follower.results.filter((results) => results === 'timeout').length, 34);
});

test('queued questions follow a change of leadership', () => {
  const follower = new Follower();
  for (let i = 0; i < 300; i++) follower.lessor.renew(lease, follower.waiter);
  const [first] = follower.requests.splice(0);
  follower.leader = own;
  follower.leads = true;
  first?.respond(undefined);
  equal(follower.results.filter((results) => results === 'here 77').length, 44);
});

test('renewals gather while batches are in flight, and one that must wait is sent alone', () => {
  const follower = new Follower();
  follower.takesBatches = true;
  for (let id = 1n; id <= 7n; id++) follower.lessor.renew(id as LeaseId, follower.waiter);
  equal(follower.requests.length, 4);
  follower.take().respond(status(200, encodeLeaseBatch([10n])));
  const { request, respond } = follower.take();
  deepEqual(decodeLeaseBatch(request.body), [5n, 6n, 7n]);
  respond(status(200, encodeLeaseBatch([0n, renewAlone, 70n])));
  follower.take().respond(status(200, renewedBody(6n, 60n)));
  deepEqual(follower.results, ['renewed 10', 'renewed 0', 'renewed 70', 'renewed 60']);
});

test('neither an unknown route nor a short response reads as a missing lease', () => {
  const follower = new Follower();
  follower.takesBatches = true;
  follower.lessor.renew(lease, follower.waiter);
  const paths = [];
  const unknown = status(404, utf8('404 page not found\n'));
  for (const response of [status(200), unknown, unknown, status(200, renewedBody(lease, 60n))]) {
    const { request, respond } = follower.take();
    paths.push(request.path);
    respond(response);
    follower.pass(50);
  }
  deepEqual(paths, ['/leases/batch', '/leases/batch', '/leases', '/leases']);
  deepEqual(follower.results, ['renewed 60']);
});

test('a new leader is asked without waiting for the old one, in the way that it understands', () => {
  const follower = new Follower();
  follower.takesBatches = true;
  for (let i = 0; i < 6; i++) follower.lessor.renew(lease, follower.waiter);
  const old = follower.requests.splice(0);
  follower.leader = third;
  follower.takesBatches = false;
  follower.lessor.tick();
  for (const { respond } of old) respond(status(200, encodeLeaseBatch([1n])));
  for (const { to, respond } of follower.requests) if (to === third) respond(status(200, renewedBody(lease, 60n)));
  deepEqual(follower.results, Array(6).fill('renewed 60'));
});

for (const takesBatches of [false, true]) {
  const renewed = status(200, takesBatches ? encodeLeaseBatch([60n]) : renewedBody(lease, 60n));
  /** `latencyMs` gives the time of the answer to a request that is sent at `sentMs`. */
  const outcomeOf = (latencyMs: (sentMs: number) => number) => {
    const follower = Object.assign(new Follower(), { takesBatches, clockMs: 0 });
    const ends: { atMs: number; end: () => void }[] = [];
    const results: string[] = [];
    for (follower.lessor.renew(lease, follower.waiter); follower.clockMs < 20_000; follower.pass(50)) {
      const nowMs = follower.clockMs;
      follower.lessor.tick();
      for (const { request, respond } of follower.requests.splice(0)) {
        const atMs = Math.min(latencyMs(nowMs), nowMs + request.timeoutMs);
        ends.push({ atMs, end: () => respond(atMs === latencyMs(nowMs) ? renewed : undefined) });
      }
      for (const { atMs, end } of ends) if (atMs === nowMs) end();
      results.push(...follower.results.splice(0).map((what) => `${what} at ${nowMs}`));
    }
    return `${results}, ${ends.length} requests`;
  };

  test(`an unanswered ${takesBatches ? 'batch' : 'renewal'} is repeated every 2 s, and the first answer counts`, () => {
    // After a dropout, TCP resends only at the end of its backoff.
    const dropout = (sentMs: number) => (sentMs < 3500 ? sentMs + 6200 : sentMs);
    const slowLeader = (sentMs: number) => sentMs + 3000;
    const never = () => Infinity;
    equal(outcomeOf(dropout), 'renewed 60 at 4000, 3 requests');
    equal(outcomeOf(slowLeader), 'renewed 60 at 3000, 2 requests');
    equal(outcomeOf(never), 'timeout at 7050, 4 requests');
  });
}
