// Proves: the members are taken from where the etcd that wrote them would take them, and raft's voters follow them.
import { deepEqual, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { uint64Bytes, utf8 } from '../../base/bytes.js';
import { idToHex, type MemberId } from '../../base/ids.js';
import { encodeContext, encodeMember, type Member } from '../../cluster/member.js';
import { encodeSnapshotImage } from '../../cluster/snapshot-image.js';
import { MembershipStore } from '../../cluster/store.js';
import { appliedKey, buckets, confStateKey, storageVersionKey } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { encodeConfChange } from '../../raft/conf-change-codec.js';
import { emptyConfState } from '../../raft/memory-storage.js';
import { type ConfChange, confChangeType } from '../../wire/raftpb/types.js';
import { decodeConfState, encodeConfState } from './conf-state-record.js';
import { reconcileMembers, repairConfState, withoutRejectedLearners } from './etcd-membership.js';
import { loadMembers } from './recorded-members.js';

const member = (id: bigint, isLearner = false): Member => ({
  id: id as MemberId,
  peerUrls: [`http://m${id}:2380`],
  isLearner,
  name: `m${id}`,
  clientUrls: [`http://m${id}:2379`],
});

function database(members: readonly Member[], voters: readonly bigint[], version?: string): MemoryValues {
  const values = new MemoryValues();
  for (const each of members) values.setRecord(buckets.members, utf8(idToHex(each.id)), encodeMember(each));
  values.setRecord(buckets.meta, confStateKey, encodeConfState({ ...emptyConfState, voters: voters as MemberId[] }));
  if (version !== undefined) values.setRecord(buckets.meta, storageVersionKey, utf8(version));
  return values;
}

function imageOf(members: readonly Member[]) {
  const store = new MembershipStore(9);
  for (const each of members) store.load(buckets.members, idToHex(each.id), encodeMember(each));
  return encodeSnapshotImage(store);
}

function found(values: MemoryValues) {
  const store = new MembershipStore(9);
  loadMembers(values, store);
  const { voters, learners } = decodeConfState(values.getRecord(buckets.meta, confStateKey) ?? utf8('{}'));
  return { members: store.list(), voters, learners };
}

for (const version of [undefined, '3.5.0'])
  test(`etcd 3.5 has its members in the snapshot and the log, whatever a database of version ${version} says`, () => {
    const values = database([{ ...member(1n), name: '' }, member(2n, true), member(9n)], [7n], version);
    const context = encodeContext({ member: member(2n), isPromote: true });
    const promotion = encodeConfChange({ id: 0n, type: confChangeType.addNode, nodeId: 2n as MemberId, context });
    const image = imageOf([member(1n), member(2n, true), member(3n, true)]);
    reconcileMembers(values, { snapData: image, entries: [{ ...promotion, term: 2, index: 8 }] });
    deepEqual(found(values), { members: [member(1n), member(2n), member(3n, true)], voters: [1n, 2n], learners: [3n] });
  });

test('a founder that has never started keeps its name, which only the database has', () => {
  const members = [member(1n), { ...member(2n), clientUrls: [] }];
  const values = database(members, [1n, 2n]);
  reconcileMembers(values, { snapData: imageOf(members), entries: [] });
  deepEqual(found(values).members, members);
});

/** All of these learners have one URL. */
function change(index: number, id: bigint, type: ConfChange['type'] = confChangeType.addLearnerNode) {
  const context = encodeContext({
    member: { ...member(3n, type !== confChangeType.addNode), id: id as MemberId, name: '' },
    isPromote: false,
  });
  return { ...encodeConfChange({ id: 0n, type, nodeId: id as MemberId, context }), term: 2, index };
}

test('of two additions of one learner, the one that the database has counts', () => {
  for (const real of [3n, 4n]) {
    const values = database([member(1n), member(real, true)], [1n]);
    values.setRecord(buckets.meta, appliedKey, uint64Bytes(9));
    reconcileMembers(values, { snapData: imageOf([member(1n)]), entries: [change(8, 3n), change(9, 4n)] });
    deepEqual(found(values).learners, [real]);
  }
});

test('a voter that got the id of a refused learner stays a voter', () => {
  const values = database([member(1n), member(3n)], [1n, 3n]);
  reconcileMembers(values, {
    snapData: imageOf([member(1n)]),
    entries: [change(8, 3n), change(9, 3n, confChangeType.addNode)],
  });
  deepEqual(found(values).voters, [1n, 3n]);
});

test('without a database, an addition counts until the log shows that a later one got its URL', () => {
  const entries = [change(8, 3n), change(9, 4n), change(10, 4n, confChangeType.removeNode)];
  const kept = (count: number) =>
    withoutRejectedLearners(entries.slice(0, count), new MemoryValues()).map(({ data }) => data.length > 0);
  deepEqual(kept(2), [true, true]);
  deepEqual(kept(3), [false, true, true]);
});

test('later versions have them in the database, except for promotions', () => {
  const values = database([member(1n), member(2n, true), member(4n)], [7n], '3.6.0');
  reconcileMembers(values, { snapData: imageOf([member(1n), member(2n), member(3n)]), entries: [] });
  deepEqual(found(values), { members: [member(1n), member(2n), member(4n)], voters: [1n, 2n, 4n], learners: [] });
});

test('a start repairs what an earlier adopt has copied', () => {
  for (const values of [database([member(1n), member(2n)], [7n]), database([member(1n), member(2n, true)], [1n, 2n])]) {
    match(repairConfState(values) ?? '', /^raft has voters \(.*\) and learners \(\), but the members are/);
    deepEqual(found(values), { members: [member(1n), member(2n)], voters: [1n, 2n], learners: [] });
    equal(repairConfState(values), undefined);
  }
});
