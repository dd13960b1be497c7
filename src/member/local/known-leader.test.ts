// Proves: a member counts as an established leader only in a term that it leads and has opened. Changes are described
// in etcd's words.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { type MemberId, noMember } from '../../base/ids.js';
import { KnownLeader } from './known-leader.js';

const [own, other] = [0xa1n as MemberId, 0xa2n as MemberId];

test('a term is open once its leader has applied everything of earlier terms', () => {
  const leader = new KnownLeader(own);
  leader.set(own, 5);
  equal(leader.hasOpened(2), false);
  leader.openTerm(2);
  deepEqual([leader.hasOpened(2), leader.hasOpened(3)], [true, false]);
  leader.set(other, 7);
  deepEqual([leader.hasOpened(2), leader.isSelf, leader.electedMs], [false, false, 5]);
});

test('changes are described as etcd describes them', () => {
  const leader = new KnownLeader(own);
  equal(leader.describeChange(other), 'elected leader a2');
  leader.set(other, 0);
  equal(leader.describeChange(own), 'changed leader from a2 to a1');
  equal(leader.describeChange(noMember), 'lost leader a2');
});
