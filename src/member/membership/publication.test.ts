// Proves: a member publishes itself through the leader, and repeats that with each new leader and after a snapshot. It
// is done when any of these proposals was applied.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { RequestField } from '../../apply/request-field.js';
import { type ClusterId, type MemberId, noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import type { ProposalWaiter } from '../ports/member-api.js';
import { Mode } from '../ports/mode.js';
import { Publication } from './publication.js';

class FakeMember {
  readonly memberId = 1n as MemberId;
  readonly clusterId = 1n as ClusterId;
  readonly requestTimeoutMs = 7000;
  leader: MemberId = noMember;
  term = 1;
  readonly waiters: ProposalWaiter[] = [];
  propose(_field: RequestField, _bytes: Uint8Array, _start: number, _end: number, waiter: ProposalWaiter): void {
    this.waiters.push(waiter);
  }
  leads(id: bigint, term: number): void {
    this.leader = id as MemberId;
    this.term = term;
  }
}

function begin() {
  const member = new FakeMember();
  const mode = new Mode();
  const publication = new Publication(
    { name: 'a', clientUrls: [] },
    { member, mode, log: silentLogger, mayStart: () => true },
  );
  const restore = {
    begin: () => mode.enter('restoring'),
    end() {
      mode.enter('running');
      publication.restoreEnded();
    },
  };
  const results: string[] = [];
  publication.whenDone(() => results.push('done'));
  return { member, publication, results, restore };
}

test('each leader is asked once, and the callback runs once', () => {
  const { member, publication, results } = begin();
  publication.tick();
  equal(member.waiters.length, 0);
  member.leads(2n, 2);
  publication.tick();
  publication.tick();
  equal(member.waiters.length, 1);
  member.leads(3n, 3);
  publication.tick();
  equal(member.waiters.length, 2);
  member.waiters[0]?.failed('timeout');
  publication.tick();
  equal(member.waiters.length, 2, 'the next leader has already been asked');
  member.waiters[1]?.applied({ kind: 'done', revision: 1 });
  member.leads(2n, 4);
  publication.tick();
  deepEqual([publication.done, results, member.waiters.length], [true, ['done'], 2]);
});

test('a proposal to the previous leader counts if it is applied after all', () => {
  const { member, publication, results } = begin();
  member.leads(2n, 2);
  publication.tick();
  member.leads(3n, 3);
  publication.tick();
  member.waiters[0]?.applied({ kind: 'done', revision: 1 });
  member.waiters[1]?.failed('timeout');
  deepEqual([publication.done, results], [true, ['done']]);
});

test('a leader that failed to publish the member is asked again', () => {
  const { member, publication, results } = begin();
  member.leads(2n, 2);
  publication.tick();
  member.waiters[0]?.failed('timeout');
  publication.tick();
  equal(member.waiters.length, 2);
  deepEqual(results, []);
});

test('after a snapshot, the current leader is asked again, but not while the snapshot is installed', () => {
  const { member, publication, results, restore } = begin();
  member.leads(2n, 2);
  publication.tick();
  restore.begin();
  member.leads(3n, 3);
  publication.tick();
  equal(member.waiters.length, 1);
  restore.end();
  equal(member.waiters.length, 2);
  publication.tick();
  restore.begin();
  member.leads(noMember, 3);
  restore.end();
  equal(member.waiters.length, 2, 'there is no leader');
  member.leads(3n, 3);
  publication.tick();
  publication.tick();
  equal(member.waiters.length, 3);
  for (const lost of [0, 1]) member.waiters[lost]?.failed('timeout');
  publication.tick();
  equal(member.waiters.length, 3, 'the last proposal is still pending');
  member.waiters[2]?.applied({ kind: 'done', revision: 1 });
  restore.begin();
  restore.end();
  deepEqual([publication.done, results, member.waiters.length], [true, ['done'], 3]);
});

test('a proposal from before a snapshot counts if it is applied after it', () => {
  const { member, publication, results, restore } = begin();
  member.leads(2n, 2);
  publication.tick();
  restore.begin();
  restore.end();
  equal(member.waiters.length, 2);
  member.waiters[0]?.applied({ kind: 'done', revision: 1 });
  member.waiters[1]?.applied({ kind: 'done', revision: 1 });
  deepEqual([publication.done, results], [true, ['done']]);
});
