// Proves: a member without data founds a cluster only on what the others have said, never on their silence.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterId, MemberId } from '../base/ids.js';
import {
  type Caller,
  clusterIdFrom,
  decideFirstStart,
  type FirstStart,
  findLostMajority,
  type PeerState,
} from './first-start.js';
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

function decide(states: Record<string, PeerState>, start: Partial<FirstStart> = {}, callers: readonly Caller[] = []) {
  const flags = { ...three, mayCreate: true, hasCustomToken: true, replacesLostMember: false, ...start };
  const responses = new Map<Member, PeerState>();
  for (const [name, state] of Object.entries(states)) responses.set(memberNamed(name, flags.members), state);
  return decideFirstStart(flags, responses, callers);
}

function memberNamed(name: string, members = namedAs('abcde').members): Member {
  return members.find((each) => each.name === name) ?? memberNamed(name);
}

/** The decisions for member `a`: by default, with `--replace-lost-member`, and with `--allow-absent-members`. */
function decisions(
  states: Record<string, PeerState>,
  start: Partial<FirstStart> = {},
  callers: readonly Caller[] = [],
): string[] {
  return [{}, { replacesLostMember: true }, { allowsAbsent: true }].map(
    (flag) => decide(states, { ...start, ...flag }, callers).kind,
  );
}

const running = (id: ClusterId, members: readonly Member[], isCurrent = false): PeerState => ({
  kind: 'running',
  cluster: { id, members },
  isCurrent,
});
const callerNamed = (name: string): Caller => ({ ...memberNamed(name), clusterId: clusterIdFrom(three) });

const changeA = (fields: Partial<Member>) => (member: Member) =>
  member.name === 'a' ? { ...member, ...fields } : member;
const otherId = 7n as MemberId;

const readded = changeA({ id: otherId });
const restored = running(9n as ClusterId, three.members);
const withoutA = three.members.filter(({ name }) => name !== 'a').map(started);

const cases: readonly (readonly [string, Record<string, PeerState>, string, string, string])[] = [
  ['nobody responds', {}, 'wait', 'wait', 'wait'],
  ['all are empty', { b: empty, c: empty }, 'create', 'create', 'create'],
  ['a majority is empty', { b: empty }, 'wait', 'wait', 'create'],
  ['a majority has seen nobody run', { b: knowing('') }, 'wait', 'wait', 'join'],
  ['one knows it', { b: empty, c: knowing('abc') }, 'lost', 'lost', 'lost'],
  ['one knows it, and a stale one does not', { b: knowing('bc'), c: knowing('abc') }, 'lost', 'lost', 'lost'],
  ['only a list that may be stale lacks it', { b: knowing('bc') }, 'wait', 'wait', 'join'],
  ['a current list lacks it', { b: knowing('bc', true) }, 'join', 'join', 'join'],
  ['all lists lack it', { b: knowing('b'), c: empty }, 'join', 'join', 'join'],
  ['the only other witness has lost its data', { b: knowing('bc'), c: empty }, 'wait', 'wait', 'join'],
  ['one has joined, and has no log yet', { b: knowing(''), c: { kind: 'joining' } }, 'join', 'join', 'join'],
  [
    'one has an old list, and one with data is starting',
    { b: knowing(''), c: { kind: 'starting' } },
    'wait',
    'wait',
    'wait',
  ],
  ['one is empty, and one with data is starting', { b: empty, c: { kind: 'starting' } }, 'wait', 'wait', 'wait'],
  ['one is empty, and one belongs to a cluster', { b: empty, c: { kind: 'joining' } }, 'wait', 'wait', 'wait'],
  [
    'both have joined a cluster that is out of reach',
    { b: { kind: 'joining' }, c: { kind: 'joining' } },
    'wait',
    'wait',
    'wait',
  ],
  ['it has run under a later id', { b: knowing('abc', false, readded) }, 'lost', 'lost', 'lost'],
  ['it was added as a voter', { b: knowing('bc', true, readded) }, 'join', 'join', 'join'],
  ['it was added again, and one lags', { b: knowing('abc'), c: knowing('bc', false, readded) }, 'wait', 'wait', 'wait'],
  [
    'a quorum confirms that it was added again',
    { b: knowing('abc'), c: knowing('bc', true, readded) },
    'join',
    'join',
    'join',
  ],
  [
    'a quorum confirms that its later id has run',
    { b: knowing('bc'), c: knowing('abc', true, readded) },
    'lost',
    'lost',
    'lost',
  ],
  ['it is a learner', { b: knowing('bc', true, changeA({ id: otherId, isLearner: true })) }, 'join', 'outside', 'join'],
  [
    'it has run at another URL',
    { b: knowing('abc', true, changeA({ id: otherId, peerUrls: [] })) },
    'outside',
    'lost',
    'outside',
  ],
  ['it was removed', { b: empty, c: running(clusterIdFrom(three), withoutA, true) }, 'outside', 'outside', 'outside'],
  [
    'a list without a quorum omits it',
    { b: empty, c: running(clusterIdFrom(three), withoutA) },
    'wait',
    'outside',
    'wait',
  ],
  ['only one was restored', { b: restored, c: empty }, 'join', 'join', 'join'],
  [
    'one would found another cluster',
    { b: empty, c: { kind: 'empty', plannedId: 1n as ClusterId } },
    'wait',
    'wait',
    'create',
  ],
  ['one only joins', { b: empty, c: { kind: 'empty', plannedId: undefined } }, 'create', 'wait', 'create'],
];

for (const [name, states, ...expected] of cases) test(name, () => deepEqual(decisions(states), expected));

test('a member that is alone founds its cluster, and two of five do not', () => {
  deepEqual(decisions({}, namedAs('a')), ['create', 'create', 'create']);
  deepEqual(decisions({ b: empty }, namedAs('abcde')), ['wait', 'wait', 'wait']);
});

test('no cluster is founded at an address that another one calls', () => {
  deepEqual(decisions({}, namedAs('a'), [callerNamed('b')]), ['called', 'called', 'called']);
  deepEqual(decisions({ b: empty, c: empty }, {}, [callerNamed('d')]), ['called', 'called', 'called']);
  deepEqual(decisions({ b: empty, c: empty }, {}, [callerNamed('b')]), ['create', 'create', 'create'], 'b was faster');
});

test('a member that calls does not count as absent', () => {
  deepEqual(decisions({ b: empty }, {}, [callerNamed('c')]), ['wait', 'wait', 'wait']);
});

test('voters that the flags do not name must respond too', () => {
  const grown = running(clusterIdFrom(three), namedAs('abcde').members);
  const decision = decide({ b: grown, c: grown, d: grown });
  deepEqual(decision.kind === 'wait' && decision.pending.map(({ name }) => name), ['e']);
  equal(decide({ b: grown, c: grown, d: grown, e: grown }).kind, 'join');
});

test('a founder whose flags have grown since joins under its id', () => {
  deepEqual(decisions({ b: knowing('bc', true) }, namedAs('abcde')), ['join', 'join', 'join']);
});

test('a member that only joins never founds, and trusts no single stale list', () => {
  deepEqual(decisions({ b: empty, c: empty }, { mayCreate: false }), ['wait', 'wait', 'wait']);
  deepEqual(decisions({ b: knowing('bc', false, readded) }, { mayCreate: false }), ['wait', 'wait', 'join']);
});

test('a member that only joins gives up if no list has it', () => {
  const lacking = running(clusterIdFrom(three), withoutA);
  equal(decide({ b: lacking }, { mayCreate: false }).kind, 'outside');
  equal(decide({ b: lacking, c: knowing('bc', false, readded) }, { mayCreate: false }).kind, 'join', 'b lags');
});

test('a new token founds a cluster only after the old members are gone', () => {
  const old = knowing('abc');
  const rebuilt = namedAs('abc', 'new');
  const emptied: PeerState = { kind: 'empty', plannedId: clusterIdFrom(rebuilt) };
  deepEqual(decisions({ b: old, c: old }, rebuilt), ['wait', 'lost', 'wait']);
  deepEqual(decisions({ b: emptied, c: old }, rebuilt), ['wait', 'lost', 'create']);
  deepEqual(decisions({ b: emptied, c: emptied }, rebuilt), ['create', 'create', 'create']);
  equal(decide({ b: old, c: old }, { ...rebuilt, mayCreate: false }).kind, 'lost', 'the state is existing');
  equal(decide({ b: old, c: old }, { ...rebuilt, hasCustomToken: false }).kind, 'lost', 'the token was left out');
  const others = {
    'restored with another token': running(9n as ClusterId, three.members.map(started)),
    'grown from a member that has left since': running(clusterIdFrom(namedAs('a', 'new')), three.members.map(started)),
    'the new cluster has seen it run': running(clusterIdFrom(rebuilt), rebuilt.members.map(started)),
  };
  for (const [name, state] of Object.entries(others)) equal(decide({ b: old, c: state }, rebuilt).kind, 'lost', name);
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
