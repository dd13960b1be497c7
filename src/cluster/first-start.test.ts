// Proves: a member without data founds a cluster only on what the others have said, never on their silence.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterId, MemberId } from '../base/ids.js';
import { clusterIdFrom, decideFirstStart, findLostMajority, type PeerState } from './first-start.js';
import { joiningMembers } from './initial.js';
import type { Member } from './member.js';

function namedAs(names: string, token = 't') {
  const initialCluster = [...names].map((name) => `${name}=http://${name}:2380`).join();
  const named = joiningMembers({ name: 'a', initialCluster, token });
  ok(named.ok);
  return named.value;
}

const three = namedAs('abc');
const empty: PeerState = { kind: 'empty', plannedId: clusterIdFrom(three) };
const started = (member: Member): Member => ({ ...member, clientUrls: [`http://${member.name}:2379`] });

/** A member of the cluster of three, which has seen `names` run. */
function knowing(names: string, isCurrent = false, change = (member: Member) => member): PeerState {
  const members = three.members.map((member) => change(names.includes(member.name) ? started(member) : member));
  return { kind: 'running', cluster: { id: clusterIdFrom(three), members }, isCurrent };
}

/** The verdicts for member `a`, without and with `--replace-lost-member`. */
function decisions(states: Record<string, PeerState>, named = three, mayCreate = true, hasOwnToken = true): string[] {
  const responses = new Map<Member, PeerState>();
  for (const member of named.members) {
    const state = states[member.name];
    if (state !== undefined) responses.set(member, state);
  }
  return [false, true].map(
    (replaces) =>
      decideFirstStart({ ...named, mayCreate, hasCustomToken: hasOwnToken, replacesLostMember: replaces }, responses)
        .kind,
  );
}

const changeA = (fields: Partial<Member>) => (member: Member) =>
  member.name === 'a' ? { ...member, ...fields } : member;
const otherId = 7n as MemberId;

const cases: readonly (readonly [string, Record<string, PeerState>, string, string])[] = [
  ['nobody answers', {}, 'wait', 'wait'],
  ['all are empty', { b: empty, c: empty }, 'create', 'create'],
  ['a majority is empty', { b: empty }, 'create', 'wait'],
  ['a majority has seen nobody run', { b: knowing('') }, 'create', 'wait'],
  ['one knows it', { b: empty, c: knowing('abc') }, 'lost', 'lost'],
  ['one knows it, and a stale one does not', { b: knowing('bc'), c: knowing('abc') }, 'lost', 'lost'],
  ['only a list that may be stale lacks it', { b: knowing('bc') }, 'wait', 'wait'],
  ['a current list lacks it', { b: knowing('bc', true) }, 'create', 'create'],
  ['all lists lack it', { b: knowing('b'), c: empty }, 'create', 'create'],
  ['it has run under a later id', { b: knowing('abc', false, changeA({ id: otherId })) }, 'lost', 'lost'],
  ['it was added as a voter', { b: knowing('bc', true, changeA({ id: otherId })) }, 'create', 'join'],
  ['it is a learner', { b: knowing('bc', true, changeA({ id: otherId, isLearner: true })) }, 'create', 'outside'],
  ['it has run at another URL', { b: knowing('abc', true, changeA({ id: otherId, peerUrls: [] })) }, 'create', 'lost'],
  ['one would found another cluster', { b: empty, c: { kind: 'empty', plannedId: 1n as ClusterId } }, 'create', 'wait'],
];

for (const [name, states, ...expected] of cases) test(name, () => deepEqual(decisions(states), expected));

test('a member that is alone founds its cluster, and two of five do not', () => {
  deepEqual(decisions({}, namedAs('a')), ['create', 'create']);
  deepEqual(decisions({ b: empty }, namedAs('abcde')), ['wait', 'wait']);
});

test('a founder whose flags have grown since joins under its id', () => {
  equal(decisions({ b: knowing('bc', true) }, namedAs('abcde'))[1], 'join');
});

test('a member that only joins never founds', () => {
  equal(decisions({ b: empty, c: empty }, three, false)[1], 'wait');
});

test('a new token founds a cluster only beside one that still consists of its founders', () => {
  const old = knowing('abc');
  const rebuilt = namedAs('abc', 'new');
  deepEqual(decisions({ b: old, c: old }, rebuilt), ['create', 'lost']);
  equal(decisions({ b: old, c: old }, rebuilt, false)[0], 'lost', 'the state is existing');
  equal(decisions({ b: old, c: old }, rebuilt, true, false)[0], 'lost', 'the token was left out');
  const running = (id: ClusterId, members: readonly Member[]): PeerState => ({
    kind: 'running',
    cluster: { id, members: members.map(started) },
    isCurrent: false,
  });
  const others = {
    'restored with another token': running(9n as ClusterId, three.members),
    'grown from a member that has left since': running(clusterIdFrom(namedAs('a', 'new')), three.members),
    'the new cluster has seen it run': running(clusterIdFrom(rebuilt), rebuilt.members),
  };
  for (const [name, state] of Object.entries(others)) equal(decisions({ b: old, c: state }, rebuilt)[0], 'lost', name);
});

test('lost data is hopeless only if the rest is no quorum', () => {
  const lostOf = (names: string, lost: string) => {
    const members = namedAs(names).members.map(started);
    return findLostMajority(
      members,
      members.filter(({ name }) => lost.includes(name)),
    )?.length;
  };
  deepEqual([lostOf('abc', 'a'), lostOf('abc', 'ab'), lostOf('ab', 'a')], [undefined, 2, 1]);
  deepEqual([lostOf('abcde', 'ab'), lostOf('abcde', 'abc')], [undefined, 3]);
});
