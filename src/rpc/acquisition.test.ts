// Proves: the oldest key holds a lock or an election, the next one takes over when that key is deleted, a client that
// gives up waiting leaves no key behind and never takes the name from its retry, and rejections use etcd's texts.

import { deepEqual, equal, match, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { create, type DescMessage, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { requestField } from '../apply/request-field.js';
import { noBytes, text, utf8 } from '../base/bytes.js';
import { runTasks } from '../base/fixtures/run-tasks.js';
import type { LeaseId } from '../base/ids.js';
import { TaskQueue } from '../base/tasks/task-queue.js';
import { DeleteRangeRequestSchema } from '../gen/etcdserverpb/rpc_pb.js';
import {
  CampaignRequestSchema,
  CampaignResponseSchema,
  LeaderRequestSchema,
  LeaderResponseSchema,
  ProclaimRequestSchema,
  ResignRequestSchema,
} from '../gen/v3electionpb/v3election_pb.js';
import { LockRequestSchema, LockResponseSchema, UnlockRequestSchema } from '../gen/v3lockpb/v3lock_pb.js';
import { backgroundContext } from '../member/ports/member-api.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { RecordingGuard } from '../server/fixtures/recording-guard.js';
import { SoloMember } from '../server/fixtures/solo-member.js';
import { testAdmission } from '../server/fixtures/test-admission.js';
import { grpcCode } from '../wire/grpc/service.js';
import { electionMethods } from './election.js';
import { lockMethods } from './lock.js';

const services = {
  lock: ['/v3lockpb.Lock/Lock', LockRequestSchema],
  campaign: ['/v3electionpb.Election/Campaign', CampaignRequestSchema],
} as const;

class Server {
  readonly guard = Object.assign(new RecordingGuard(), { allowsAll: true });
  readonly member = new SoloMember(undefined, this.guard);
  readonly taskQueue = new TaskQueue();
  readonly #methods = new Map([...lockMethods(this.#deps()), ...electionMethods(this.#deps())]);

  #deps() {
    const { answers, store, hub } = this.member;
    const admission = testAdmission(store);
    return {
      responder: answers,
      store,
      hub,
      admission,
      taskQueue: this.taskQueue,
      nextLeaseId: () => this.member.nextLeaseId(),
    };
  }

  lease(id: bigint): bigint {
    this.member.leases.grant(id as LeaseId, 60);
    return id;
  }

  call<Q extends DescMessage>(path: string, schema: Q, request: MessageInitShape<Q>): RecordingCall {
    return this.send(path, toBinary(schema, create(schema, request)));
  }

  send(path: string, request: Uint8Array): RecordingCall {
    const call = this.begin(path, request);
    this.member.settle();
    return call;
  }

  /** Sends a request, but lets no entry be applied yet. */
  begin(path: string, request: Uint8Array): RecordingCall {
    const method = this.#methods.get(path);
    ok(method !== undefined);
    const call = new RecordingCall(method);
    call.write(request);
    return call;
  }

  /** Holds back what `action` proposes, as a paused member does. The returned function lets it through. */
  delayProposalsOf(action: () => void): () => void {
    const { member } = this;
    const { propose } = member;
    const delayed: Parameters<typeof propose>[] = [];
    member.propose = (...proposal) => void delayed.push(proposal);
    action();
    member.propose = propose;
    return () => {
      for (const proposal of delayed) member.propose(...proposal);
      member.settle();
    };
  }

  /** Reports a cancellation even if the call has ended. */
  notifyCanceled(call: RecordingCall): void {
    this.#methods.get(services.lock[0])?.canceled?.(call);
    this.member.settle();
  }

  lock(lease: bigint, name = 'l') {
    return this.call('/v3lockpb.Lock/Lock', LockRequestSchema, { name: utf8(name), lease });
  }

  unlock(key: string) {
    return this.call('/v3lockpb.Lock/Unlock', UnlockRequestSchema, { key: utf8(key) });
  }

  campaign(lease: bigint, value: string) {
    const request = { name: utf8('e'), lease, value: utf8(value) };
    return this.call('/v3electionpb.Election/Campaign', CampaignRequestSchema, request);
  }

  leader() {
    return this.call('/v3electionpb.Election/Leader', LeaderRequestSchema, { name: utf8('e') });
  }

  keys(): string[] {
    const found: string[] = [];
    this.member.store.index.scan(utf8('\0'), undefined, 0, (key) => found.push(text(key)) > 0);
    return found;
  }
}

function locked(call: RecordingCall): string {
  equal(call.status?.code, 0, call.status?.text);
  const { header, key } = fromBinary(LockResponseSchema, call.sent[0] ?? noBytes);
  return `${text(key)}@${header?.revision}`;
}

function led(bytes: Uint8Array | undefined): string {
  const { header, kv } = fromBinary(LeaderResponseSchema, bytes ?? noBytes);
  return `${text(kv?.key ?? noBytes)}=${text(kv?.value ?? noBytes)}@${header?.revision}`;
}

test('a lock passes from the oldest key to the next, one at a time', () => {
  const server = new Server();
  equal(locked(server.lock(server.lease(0xa1n))), 'l/a1@2');
  const second = server.lock(server.lease(0xa2n));
  const third = server.lock(server.lease(0xa3n));
  server.member.settle();
  equal(second.ended, false);
  equal(server.member.hub.watchers, 2);
  equal(server.unlock('l/a1').status?.code, 0);
  equal(locked(second), 'l/a2@5');
  equal(third.ended, false);
  // Deleting the holder's key frees the lock, as the end of its lease does.
  server.call('/v3lockpb.Lock/Unlock', UnlockRequestSchema, { key: utf8('l/a2') });
  equal(locked(third), 'l/a3@6');
  equal(server.member.hub.watchers, 0);
  equal(server.member.hub.streams, 0);
});

test('a client that stops waiting for a lock leaves no key behind', () => {
  const server = new Server();
  server.lock(server.lease(1n));
  const second = server.lock(server.lease(2n));
  const third = server.lock(server.lease(3n));
  second.cancel();
  server.member.settle();
  deepEqual(server.keys(), ['l/1', 'l/3']);
  equal(third.ended, false);
  server.unlock('l/1');
  equal(locked(third), 'l/3@6');
});

test('a lock with an unknown lease is refused; without a lease it gets a new one', () => {
  const server = new Server();
  deepEqual(server.lock(9n).status, { code: 2, text: 'etcdserver: requested lease not found' });
  ok(locked(server.lock(0n)).startsWith('l/7'));
  equal(server.member.leases.ttlSecondsOf(0), 60);
  server.lease(-5n);
  equal(locked(server.lock(-5n, 'other')), 'other/-5@3');
  deepEqual(server.unlock('').status, { code: 2, text: 'etcdserver: key is not provided' });
  equal(server.unlock('nothing').status?.code, 0);
});

test('a lease with the wrong wire type is an unknown field, as in Go', () => {
  // Field 2 as bytes. Its content would set the lease to 9, which does not exist.
  const request = Uint8Array.of(0x0a, 1, 0x6c, 0x12, 2, 0x10, 9);
  ok(locked(new Server().send('/v3lockpb.Lock/Lock', request)).startsWith('l/7'));
});

test('a waiting lock whose own key is lost fails when it would get the lock', () => {
  const server = new Server();
  server.lock(server.lease(1n));
  const second = server.lock(server.lease(2n));
  server.unlock('l/2');
  equal(second.ended, false);
  server.unlock('l/1');
  deepEqual(second.status, { code: 2, text: 'mutex: session is expired' });
});

test('a lock whose wait fails keeps its key, because a retry on another member may hold the lock by now', () => {
  const server = new Server();
  server.lock(server.lease(1n));
  const second = server.lock(server.lease(2n));
  server.member.failure = 'leaderChanged';
  const txn = server.member.store.begin();
  txn.deleteKey(utf8('l/1'));
  txn.end();
  server.member.turn();
  deepEqual(second.status, { code: 2, text: 'etcdserver: leader changed' });
  server.member.failure = undefined;
  server.member.settle();
  deepEqual(server.keys(), ['l/2']);
});

test('an election: campaign, lead, proclaim, resign', () => {
  const server = new Server();
  deepEqual(server.leader().status, { code: 2, text: 'election: no leader' });
  const first = server.campaign(server.lease(0x10n), 'v1');
  const { leader, header } = fromBinary(CampaignResponseSchema, first.sent[0] ?? noBytes);
  deepEqual(
    [text(leader?.name ?? noBytes), text(leader?.key ?? noBytes), leader?.rev, leader?.lease],
    ['e', 'e/10', 2n, 0x10n],
  );
  equal(header?.revision, 2n);
  const second = server.campaign(server.lease(0x11n), 'v2');
  equal(second.ended, false);
  equal(led(server.leader().sent[0]), 'e/10=v1@3');
  const proclaim = (rev: bigint, value: string) =>
    server.call('/v3electionpb.Election/Proclaim', ProclaimRequestSchema, {
      leader: { name: utf8('e'), key: utf8('e/10'), rev, lease: 0x10n },
      value: utf8(value),
    });
  equal(proclaim(2n, 'v1b').status?.code, 0);
  equal(led(server.leader().sent[0]), 'e/10=v1b@4');
  deepEqual(proclaim(9n, 'x').status, { code: 2, text: 'election: not leader' });
  // Campaigning again with another value proclaims that value.
  equal(server.campaign(0x10n, 'v1c').ended, true);
  equal(led(server.leader().sent[0]), 'e/10=v1c@5');
  const resign = (key: string, rev: bigint) =>
    server.call('/v3electionpb.Election/Resign', ResignRequestSchema, { leader: { key: utf8(key), rev } }).status?.code;
  equal(resign('e/10', 77n), 0);
  equal(second.ended, false);
  equal(resign('e/10', 2n), 0);
  equal(second.status?.code, 0);
  equal(led(server.leader().sent[0]), 'e/11=v2@6');
  const missing = server.call('/v3electionpb.Election/Resign', ResignRequestSchema, {});
  deepEqual(missing.status, { code: 2, text: '"leader" field must be provided' });
});

test('a client that stops campaigning leaves no key behind', () => {
  const server = new Server();
  server.campaign(server.lease(1n), 'a');
  const second = server.campaign(server.lease(2n), 'b');
  second.cancel();
  server.member.settle();
  deepEqual(server.keys(), ['e/1']);
});

for (const [method, error] of [
  ['lock', 'mutex: session is expired'],
  ['campaign', 'election: not leader'],
] as const) {
  /** Lease 1 holds the name. Lease 2 has called twice, and lease 3 waits behind it. */
  const queueWithRetry = () => {
    const server = new Server();
    const acquire = (lease: bigint) => server[method](lease, 'e');
    acquire(server.lease(1n));
    const [first, second, next] = [acquire(server.lease(2n)), acquire(2n), acquire(server.lease(3n))];
    return { server, acquire, first, second, next };
  };

  for (const fate of ['deleted', 'deleted and created again'])
    test(`a ${method} does not win beside the next caller after its key was ${fate}`, () => {
      const { server, acquire, first, second, next } = queueWithRetry();
      second.cancel();
      server.member.settle();
      if (fate !== 'deleted') acquire(2n);
      server.unlock('e/1');
      equal(next.status?.code, 0);
      deepEqual(first.status, { code: 2, text: error });
    });

  test(`a canceled ${method} leaves its place in the queue to its retry`, () => {
    const { server, first, second, next } = queueWithRetry();
    first.cancel();
    server.unlock('e/1');
    equal(second.status?.code, 0);
    equal(next.ended, false);
  });

  test(`a ${method} leaves no key behind if its retry is canceled too`, () => {
    const { server, first, second } = queueWithRetry();
    first.cancel();
    second.cancel();
    server.member.settle();
    deepEqual(server.keys(), ['e/1', 'e/3']);
  });

  // Requests can overtake each other, so the abandoned call may be the one that wrote last.
  for (const [abandoned, retry] of [
    ['first', 'second'],
    ['second', 'first'],
  ] as const)
    test(`the late cancellation of the ${abandoned} of two ${method} calls does not take the name from the other`, () => {
      const queue = queueWithRetry();
      const { server, next } = queue;
      const release = server.delayProposalsOf(() => queue[abandoned].cancel());
      server.unlock('e/1');
      equal(queue[retry].status?.code, 0);
      release();
      deepEqual(server.keys(), ['e/2', 'e/3']);
      equal(next.ended, false);
    });

  test(`a ${method} that is canceled after it has won keeps the name`, () => {
    const { server, acquire, first, second } = queueWithRetry();
    server.unlock('e/1');
    for (const call of [first, second, acquire(2n)]) {
      equal(call.status?.code, 0);
      server.notifyCanceled(call);
    }
    deepEqual(server.keys(), ['e/2', 'e/3']);
  });

  test(`a ${method} joins the queue anew if its key is deleted just after it has found it`, () => {
    const server = new Server();
    server[method](server.lease(1n), 'e');
    const first = server[method](server.lease(2n), 'e');
    const [path, schema] = services[method];
    const retry = server.begin(path, toBinary(schema, create(schema, { name: utf8('e'), lease: 2n })));
    first.cancel();
    server.unlock('e/1');
    equal(retry.status?.code, 0);
    deepEqual(server.keys(), ['e/2']);
  });
}

test('an abandoned campaign that wins late does not bring back its value', () => {
  const server = new Server();
  server.campaign(server.lease(1n), 'a');
  server.campaign(server.lease(2n), 'old');
  server.campaign(2n, 'new');
  server.unlock('e/1');
  match(led(server.leader().sent[0]), /^e\/2=new@/);
});

test('observe sends the current leader, each new value and each new leader', () => {
  const server = new Server();
  const call = server.call('/v3electionpb.Election/Observe', LeaderRequestSchema, { name: utf8('e') });
  deepEqual(call.sent, []);
  server.campaign(server.lease(1n), 'a');
  server.campaign(server.lease(2n), 'b');
  server.campaign(1n, 'a2');
  server.unlock('e/1');
  deepEqual(call.sent.map(led), ['e/1=a@2', 'e/1=a2@4', 'e/2=b@5']);
  call.writable = false;
  server.campaign(2n, 'b2');
  server.campaign(2n, 'b3');
  equal(call.sent.length, 3);
  call.drain();
  server.member.settle();
  deepEqual(call.sent.slice(3).map(led), ['e/2=b2@7', 'e/2=b3@7']);
  server.unlock('e/2');
  equal(call.ended, false);
  call.cancel();
  equal(server.member.hub.streams, 0);
});

test('observe tells a client to resume after a lost login or leader, and sends nothing to one without access', () => {
  const ends = (harm: (server: Server) => void) => {
    const server = new Server();
    server.member.put(utf8('e/1'), utf8('a'));
    const call = server.call('/v3electionpb.Election/Observe', LeaderRequestSchema, { name: utf8('e') });
    server.member.put(utf8('e/2'), utf8('secret'));
    server.begin(
      '/v3lockpb.Lock/Unlock',
      toBinary(UnlockRequestSchema, create(UnlockRequestSchema, { key: utf8('e/1') })),
    );
    harm(server);
    server.member.settle();
    deepEqual(call.sent.map(led), ['e/1=a@2']);
    equal(server.member.hub.streams, 0);
    return call.status?.code;
  };
  const rejecting = (error: 'invalidAuthToken' | 'permissionDenied') => (server: Server) => {
    server.guard.allowsAll = false;
    server.guard.rejections.set('read', error);
  };
  equal(ends(rejecting('invalidAuthToken')), grpcCode.unavailable);
  equal(ends(rejecting('permissionDenied')), grpcCode.ok);
  const losingLeader = ({ member }: Server) => {
    member.readIndex = (waiter) => waiter.failed('noLeader');
  };
  equal(ends(losingLeader), grpcCode.unavailable);
});

test('a leader is found among very many keys in slices, and followed from then on', () => {
  const server = new Server();
  const { member, taskQueue } = server;
  const contestants = 30_000;
  const key = (i: number) => utf8(`e/${String(i).padStart(6, '0')}`);
  // The key that sorts last is created first.
  for (let i = contestants; i > 0; i--) member.put(key(i), utf8(`v${i}`));
  const observer = server.call('/v3electionpb.Election/Observe', LeaderRequestSchema, { name: utf8('e') });
  let slices = 0;
  for (; taskQueue.hasActiveTasks; slices++) runTasks(taskQueue, 0);
  ok(slices > 2, `${slices} slices`);
  deepEqual(observer.sent.map(led), [`e/030000=v${contestants}@${contestants + 1}`]);
  member.put(key(contestants), utf8('again'));
  member.settle();
  deepEqual(observer.sent.slice(1).map(led), [`e/030000=again@${contestants + 2}`]);
});

for (const method of ['lock', 'campaign'] as const)
  test(`a ${method} that ends while its key is being created leaves that key to its retry`, () => {
    const server = new Server();
    const [path, schema] = services[method];
    const request = toBinary(schema, create(schema, { name: utf8('e'), lease: server.lease(1n) }));
    server.begin(path, request).cancel();
    const retry = server.send(path, request);
    const rival = server[method](server.lease(2n), 'e');
    equal(retry.status?.code, grpcCode.ok);
    equal(rival.ended, false);
    deepEqual(server.keys(), ['e/1', 'e/2']);
  });

test('a server that stops leaves the keys of its callers, whether they wait already or are being created', () => {
  const server = new Server();
  server.lock(server.lease(1n));
  server.campaign(1n, '');
  const [waiting, entering] = [server.lease(2n), server.lease(3n)];
  const lock = create(LockRequestSchema, { name: utf8('l'), lease: entering });
  const campaign = create(CampaignRequestSchema, { name: utf8('e'), lease: entering });
  for (const call of [
    server.lock(waiting),
    server.campaign(waiting, ''),
    server.begin('/v3lockpb.Lock/Lock', toBinary(LockRequestSchema, lock)),
    server.begin('/v3electionpb.Election/Campaign', toBinary(CampaignRequestSchema, campaign)),
  ])
    call.cancel(true);
  server.member.settle();
  deepEqual(server.keys(), ['e/1', 'e/2', 'e/3', 'l/1', 'l/2', 'l/3']);
});

test('the largest revision in a leader key is only a wrong one', () => {
  const server = new Server();
  const leader = { key: utf8('e/1'), rev: 2n ** 63n - 1n, lease: server.lease(1n) };
  equal(
    server.call('/v3electionpb.Election/Proclaim', ProclaimRequestSchema, { leader }).status?.text,
    'election: not leader',
  );
  equal(server.call('/v3electionpb.Election/Resign', ResignRequestSchema, { leader }).status?.code, grpcCode.ok);
});

const everyCandidate = toBinary(
  DeleteRangeRequestSchema,
  create(DeleteRangeRequestSchema, { key: utf8('e/'), rangeEnd: utf8('e0') }),
);

/** Begins a search that takes many slices, among candidates that have left or leave meanwhile. */
function searchAmongMany(name: string, leave: 'before' | 'meanwhile') {
  const server = new Server();
  const { member, taskQueue } = server;
  const txn = member.store.begin();
  for (let i = 0; i < 30_000; i++) txn.put(utf8(`e/m${i}`), noBytes, 0n as LeaseId);
  txn.end();
  const deleteAll = () => {
    member.propose(requestField.deleteRange, everyCandidate, 0, everyCandidate.length, {
      context: backgroundContext,
      applied() {},
      failed() {},
    });
    member.settle();
  };
  if (leave === 'before') deleteAll();
  const call = server.call(`/v3electionpb.Election/${name}`, LeaderRequestSchema, { name: utf8('e') });
  ok(taskQueue.hasActiveTasks);
  if (leave === 'meanwhile') deleteAll();
  return { member, taskQueue, call };
}

test('a search never names the second of two candidates that enter during it', () => {
  const [leader, observer] = ['Leader', 'Observe'].map((name) => {
    const { member, taskQueue, call } = searchAmongMany(name, 'before');
    // The first enters behind the search, and the second ahead of it.
    for (const key of ['e/a', 'e/z']) member.put(utf8(key), utf8('new'));
    while (taskQueue.hasActiveTasks) runTasks(taskQueue, 0);
    member.settle();
    return call;
  });
  equal(leader?.status?.text, 'election: no leader');
  deepEqual(observer?.sent.map(led), ['e/a=new@4']);
});

test('a compaction waits for a search', () => {
  const { member, taskQueue, call } = searchAmongMany('Leader', 'meanwhile');
  const { compactor } = member.store;
  compactor.schedule(member.revision);
  for (let nowMs = 0; taskQueue.hasActiveTasks; nowMs += 10) {
    for (let i = 0; i < 100; i++) compactor.step(nowMs);
    runTasks(taskQueue, nowMs);
  }
  deepEqual(call.sent.map(led), ['e/m0=@2']);
});
