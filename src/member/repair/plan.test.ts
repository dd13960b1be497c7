// Proves: a damaged member touches its files only when a peer can replace them, and refuses what it cannot repair.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import { type MemberId, noMember } from '../../base/ids.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { planRepair } from './plan.js';
import { logAfter } from './rebuild.js';
import type { PeerState } from './survey.js';

const idOf = (number: number) => BigInt(number) as MemberId;
const intact: PeerState = { kind: 'intact', applied: 100, isLeader: false };
const silent: PeerState = { kind: 'silent' };
const etcd: PeerState = { kind: 'etcd' };
const withoutLog: PeerState = { kind: 'damaged', hasLog: false };

/** This member is 1, and the others are 2, 3 and so on. */
function planOf(logStart: number | undefined, others: readonly PeerState[], mayReplay = true) {
  const members = Array.from({ length: others.length + 1 }, (_, at) => ({
    id: idOf(at + 1),
    name: '',
    peerUrls: [],
    clientUrls: [],
    isLearner: false,
  }));
  const states = new Map(others.map((state, at) => [idOf(at + 2), state]));
  return planRepair({ own: idOf(1), members, states, logStart, mayReplay });
}

test('values come from any one peer that reaches the log, and rather not from the leader', () => {
  deepEqual(planOf(50, [silent, intact]), { kind: 'fetch', sources: [3n] });
  deepEqual(planOf(50, [{ ...intact, isLeader: true }, intact]), { kind: 'fetch', sources: [3n, 2n] });
  equal(planOf(101, [intact, intact]).kind, 'wait');
  equal(planOf(0, [silent, silent]).kind, 'wait');
});

test('among Go members, values come from the own log or from the leader', () => {
  equal(planOf(0, [etcd, silent]).kind, 'replay');
  equal(planOf(0, [etcd, etcd], false).kind, 'startOver');
  equal(planOf(50, [etcd, etcd]).kind, 'startOver');
  equal(planOf(50, [etcd, silent]).kind, 'wait');
});

test('a log is given up only when the others have a quorum', () => {
  equal(planOf(undefined, [intact, etcd]).kind, 'startOver');
  equal(planOf(undefined, [intact, silent]).kind, 'wait');
  equal(planOf(undefined, [intact, { kind: 'repairing' }]).kind, 'wait');
  equal(planOf(undefined, [intact, intact, intact, withoutLog]).kind, 'startOver');
});

test('damage on a majority is refused, and so is a log without which nobody can be elected', () => {
  equal(planOf(50, [intact, { kind: 'damaged', hasLog: true }]).kind, 'refuse');
  equal(planOf(undefined, [intact, withoutLog]).kind, 'refuse');
  equal(planOf(undefined, [intact, { kind: 'abstaining' }]).kind, 'refuse');
  equal(planOf(undefined, [intact]).kind, 'refuse');
  // With this member's vote, the one that abstains gets a leader.
  equal(planOf(50, [intact, { kind: 'abstaining' }]).kind, 'fetch');
});

test("the log continues a peer's snapshot by raft's rule", () => {
  const entries = [2, 2, 3, 3].map((term, at) => ({ type: 0, term, index: 11 + at, data: noBytes }) as const);
  const hardState = { term: 3, vote: idOf(2), commit: 12 };
  const wal = { snapshot: { index: 10, term: 2, confState: undefined }, entries, hardState };
  const after = (index: number, term: number) => {
    const log = logAfter(wal, { data: noBytes, metadata: { index, term, confState: emptyConfState } });
    return log && [log.entries.map((entry) => entry.index), log.hardState];
  };
  deepEqual(after(10, 2), [[11, 12, 13, 14], hardState]);
  deepEqual(after(13, 3), [[14], { ...hardState, commit: 13 }]);
  deepEqual(after(13, 2), [[], { ...hardState, commit: 13 }]);
  deepEqual(after(20, 4), [[], { term: 4, vote: noMember, commit: 20 }]);
  equal(after(9, 2), undefined);
  equal(after(12, 1), undefined);
});
