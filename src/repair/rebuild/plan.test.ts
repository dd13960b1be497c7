// Proves: a damaged member takes only data that is vouched for, and otherwise keeps its files.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { noBytes } from '../../base/bytes.js';
import { type MemberId, noMember } from '../../base/ids.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import type { HistoryResult } from '../history/history-survey.js';
import { type Agreement, chooseBlock, isSafeToHalt, type PlanInputs, planRepair } from './plan.js';
import { logAfter } from './rebuild.js';

const idOf = (number: number) => BigInt(number) as MemberId;
type Peer = HistoryResult & { hash?: number; agreement?: Agreement; isLearner?: boolean };
const position = { kind: 'intact', applied: 100, revision: 9, isLeader: false } as const;
const intact: Peer = { state: position, offersRevisions: true, isHealthy: true, hash: 7, agreement: 'agrees' };
const leader: Peer = { ...intact, state: { ...position, isLeader: true } };
const wrong: Peer = { ...intact, hash: 8, agreement: 'differs' };
const unrelated: Peer = { ...intact, agreement: 'disjoint' };
const unresponsive: Peer = { state: { kind: 'unresponsive' } };
const etcd: Peer = { state: { kind: 'etcd' }, hash: 7 };
const withoutLog: Peer = { state: { kind: 'repairing', hasLog: false } };

/** This member is 1, and the others are 2, 3 and so on. */
function clusterOf(others: readonly Peer[]) {
  const blank = { name: '', peerUrls: [], clientUrls: [] };
  const members = [unresponsive, ...others].map(({ isLearner = false }, at) => ({
    ...blank,
    id: idOf(at + 1),
    isLearner,
  }));
  return { own: idOf(1), members, survey: new Map(others.map((peer, at) => [idOf(at + 2), peer])) };
}

/** Supplies the evidence that the plan asks for. Returns the sources of a database, or the kind of the plan. */
function planOf(logStart: number | undefined, others: readonly Peer[], more: Partial<PlanInputs> = {}): string {
  const cluster = clusterOf(others);
  const plan = planRepair({
    ...cluster,
    logStartIndex: logStart,
    applied: 60,
    damagedBlockCount: 0,
    hashDiffers: false,
    ...more,
  });
  const peers = 'peers' in plan ? plan.peers : [];
  const hashes = new Map(peers.map((id) => [id, cluster.survey.get(id)?.hash ?? 0]));
  const agreements = new Map(peers.map((id) => [id, cluster.survey.get(id)?.agreement ?? 'unresponsive']));
  if (plan.kind === 'compareHashes') return planOf(logStart, others, { ...more, hashes });
  if (plan.kind === 'compareRevisions') return planOf(logStart, others, { ...more, agreements });
  return plan.kind === 'fetch' ? plan.sources.join() : plan.kind;
}

test('values come from a peer that reaches the log, and rather not from the leader', () => {
  equal(planOf(50, [leader, intact]), '3,2');
  equal(planOf(101, [intact, intact]), 'wait');
  equal(planOf(50, [unresponsive, unresponsive]), 'wait');
  equal(planOf(0, [unresponsive, unresponsive]), 'replay');
  equal(planOf(50, [intact, intact], { damagedBlockCount: 1 }), 'rewriteBlocks');
  equal(planOf(50, [intact, intact], { damagedBlockCount: 5000 }), '2,3');
  equal(
    planOf(50, [{ ...withoutLog, offersRevisions: true }, unresponsive], { damagedBlockCount: 5000 }),
    'rewriteBlocks',
  );
});

test('without a quorum of witnesses, a source must agree with what the member can read', () => {
  equal(planOf(50, [unresponsive, intact]), '3');
  equal(planOf(50, [leader, wrong]), '2');
  equal(planOf(50, [unresponsive, wrong]), 'wait');
  equal(planOf(50, [intact, { ...intact, hash: 8 }]), 'wait');
  equal(planOf(50, [wrong, { ...wrong, isCopy: true }]), 'wait');
  equal(planOf(50, [wrong, unresponsive, { ...wrong, isLearner: true }]), 'wait');
  equal(planOf(50, [unresponsive, unresponsive, { ...intact, isLearner: true }]), '4');
  equal(planOf(50, [{ ...withoutLog, mayBeIntact: true }, unrelated]), 'wait');
  equal(planOf(50, [leader, intact], { hashes: new Map() }), 'wait');
  equal(planOf(50, [unrelated, unrelated], { hashes: new Map() }), 'wait');
  equal(planOf(50, [intact, { ...intact, isCopy: true, isCorrupt: true }]), 'wait');
  equal(planOf(50, [unresponsive, unrelated]), 'wait');
  equal(planOf(50, [withoutLog, unrelated]), '3');
  equal(planOf(50, [unresponsive, intact], { hashDiffers: true }), 'wait');
  const copy = { ...intact, isCopy: true };
  equal(planOf(50, [intact, copy], { hashDiffers: true }), '2,3');
  equal(planOf(50, [copy, copy], { hashDiffers: true }), 'wait');
  equal(planOf(50, [intact, copy, copy, unresponsive], { hashDiffers: true }), 'wait');
});

test('peers that have compacted the end of the history are compared by their revisions', () => {
  const unsure = (agreement: Agreement): Peer => ({ ...intact, history: 'unknown', agreement });
  equal(planOf(50, [unsure('forked'), unsure('forked')], { damagedBlockCount: 1 }), 'conflict');
  equal(planOf(50, [unsure('forked'), unresponsive]), 'wait');
  equal(planOf(50, [unsure('agrees'), unsure('agrees')]), '2,3');
});

test('among Go members, values come from the own log or from the leader', () => {
  equal(planOf(0, [etcd, unresponsive]), 'replay');
  equal(planOf(0, [etcd, etcd], { hashDiffers: true }), 'startOver');
  equal(planOf(50, [etcd, etcd]), 'startOver');
  equal(planOf(50, [etcd, { ...etcd, hash: 8 }]), 'wait');
  equal(planOf(50, [etcd, unresponsive]), 'wait');
});

test('a log is given up only when the others have a quorum, the same history, and a leader that is vouched for', () => {
  equal(planOf(undefined, [intact, etcd]), 'startOver');
  equal(planOf(undefined, [intact, intact, intact, withoutLog]), 'startOver');
  const behind: Peer = { ...intact, history: 'behind' };
  for (const others of [[intact], [intact, unresponsive], [intact, withoutLog], [behind, behind]])
    equal(planOf(undefined, others), 'wait');
  equal(planOf(undefined, [intact, { ...wrong, state: leader.state }]), 'wait');
  equal(planOf(undefined, [intact, { ...leader, history: 'conflict' }]), 'conflict');
});

test('a block needs its own checksum, or a quorum of witnesses', () => {
  const [one, other] = [1, 2].map((byte) => ({ bytes: Uint8Array.of(byte), isProven: false }));
  const chosen = (others: Peer[], ...candidates: (typeof one)[]) =>
    chooseBlock(clusterOf(others), new Map(candidates.map((each, at) => [idOf(at + 2), each])))?.[0];
  equal(chosen([intact, intact], one, one), 1);
  equal(chosen([intact, intact], one, other), undefined);
  equal(chosen([intact, { ...intact, isCopy: true }], one, one), undefined);
  equal(chosen([intact, intact], one, other && { ...other, isProven: true }), 2);
});

test('a member that can serve halts for its repair only if the others keep their quorum', () => {
  deepEqual(
    [[intact, intact], [intact], [intact, unresponsive], [intact, withoutLog]].map((others) =>
      isSafeToHalt(clusterOf(others)),
    ),
    [true, true, false, false],
  );
});

test('a member that can serve does not count on a voter that has yet to catch up', () => {
  equal(isSafeToHalt(clusterOf([leader, { ...intact, isStarting: true }])), false);
  equal(isSafeToHalt(clusterOf([{ ...leader, needingSnapshot: ['3'] }, intact])), false);
  equal(isSafeToHalt(clusterOf([leader, intact, intact, { ...intact, isStarting: true }])), true);
});

test('a learner is a source only if the voters cannot help, and then after the sound ones', () => {
  const learner = { ...intact, isLearner: true };
  equal(planOf(50, [learner, leader, intact]), '4,3');
  equal(planOf(50, [{ ...learner, hash: 8 }, leader, { ...intact, isCopy: true }]), 'wait', 'a copy is no witness');
  const hashes = new Map([[idOf(3), 7]]);
  equal(
    planOf(50, [learner, { ...leader, agreement: 'disjoint' }, withoutLog], { hashes }),
    '3',
    'it cannot be compared',
  );
  equal(planOf(50, [learner, leader, { ...intact, hasLatentDamage: true }]), '3,2,4');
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
