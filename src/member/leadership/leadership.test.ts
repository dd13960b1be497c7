// Proves: after a quorum has confirmed a leader, it acts as one for less than an election timeout, and not if another
// leads by then.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ReadWaiter } from '../ports/member-api.js';
import { Leadership } from './leadership.js';

class FakeMember {
  clockMs = 0;
  isLeader = true;
  isTransferring = false;
  term = 5;
  readonly rounds: ReadWaiter[] = [];
  readonly results: string[] = [];
  readonly leadership = new Leadership(this, { heartbeatMs: 100, electionMs: 1000 });

  nowMs(): number {
    return this.clockMs;
  }

  readIndex(waiter: ReadWaiter): void {
    this.rounds.push(waiter);
  }

  confirm(name: string): void {
    this.leadership.whenConfirmed({
      confirmed: () => this.results.push(`${name} yes`),
      failed: (error) => this.results.push(`${name} ${error}`),
    });
  }
}

test('a confirmation is valid from the moment of the question', () => {
  const member = new FakeMember();
  equal(member.leadership.isConfirmed, false);
  member.confirm('a');
  member.clockMs = 500;
  member.confirm('b');
  member.rounds.shift()?.confirmed();
  member.clockMs = 799;
  member.confirm('c');
  equal(member.rounds.length, 1);
  member.clockMs = 800;
  equal(member.leadership.isConfirmed, false);
  member.rounds.shift()?.confirmed();
  member.clockMs = 1299;
  equal(member.leadership.isConfirmed, true);
  member.clockMs = 1300;
  member.confirm('d');
  member.rounds.shift()?.failed('timeout');
  deepEqual(member.results, ['a yes', 'c yes', 'b yes', 'd notPrimaryLessor']);
});

test('a deposed leader is not confirmed, and a late answer to an old question does not count for long', () => {
  const member = new FakeMember();
  member.confirm('a');
  member.clockMs = 5000;
  member.rounds.shift()?.confirmed();
  equal(member.leadership.isConfirmed, false);
  member.confirm('b');
  member.isLeader = false;
  member.rounds.shift()?.confirmed();
  deepEqual(member.results, ['a yes', 'b notPrimaryLessor']);
});

test('once a transfer has begun, the leader asks every time until the next term', () => {
  const member = new FakeMember();
  member.confirm('a');
  member.rounds.shift()?.confirmed();
  equal(member.leadership.isConfirmed, true);
  member.isTransferring = true;
  equal(member.leadership.isConfirmed, false);
  member.leadership.tick();
  member.isTransferring = false;
  member.confirm('b');
  member.rounds.shift()?.confirmed();
  equal(member.leadership.isConfirmed, false);
  member.term = 6;
  member.confirm('c');
  deepEqual(member.results, ['a yes', 'b yes', 'c yes']);
  member.clockMs = 900;
  equal(member.leadership.isConfirmed, false);
});

test('a member that knows that it does not lead asks nobody', () => {
  const member = new FakeMember();
  member.isLeader = false;
  member.confirm('a');
  deepEqual([member.results, member.rounds], [['a notPrimaryLessor'], []]);
});
