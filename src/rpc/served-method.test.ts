// Proves: a stream that requires a leader ends when there has been none for three election timeouts, and no sooner.
// Messages that arrive while the store is being replaced are delivered afterwards, in order.

import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { Credentials } from '../auth/caller.js';
import { allowAllGuard } from '../auth/guard.js';
import { type Bytes, utf8 } from '../base/bytes.js';
import { type MemberId, noMember } from '../base/ids.js';
import type { ReadWaiter } from '../member/ports/member-api.js';
import { RecordingCall } from '../server/fixtures/recording-call.js';
import { testDecisions } from '../server/fixtures/test-admission.js';
import type { Call, Method } from '../wire/grpc/service.js';
import { FairShares } from './clients/fair-shares.js';
import { Meter } from './clients/meter.js';
import { WaitQueue } from './clients/wait-queue.js';
import { LeaderMonitor } from './leader-monitor.js';
import { ServedMethod } from './served-method.js';

const one = 1n as MemberId;
const noLeader = { code: 14, text: 'etcdserver: no leader' };

class Seen implements Method {
  readonly events: string[] = [];

  constructor(readonly kind: Method['kind']) {}

  open(): void {
    this.events.push('open');
  }

  message(_: Call, bytes: Bytes, start: number, end: number): void {
    this.events.push(String.fromCharCode(...bytes.subarray(start, Math.min(end, start + 9))));
  }

  halfClosed(): void {
    this.events.push('halfClosed');
  }

  canceled(): void {
    this.events.push('canceled');
  }
}

class Store {
  get current() {
    return this.active ? 'restoring' : 'running';
  }

  active = false;
  #waiting: (() => void)[] = [];

  afterInstall(then: () => void): void {
    if (this.active) this.#waiting.push(then);
    else then();
  }

  end(): void {
    this.active = false;
    for (const then of this.#waiting.splice(0)) then();
  }
}

/** A guard to which the token `5` says that entry 5 created it. */
class Logins {
  allowsAll = true;

  loginIndex(call: Credentials): number {
    return Number(call.metadata('token') ?? 0);
  }
}

class Reader {
  applied = 4;
  readonly reads: ReadWaiter[] = [];

  readIndex(waiter: ReadWaiter): void {
    this.reads.push(waiter);
  }
}

function served(kind: Method['kind'] = 'bidi') {
  const raft = { leader: one };
  const leaders = new LeaderMonitor(raft);
  const store = new Store();
  const seen = new Seen(kind);
  const waiting = new WaitQueue({ bytesMax: 64 << 20, requestTimeoutMs: 7000, decisions: testDecisions() });
  const guard = new Logins();
  const member = new Reader();
  return {
    raft,
    leaders,
    store,
    seen,
    method: new ServedMethod(seen, {
      mode: store,
      restorer: store,
      boundary: {
        handleError: (cause) => {
          throw cause;
        },
      },
      leaderMonitor: leaders,
      queue: waiting,
      decisions: testDecisions(),
      meter: new Meter(allowAllGuard, 0),
      shares: new FairShares({
        queue: waiting,
        busyMs: () => 0,
        decisions: testDecisions(),
        writeBytesMax: 128 << 20,
      }),
      guard,
      member,
    }),
    waiting,
    guard,
    member,
  };
}

test('only streams that require a leader end, after three checks in a row without one', () => {
  const { raft, leaders, seen, method } = served();
  const careful = new RecordingCall(method, '/w', { hasleader: 'true' });
  const careless = new RecordingCall(method, '/w');
  const canceled = new RecordingCall(method, '/w', { hasleader: 'true' });
  canceled.cancel();
  equal(leaders.streamCount, 1);
  leaders.check();
  raft.leader = noMember;
  for (let checks = 0; checks < 2; checks++) leaders.check();
  raft.leader = one;
  leaders.check();
  raft.leader = noMember;
  for (let checks = 0; checks < 2; checks++) leaders.check();
  equal(careful.status, undefined);
  leaders.check();
  deepEqual(careful.status, noLeader);
  equal(careless.status, undefined);
  deepEqual(seen.events, ['open', 'open', 'open', 'canceled', 'canceled']);
  equal(leaders.streamCount, 0);
});

test('a stream that requires a leader is refused if there is none', () => {
  const { raft, seen, method } = served();
  raft.leader = noMember;
  deepEqual(new RecordingCall(method, '/w', { hasleader: 'true' }).status, noLeader);
  equal(new RecordingCall(method, '/w').status, undefined);
  deepEqual(seen.events, ['open']);
});

test('messages wait while the store is being replaced', () => {
  const { store, seen, method } = served();
  const call = new RecordingCall(method, '/w');
  const other = new RecordingCall(method, '/w');
  call.write(utf8('a'));
  store.active = true;
  const bytes = utf8('b');
  call.write(bytes);
  bytes[0] = 0;
  other.write(utf8('x'));
  other.cancel();
  call.write(utf8('c'));
  method.halfClosed(call);
  deepEqual(seen.events.slice(2), ['a', 'canceled']);
  store.end();
  call.write(utf8('d'));
  deepEqual(seen.events.slice(4), ['b', 'c', 'halfClosed', 'd']);
});

test('the memory of waiting messages is bounded', () => {
  const { store, seen, method, waiting } = served('unary');
  store.active = true;
  const calls = Array.from({ length: 70 }, () => new RecordingCall(method, '/p'));
  for (const call of calls) call.write(new Uint8Array(1 << 20));
  equal(calls.filter(({ status }) => status?.text === 'etcdserver: too many requests').length, 6);
  store.end();
  equal(seen.events.length, 70 + 64);
  equal(waiting.bytes, 0);
});

test('messages wait for the login that created their token, and for nothing longer', () => {
  const { seen, method, guard, member, waiting } = served();
  guard.allowsAll = false;
  const known = new RecordingCall(method, '/w', { token: '4' });
  const early = new RecordingCall(method, '/w', { token: '5' });
  const canceled = new RecordingCall(method, '/w', { token: '5' });
  seen.events.length = 0;
  early.write(utf8('a'));
  canceled.write(utf8('x'));
  known.write(utf8('b'));
  canceled.cancel();
  // The entry is applied, but the first message still waits.
  member.applied = 5;
  early.write(utf8('c'));
  method.halfClosed(early);
  deepEqual(seen.events, ['b', 'canceled']);
  for (const read of member.reads.splice(0)) read.confirmed();
  deepEqual(seen.events.slice(2), ['a', 'c', 'halfClosed']);
  equal(waiting.bytes, 0);

  // A made-up token names an entry that may never exist.
  const forger = new RecordingCall(method, '/w', { token: '9999999999' });
  forger.write(utf8('f'));
  for (const read of member.reads.splice(0)) read.confirmed();
  equal(seen.events.at(-1), 'f');
  const unlucky = new RecordingCall(method, '/w', { token: '9999999999' });
  unlucky.write(utf8('u'));
  for (const read of member.reads.splice(0)) read.failed('timeout');
  deepEqual([unlucky.status?.text, waiting.bytes], ['etcdserver: request timed out', 0]);
});

test('without a leader, a call that requires one does not wait for its login', () => {
  const { raft, method, guard } = served('unary');
  guard.allowsAll = false;
  raft.leader = noMember;
  const call = new RecordingCall(method, '/w', { token: '5', hasleader: 'true' });
  call.write(utf8('a'));
  equal(call.status?.text, 'etcdserver: no leader');
});

test('a call that requires a leader, and loses it while it waits for its login, is told so', () => {
  const { method, guard, member } = served('unary');
  guard.allowsAll = false;
  const call = new RecordingCall(method, '/w', { token: '5', hasleader: 'true' });
  call.write(utf8('a'));
  for (const read of member.reads) read.failed('timeout');
  equal(call.status?.text, 'etcdserver: no leader');
});
