// Proves: with --force-new-cluster, a member keeps its whole log, except from an uncommitted removal of itself on, and
// removes all other members. It raises its revision exactly if it may lack acknowledged writes.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberId } from '../../base/ids.js';
import { encodeContext } from '../../cluster/member.js';
import { MembershipStore } from '../../cluster/store.js';
import { decodeConfChange, encodeConfChange } from '../../raft/conf-change-codec.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { type ConfChangeType, confChangeType, type Entry } from '../../wire/raftpb/types.js';
import { forceSingleMember } from './force-new.js';
import { emptyLog, type RecoveredLog } from './recovered-log.js';

const id = (n: bigint) => n as MemberId;
const put = (index: number): Entry => ({ type: 0, term: 3, index, data: new Uint8Array(1) });
const { addNode, addLearnerNode, removeNode } = confChangeType;

function confChange(type: ConfChangeType, n: bigint, isPromote = false) {
  const peerUrls = [`http://localhost:${2378n + n}`];
  const member = { id: id(n), peerUrls, isLearner: type === addLearnerNode, name: '', clientUrls: [] };
  return { id: 1n, type, nodeId: id(n), context: encodeContext({ member, isPromote }) };
}
const change = (index: number, type: ConfChangeType, n: bigint, isPromote = false): Entry => ({
  ...encodeConfChange(confChange(type, n, isPromote)),
  term: 3,
  index,
});

/** Forces member 1, whose values have the voters of the log's snapshot, and checks that it ends as the only voter. */
function force(recovered: RecoveredLog, index: number) {
  const store = () => {
    const members = new MembershipStore(9);
    for (const voter of recovered.snapshot.confState?.voters ?? []) members.apply(confChange(addNode, voter));
    return members;
  };
  const forced = forceSingleMember(recovered, { index, members: store() }, id(1n));
  const members = store();
  for (const entry of forced.recovered.entries) {
    const decoded = entry.type === 0 ? undefined : decodeConfChange(entry);
    if (decoded !== undefined && 'nodeId' in decoded && members.validate(decoded) === undefined) members.apply(decoded);
  }
  deepEqual(
    members.list().map((member) => [member.id, member.isLearner]),
    [[1n, false]],
  );
  return forced;
}

function log(entries: readonly Entry[], commit: number, voters: readonly bigint[] = []): RecoveredLog {
  const confState = { ...emptyConfState, voters: voters.map(id) };
  const snapshot = { ...emptyLog.snapshot, index: (entries[0]?.index ?? 1) - 1, confState };
  return { snapshot, hardState: { term: 3, vote: id(2n), commit }, entries };
}

const said = (entries: readonly Entry[]) =>
  entries.map((entry) => {
    const decoded = decodeConfChange(entry);
    return decoded !== undefined && 'nodeId' in decoded ? [entry.index, entry.term, decoded.type, decoded.nodeId] : [];
  });

test('three members, one of them a learner, and uncommitted entries', () => {
  const entries = [
    change(1, addNode, 1n),
    change(2, addNode, 2n),
    change(3, addLearnerNode, 3n),
    put(4),
    put(5),
    put(6),
  ];
  const forced = force(log(entries, 4), 0);
  deepEqual(said(forced.batch.entries), [
    [7, 4, removeNode, 2n],
    [8, 4, removeNode, 3n],
  ]);
  deepEqual(forced.batch.hardState, { term: 4, vote: 1n, commit: 8 });
  deepEqual(forced.recovered.entries, [...entries, ...forced.batch.entries]);
  deepEqual([forced.unconfirmed, forced.discarded], [2, 0]);
});

test('an uncommitted removal of the member is dropped with all that follows it', () => {
  const entries = [put(8), put(9), change(10, removeNode, 1n), put(11)];
  const forced = force(log(entries, 8, [1n, 2n]), 8);
  deepEqual(said(forced.batch.entries), [[10, 4, removeNode, 2n]]);
  deepEqual(forced.recovered.entries, [...entries.slice(0, 2), ...forced.batch.entries]);
  deepEqual([forced.unconfirmed, forced.discarded], [1, 2]);
});

test('uncommitted changes of other members count', () => {
  const forced = force(log([put(8), change(9, removeNode, 2n), change(10, addNode, 4n)], 8, [1n, 2n, 3n]), 8);
  deepEqual(said(forced.batch.entries), [
    [11, 4, removeNode, 3n],
    [12, 4, removeNode, 4n],
  ]);
});

test('the removals have a later term than an entry whose hard state was torn off', () => {
  const forced = force(log([put(8), { ...put(9), term: 5 }], 8, [1n, 2n]), 8);
  deepEqual(said(forced.batch.entries), [[10, 6, removeNode, 2n]]);
  deepEqual(forced.batch.hardState, { term: 6, vote: 1n, commit: 10 });
});

test('a forced start that was interrupted before its hard state is completed', () => {
  const forced = force(log([put(8), { ...change(9, removeNode, 2n), term: 4 }], 8, [1n, 2n]), 8);
  deepEqual([forced.batch.entries, forced.batch.hardState?.term, forced.batch.hardState?.commit], [[], 4, 9]);
});

test('applied entries count as committed, even if the log does not say so', () => {
  const forced = force(log([put(8), put(9)], 8, [1n]), 9);
  deepEqual(forced.batch.entries, []);
  deepEqual(forced.recovered.hardState, { term: 3, vote: 2n, commit: 9 });
  equal(forced.discarded, 0);
});

test('a member that was removed is refused, because its id can never return', () => {
  throws(() => force(log([change(8, removeNode, 1n)], 8, [1n, 2n]), 7), /cannot use member 1, because it was removed/);
});

test('a learner is promoted first', () => {
  const forced = force(log([change(8, addLearnerNode, 1n)], 8, [2n]), 7);
  deepEqual(said(forced.batch.entries), [
    [9, 4, addNode, 1n],
    [10, 4, removeNode, 2n],
  ]);
});

test('a change that was refused does not count', () => {
  const forced = force(log([change(8, addLearnerNode, 1n), change(9, addNode, 1n)], 9, [2n]), 7);
  equal(forced.batch.entries.length, 2);
});

test('a member that its log does not know yet adds itself, with a URL that no other has', () => {
  const forced = force(log([put(8)], 8, [2n]), 8);
  deepEqual(said(forced.batch.entries), [
    [9, 4, addNode, 1n],
    [10, 4, removeNode, 2n],
  ]);
});

test('a member that is already alone keeps its log, and only entries that needed another voter are unconfirmed', () => {
  const alone = force(log([put(8), put(9), put(10)], 8, [1n]), 8);
  deepEqual([alone.unconfirmed, alone.recovered.hardState?.commit, alone.batch.entries], [0, 10, []]);

  const withLearner = log([put(8), change(9, addLearnerNode, 2n), put(10)], 8, [1n]);
  deepEqual(said(force(withLearner, 8).batch.entries), [[11, 4, removeNode, 2n]]);

  const joined = force(log([put(8), put(9), change(10, addNode, 2n), put(11)], 8, [1n]), 8);
  equal(joined.unconfirmed, 1);
  deepEqual(said(joined.batch.entries), [[12, 4, removeNode, 2n]]);
});

test('a member may lack writes exactly if the others could have had a quorum without it', () => {
  const cases: readonly [string, RecoveredLog, boolean][] = [
    ['alone', log([put(8)], 8, [1n]), false],
    ['alone with a learner', log([change(8, addLearnerNode, 2n)], 8, [1n]), false],
    ['one of two voters', log([put(8), put(9)], 8, [1n, 2n]), false],
    ['one of three voters', log([put(8)], 8, [1n, 2n, 3n]), true],
    ['one of four voters', log([put(8)], 8, [1n, 2n, 3n, 4n]), true],
    ['a learner', log([change(8, addLearnerNode, 1n)], 8, [2n]), true],
    ['unknown to its own log', log([put(8)], 8, [2n]), true],
    ['a third voter was removed', log([change(8, removeNode, 3n), put(9)], 8, [1n, 2n, 3n]), false],
    ['a third voter may have been removed', log([put(8), change(9, removeNode, 3n)], 8, [1n, 2n, 3n]), true],
    ['a third voter may have been added', log([put(8), change(9, addNode, 3n)], 8, [1n, 2n]), true],
    ['it may have been removed', log([put(8), change(9, removeNode, 1n)], 8, [1n, 2n]), true],
  ];
  for (const [what, recovered, expected] of cases) equal(force(recovered, 7).mayLackWrites, expected, what);
});

test("a raised revision gets a new index and term, even if an older release's torn start left nobody to remove", () => {
  const torn = [put(8), { ...change(9, removeNode, 2n), term: 4 }, { ...change(10, removeNode, 3n), term: 4 }];
  const { mayLackWrites, recovered } = force(log(torn, 8, [1n, 2n, 3n]), 8);
  deepEqual([mayLackWrites, recovered.hardState], [true, { term: 5, vote: 1n, commit: 11 }]);
});
