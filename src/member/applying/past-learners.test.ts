// Proves: a joining member ends with the cluster's membership, whatever `--max-learners` was at any time in the log.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { forSeeds } from '../../base/fixtures/seeds.js';
import type { MemberId } from '../../base/ids.js';
import { encodeContext, type Member } from '../../cluster/member.js';
import { MembershipStore } from '../../cluster/store.js';
import { InternalRaftRequestSchema } from '../../gen/etcdserverpb/raft_internal_pb.js';
import { buckets, pastLearnersKey } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { decodeConfChange, encodeConfChange } from '../../raft/conf-change-codec.js';
import { type ConfChange, type ConfChangeType, confChangeType, type Entry } from '../../wire/raftpb/types.js';
import { replayMembers } from '../records/etcd-membership.js';
import { PastLearners } from './past-learners.js';

const self = 9n as MemberId;

function change(type: ConfChangeType, n: number, { url = n, isPromote = false } = {}): Entry {
  const id = BigInt(n) as MemberId;
  const isLearner = type === confChangeType.addLearnerNode;
  const member = { id, peerUrls: [`http://m${url}:2380`], isLearner, name: '', clientUrls: [] };
  const context = encodeContext({ member, isPromote });
  return { ...encodeConfChange({ id: 1n, type, nodeId: id, context }), term: 1, index: 1 };
}
const voter = (n: number, url = n) => change(confChangeType.addNode, n, { url });
const update = (n: number, url: number) => change(confChangeType.updateNode, n, { url });
const learner = (n: number, url = n) => change(confChangeType.addLearnerNode, n, { url });
const promote = (n: number) => change(confChangeType.addNode, n, { isPromote: true });
const remove = (n: number) => change(confChangeType.removeNode, n);
function publish(n: number): Entry {
  const clusterMemberAttrSet = { memberID: BigInt(n), memberAttributes: { name: `m${n}` } };
  const data = toBinary(InternalRaftRequestSchema, create(InternalRaftRequestSchema, { clusterMemberAttrSet }));
  return { type: 0, term: 1, index: 1, data };
}

/** An entry that the cluster has logged, but rejected. */
const rejected = (entry: Entry) => ({ ...entry, isRejected: true });

const histories: Record<string, readonly Entry[]> = {
  'two learners were promoted': [learner(2), learner(3), publish(3), publish(2), promote(2), promote(3)],
  'the second learner started and was removed': [learner(2), learner(3), publish(3), remove(3), promote(2)],
  'the second learner was removed before it started': [learner(2), learner(3), remove(2), remove(3)],
  'the second learner has not started yet': [learner(2), learner(3), promote(2)],
  'the second learner was rejected': [learner(2), rejected(learner(3)), promote(2)],
  'it was rejected, and added after the limit was raised': [
    ...[learner(2), rejected(learner(3)), learner(4, 3)],
    ...[publish(4), promote(4), promote(2)],
  ],
  'it was rejected, and added as a voter with the same ID': [learner(2), rejected(learner(3)), voter(3), publish(3)],
  "a voter with the second learner's URL was rejected": [learner(2), learner(3), rejected(voter(4, 3)), remove(3)],
  "an update to the second learner's URL was rejected": [learner(2), learner(3), rejected(update(1, 3)), remove(3)],
  'a learner was rejected, because the second one still counted': [
    ...[learner(2), learner(3), remove(2)],
    ...[rejected(learner(4)), remove(3)],
  ],
};

function checkJoinAfter(history: readonly Entry[]): void {
  const entries = [voter(1), ...history, voter(9), publish(9), publish(1)];
  const cluster = new MembershipStore(99);
  replayMembers(
    cluster,
    entries.filter((entry) => !('isRejected' in entry)),
  );
  for (const limit of [0, 1, 2, 6]) {
    for (const restarts of [false, true]) {
      const deps = { members: new MembershipStore(limit), values: new MemoryValues() };
      const start = (listed: readonly Member[]) => new PastLearners(self, listed, deps);
      let past = start(cluster.list());
      for (const entry of entries) {
        const confirmed = past.takeConfirmed(entry);
        if (confirmed !== undefined) deps.members.apply(confirmed);
        const decoded = entry.type === 0 ? undefined : (decodeConfChange(entry) as ConfChange);
        if (decoded === undefined) replayMembers(deps.members, [entry]);
        else if (past.validate(decoded) === undefined) deps.members.apply(decoded);
        if (restarts) past = start([]);
      }
      deepEqual([deps.members.list(), deps.members.removed], [cluster.list(), cluster.removed], `limit ${limit}`);
      equal(deps.values.getRecord(buckets.local, pastLearnersKey), undefined);
    }
  }
}

for (const [name, history] of Object.entries(histories)) test(name, () => checkJoinAfter(history));

test('any commands, accepted or rejected, under a limit that changes', () => {
  forSeeds(300, (random) => {
    const history: Entry[] = [];
    const accepted = [voter(1)];
    for (let id = 10; id < 30; id++) {
      const cluster = new MembershipStore(1 + random.below(3));
      for (const entry of accepted)
        if (entry.type === 0) replayMembers(cluster, [entry]);
        else cluster.apply(decodeConfChange(entry) as ConfChange);
      const some = Number(random.pick(cluster.list()).id);
      const url = 1 + random.below(6);
      const commands = [
        voter(id, url),
        learner(id, url),
        learner(id, url),
        update(some, url),
        publish(some),
        promote(some),
      ];
      const entry = random.pick(some === 1 ? commands : [...commands, remove(some), remove(some)]);
      const isValid = entry.type === 0 || cluster.validate(decodeConfChange(entry) as ConfChange) === undefined;
      if (isValid) accepted.push(entry);
      history.push(isValid ? entry : rejected(entry));
    }
    checkJoinAfter(history);
  });
});

test('a member that has joined applies its own limit, as etcd does', () => {
  const members = new MembershipStore(1);
  replayMembers(members, [voter(9), publish(9), learner(2)]);
  const past = new PastLearners(self, [], { members, values: new MemoryValues() });
  for (const [entry, error] of [
    [learner(3), 'tooManyLearners'],
    [remove(3), 'memberNotFound'],
  ] as const)
    deepEqual([past.takeConfirmed(entry), past.validate(decodeConfChange(entry) as ConfChange)], [undefined, error]);
});
