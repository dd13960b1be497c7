// Proves: a starting member shortens its election timeout once it is connected to two others, but not if it knows a
// leader or leads itself.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { type MemberId, noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import { ElectionAdvance } from './election-advance.js';

const options = { electionMs: 1000, heartbeatMs: 100, initialElectionTickAdvance: true };

function begin(overrides: Partial<typeof options> = {}) {
  const advanced: number[] = [];
  const active = new Set<bigint>();
  const member = {
    memberId: 1n as MemberId,
    leader: noMember,
  };
  const loop = { advance: (ticks: number) => advanced.push(ticks) };
  const list = () =>
    [1n, 2n, 3n].map((id) => ({ id: id as MemberId, name: '', peerUrls: [], clientUrls: [], isLearner: false }));
  const peers = { activeSinceMs: (id: MemberId) => (active.has(id) ? 0 : undefined) };
  const advance = new ElectionAdvance(
    { ...options, ...overrides },
    { member, loop, members: { list }, peers, log: silentLogger },
  );
  advance.tick(0);
  return { advance, advanced, active, member };
}

test('the timeout is shortened once, when two others are connected', () => {
  const { advance, advanced, active } = begin();
  active.add(2n);
  advance.tick(100);
  deepEqual(advanced, []);
  active.add(3n);
  advance.tick(200);
  advance.tick(300);
  deepEqual(advanced, [8]);
});

test('a member that has known a leader never shortens its timeout', () => {
  const { advance, advanced, active, member } = begin();
  member.leader = 2n as MemberId;
  advance.tick(100);
  member.leader = noMember;
  active.add(2n).add(3n);
  advance.tick(200);
  deepEqual(advanced, []);
});

test('connections that come too late, or a disabled option, change nothing', () => {
  const { advance, advanced, active } = begin();
  active.add(2n).add(3n);
  advance.tick(5000);
  advance.tick(5100);
  deepEqual(advanced, []);
  const other = begin({ initialElectionTickAdvance: false });
  other.active.add(2n).add(3n);
  other.advance.tick(100);
  deepEqual(other.advanced, []);
});
