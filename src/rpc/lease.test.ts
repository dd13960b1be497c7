// Proves: the lease service answers like etcd, on the leader and elsewhere. An expired lease is not renewed.

import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import { noBytes, text, utf8 } from '../base/bytes.js';
import { runTasks } from '../base/fixtures/run-tasks.js';
import type { LeaseId } from '../base/ids.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import {
  LeaseCheckpointRequestSchema,
  LeaseGrantRequestSchema,
  LeaseGrantResponseSchema,
  LeaseKeepAliveRequestSchema,
  LeaseKeepAliveResponseSchema,
  LeaseLeasesRequestSchema,
  LeaseLeasesResponseSchema,
  LeaseRevokeRequestSchema,
  LeaseRevokeResponseSchema,
  LeaseTimeToLiveRequestSchema,
  LeaseTimeToLiveResponseSchema,
} from '../gen/etcdserverpb/rpc_pb.js';
import { Lessor, type RenewWaiter, type TimeToLiveWaiter } from '../lease/lessor.js';
import { backgroundContext, type ReadWaiter, requestField } from '../member/ports/member-api.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { RecordingGuard } from '../server/fixtures/recording-guard.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import { testAdmission } from '../server/fixtures/test-admission.js';
import type { Method } from '../wire/grpc/service.js';
import { leaseMethods } from './lease.js';

class Server {
  readonly guard = new RecordingGuard();
  readonly member = new SoloMember(undefined, this.guard);
  /** Requests that were forwarded to the leader, oldest first. */
  readonly renewals: RenewWaiter[] = [];
  readonly questions: TimeToLiveWaiter[] = [];
  hasSpace = true;
  readonly taskQueue = new TaskQueue();
  readonly lessor: Lessor;
  readonly methods: ReadonlyMap<string, Method>;

  constructor() {
    const { member } = this;
    const { leases: store, deadlines, answers } = member;
    const leader = {
      renew: (_id: LeaseId, waiter: RenewWaiter) => this.renewals.push(waiter),
      timeToLive: (_id: LeaseId, _keys: boolean, waiter: TimeToLiveWaiter) => this.questions.push(waiter),
    };
    const forgetCheckpoint = (ID: LeaseId, waiter: ReadWaiter) => {
      const bytes = encodeCheckpoint(ID, 0n);
      const applied = () => waiter.confirmed();
      member.propose(requestField.leaseCheckpoint, bytes, 0, bytes.length, {
        context: backgroundContext,
        applied,
        failed: waiter.failed,
      });
    };
    const proof = { isConfirmed: true, whenConfirmed: (waiter: ReadWaiter) => waiter.confirmed() };
    this.lessor = new Lessor({
      store,
      deadlines,
      leader,
      leadership: proof,
      catchUp: member,
      revocations: new Set(),
      taskQueue: this.taskQueue,
      clearCheckpoint: forgetCheckpoint,
    });
    const admission = testAdmission(this.member.store, () => this.hasSpace);
    const nextLeaseId = () => member.nextLeaseId();
    this.methods = new Map(
      leaseMethods({
        responder: answers,
        store,
        deadlines,
        lessor: this.lessor,
        admission,
        taskQueue: this.taskQueue,
        restorer: { phase: 'none' },
        nextLeaseId,
      }),
    );
  }

  open(name: string): RecordingCall {
    const path = `/etcdserverpb.Lease/${name}`;
    const method = this.methods.get(path);
    ok(method !== undefined);
    return new RecordingCall(method, path);
  }

  /** Makes a unary call. Returns its response, or throws its status as text. */
  send<Q extends DescMessage, A extends DescMessage>(
    name: string,
    schema: Q,
    request: MessageInitShape<Q>,
    response: A,
  ) {
    const call = this.open(name);
    call.write(toBinary(schema, create(schema, request)));
    this.member.settle();
    return outcomeOf(call, response);
  }

  grant(ID: bigint, TTL: bigint) {
    return this.send('LeaseGrant', LeaseGrantRequestSchema, { ID, TTL }, LeaseGrantResponseSchema);
  }

  revoke(ID: bigint) {
    return this.send('LeaseRevoke', LeaseRevokeRequestSchema, { ID }, LeaseRevokeResponseSchema);
  }

  timeToLive(ID: bigint, keys = false) {
    return this.send('LeaseTimeToLive', LeaseTimeToLiveRequestSchema, { ID, keys }, LeaseTimeToLiveResponseSchema);
  }

  leases() {
    return this.send('LeaseLeases', LeaseLeasesRequestSchema, {}, LeaseLeasesResponseSchema);
  }

  beat(call: RecordingCall, ID: bigint): void {
    call.write(toBinary(LeaseKeepAliveRequestSchema, create(LeaseKeepAliveRequestSchema, { ID })));
  }
}

function outcomeOf<A extends DescMessage>(call: RecordingCall, schema: A): MessageShape<A> {
  ok(call.status?.code === 0, `${call.status?.code} ${call.status?.text}`);
  return fromBinary(schema, call.sent[0] ?? noBytes);
}

/** Each response as `id ttl @revision`. */
function beats(call: RecordingCall): string[] {
  return call.sent.map((bytes) => {
    const { ID, TTL, header } = fromBinary(LeaseKeepAliveResponseSchema, bytes);
    return `${ID} ${TTL} @${header?.revision}`;
  });
}

test('grant and revoke', () => {
  const server = new Server();
  const granted = server.grant(5n, 60n);
  deepEqual([granted.ID, granted.TTL, granted.error], [5n, 60n, '']);
  deepEqual([granted.header?.clusterId, granted.header?.memberId, granted.header?.raftTerm], [0xc1n, 0xa2n, 7n]);
  equal(granted.header?.revision, 1n);
  equal(server.grant(6n, -4n).TTL, 2n);
  ok(server.grant(0n, 10n).ID > 0n);
  throws(() => server.grant(5n, 10n), '9 etcdserver: lease already exists');
  throws(() => server.grant(7n, 9_000_000_001n), '11 etcdserver: too large lease TTL');
  throws(() => server.revoke(99n), '5 etcdserver: requested lease not found');
  server.member.put(utf8('b'), utf8('1'), 5n);
  server.member.put(utf8('a'), utf8('1'), 5n);
  equal(server.revoke(5n).header?.revision, 4n);
  equal(server.revoke(6n).header?.revision, 4n);
  equal(server.member.store.get(utf8('a')), undefined);
  server.hasSpace = false;
  throws(() => server.grant(8n, 10n), '8 etcdserver: mvcc: database space exceeded');
});

test('time to live, and the list of leases', () => {
  const server = new Server();
  server.grant(1n, 60n);
  server.grant(-2n, 10n);
  server.grant(3n, 30n);
  server.member.put(utf8('k2'), utf8(''), 1n);
  server.member.put(utf8('k1'), utf8(''), 1n);
  server.member.clockMs += 1500;
  const response = server.timeToLive(1n, true);
  deepEqual([response.ID, response.TTL, response.grantedTTL, response.keys.map(text)], [1n, 58n, 60n, ['k1', 'k2']]);
  deepEqual(server.timeToLive(1n).keys, []);
  const unknown = server.timeToLive(9n);
  deepEqual([unknown.ID, unknown.TTL, unknown.grantedTTL], [9n, -1n, 0n]);
  deepEqual(
    server.leases().leases.map(({ ID }) => ID),
    [-2n, 3n, 1n],
  );
  server.guard.rejections.set('', 'permissionDenied');
  throws(() => server.leases(), '7 etcdserver: permission denied');
  throws(() => server.timeToLive(1n, true), '7 etcdserver: permission denied');
  throws(() => server.grant(20n, 1n), '7 etcdserver: permission denied');
});

test('keep-alive requests are answered in order; an unknown lease has a TTL of 0', () => {
  const server = new Server();
  server.grant(1n, 60n);
  const call = server.open('LeaseKeepAlive');
  server.beat(call, 1n);
  deepEqual(beats(call), ['1 60 @1']);
  server.beat(call, 9n);
  deepEqual(beats(call), ['1 60 @1'], 'the lease may be granted in an entry that is not applied yet');
  server.member.settle();
  deepEqual(beats(call), ['1 60 @1', '9 0 @1']);
  equal(call.paused, false);
  server.member.clockMs += 59_000;
  server.beat(call, 1n);
  server.member.clockMs += 2000;
  equal(server.timeToLive(1n).TTL, 58n);
  call.method.halfClosed?.(call);
  deepEqual(call.status, { code: 0, text: '' });
});

test('a renewal resets a checkpointed TTL', () => {
  const server = new Server();
  server.grant(1n, 600n);
  const bytes = encodeCheckpoint(1n, 100n);
  server.member.propose(requestField.leaseCheckpoint, bytes, 0, bytes.length, {
    context: backgroundContext,
    applied: () => {},
    failed: () => {},
  });
  server.member.settle();
  equal(server.member.leases.initialTtlSecondsOf(0), 100);
  const call = server.open('LeaseKeepAlive');
  server.beat(call, 1n);
  deepEqual(beats(call), []);
  server.member.settle();
  deepEqual(beats(call), ['1 600 @1']);
  equal(server.member.leases.initialTtlSecondsOf(0), 600);
});

test('a keep-alive of an expired lease waits until the lease is revoked', () => {
  const server = new Server();
  server.grant(1n, 10n);
  server.member.clockMs += 10_000;
  const call = server.open('LeaseKeepAlive');
  server.beat(call, 1n);
  call.method.halfClosed?.(call);
  server.member.settle();
  deepEqual(beats(call), []);
  server.member.put(utf8('k'), utf8(''));
  server.revoke(1n);
  deepEqual(beats(call), ['1 0 @1']);
  equal(call.status?.code, 0);
});

test('a follower asks the leader, and so does a leader that steps down during a renewal', () => {
  const server = new Server();
  server.grant(1n, 10n);
  server.member.clockMs += 10_000;
  const call = server.open('LeaseKeepAlive');
  server.beat(call, 1n);
  server.member.deadlines.demote();
  server.renewals[0]?.renewed(10);
  deepEqual(beats(call), ['1 10 @1']);
  server.beat(call, 1n);
  server.renewals[1]?.failed('timeout');
  deepEqual(call.status, { code: 14, text: 'etcdserver: request timed out' });
  const question = server.open('LeaseTimeToLive');
  question.write(toBinary(LeaseTimeToLiveRequestSchema, create(LeaseTimeToLiveRequestSchema, { ID: 1n })));
  server.questions[0]?.resolved({ ttlSeconds: 7, grantedSeconds: 10, keys: noBytes });
  equal(outcomeOf(question, LeaseTimeToLiveResponseSchema).TTL, 7n);
});

test('a follower forwards a limited number of renewals at once, and answers in order', () => {
  const server = new Server();
  server.member.deadlines.demote();
  const call = server.open('LeaseKeepAlive');
  for (let id = 1n; !call.paused; id++) server.beat(call, id);
  equal(server.renewals.length, 1024);
  server.renewals[1]?.renewed(20);
  server.renewals[3]?.failed('timeout');
  deepEqual(beats(call), []);
  server.renewals[0]?.renewed(10);
  equal(call.paused, false);
  server.renewals[4]?.renewed(50);
  server.renewals[2]?.renewed(30);
  deepEqual(beats(call), ['1 10 @1', '2 20 @1', '3 30 @1']);
  equal(call.status?.code, 14);
});

test("without batches, a stream uses spare room, and gives it back for other streams' shares", (t) => {
  const server = new Server();
  t.mock.getter(server.lessor, 'lacksBatchRenewal', () => true);
  server.member.deadlines.demote();
  const fill = (call: RecordingCall) => {
    const { length } = server.renewals;
    while (!call.paused) server.beat(call, 1n);
    return server.renewals.length - length;
  };
  const [first, second] = [server.open('LeaseKeepAlive'), server.open('LeaseKeepAlive')];
  deepEqual([fill(first), fill(second)], [96, 16]);
  for (const renewal of server.renewals.slice(0, 20)) renewal.renewed(10);
  equal(fill(first), 4);
  // Answers that wait behind an unanswered renewal count too.
  for (const renewal of server.renewals.slice(21)) renewal.renewed(10);
  equal(fill(first), 16);
});

test('leadership is lost while a time to live is looked up', () => {
  const server = new Server();
  server.grant(1n, 10n);
  const call = server.open('LeaseTimeToLive');
  call.write(toBinary(LeaseTimeToLiveRequestSchema, create(LeaseTimeToLiveRequestSchema, { ID: 1n })));
  server.member.deadlines.demote();
  server.member.settle();
  deepEqual(call.status, { code: 14, text: 'etcdserver: leader changed' });
  server.member.deadlines.promote(0);
  server.member.failure = 'timeoutAppliedIndex';
  throws(() => server.timeToLive(1n), '14 etcdserver: request timed out, waiting for the applied index took too long');
});

function encodeCheckpoint(ID: bigint, remainingTTL: bigint): Uint8Array {
  const schema = LeaseCheckpointRequestSchema;
  return toBinary(schema, create(schema, { checkpoints: [{ ID, remainingTTL }] }));
}

function throws(body: () => unknown, message: string): void {
  try {
    body();
  } catch (error) {
    equal(error instanceof Error ? error.message : error, message);
    return;
  }
  ok(false, `expected: ${message}`);
}

test('very many leases, and very many keys of one lease, are listed in slices', () => {
  const server = new Server();
  const { member, taskQueue } = server;
  const many = 30_000;
  const key = (i: number) => utf8(`k${i}`);
  for (let i = 1; i <= many; i++) {
    member.leases.grant(BigInt(i) as LeaseId, 60 + ((i * 7) % many));
    member.leases.attach(1n as LeaseId, key(i));
  }
  const resultOf = (name: string, schema: DescMessage, request: Uint8Array, meanwhile: () => void) => {
    const call = server.open(name);
    call.write(request);
    member.settle();
    ok(!call.ended, 'it takes more than one turn');
    meanwhile();
    let slices = 0;
    for (; taskQueue.hasActiveTasks; slices++) runTasks(taskQueue, 0);
    ok(slices > 2, `${slices} slices`);
    return fromBinary(schema, call.sent[0] ?? noBytes);
  };
  const request = toBinary(LeaseTimeToLiveRequestSchema, create(LeaseTimeToLiveRequestSchema, { ID: 1n, keys: true }));
  const left = resultOf('LeaseTimeToLive', LeaseTimeToLiveResponseSchema, request, () => {
    // Keys attached or detached in the meantime may be listed or not. All others are listed once.
    for (let i = 1; i <= 100; i++) member.leases.detach(key(i * 100));
    for (let i = 1; i <= 100; i++) member.leases.attach(1n as LeaseId, utf8(`new${i}`));
  }) as MessageShape<typeof LeaseTimeToLiveResponseSchema>;
  const names = left.keys
    .map((each) => text(each))
    .filter((each) => !each.startsWith('new') && Number(each.slice(1)) % 100 > 0);
  equal(names.length, many - many / 100);
  equal(new Set(names).size, names.length);

  const list = resultOf('LeaseLeases', LeaseLeasesResponseSchema, noBytes, () => {
    for (let i = many - 50; i <= many; i++) member.leases.revoke(BigInt(i) as LeaseId);
  }) as MessageShape<typeof LeaseLeasesResponseSchema>;
  const ids = new Set(list.leases.map(({ ID }) => ID));
  for (let i = 1; i < many - 50; i++) ok(ids.has(BigInt(i)));
});
