// Proves: the rules and steps of `migrate check` for cases that are costly or impossible to make with a real etcd.
import { deepEqual, doesNotMatch, equal, match } from 'node:assert/strict';
import { test } from 'node:test';
import { accountFindings, type Cluster, clusterFindings, quotaFindings } from './findings.js';
import { stepsFor } from './steps.js';

const member = (name: string, more = {}) => ({
  id: 1n,
  name,
  isLearner: false,
  isLeader: false,
  isMoved: false,
  ...more,
});
const three: Cluster = {
  members: [member('a', { isLeader: true }), member('b'), member('c')],
  version: '3.6.0',
  hasV2Data: false,
  downgradeTo: undefined,
};
const levelsOf = (findings: readonly { readonly level: string }[]) => findings.map(({ level }) => level);

test('a downgrade that has begun is in the way', () => {
  deepEqual(clusterFindings(three, undefined), []);
  deepEqual(levelsOf(clusterFindings({ ...three, downgradeTo: '3.5.0' }, undefined)), ['obstacle']);
});

test('a database is noted from four fifths of its quota, and is in the way when it is full', () => {
  deepEqual(
    [79, 80, 100].map((used) => levelsOf(quotaFindings('a', used, 100))),
    [[], ['note'], ['obstacle']],
  );
  deepEqual(quotaFindings('a', 100, -1), []);
});

test('users and roles beyond the limits are named briefly', () => {
  deepEqual(accountFindings({ kind: 'role', name: 'r'.repeat(32_768), grantedBytes: 16 << 20 }), []);
  const found = accountFindings({ kind: 'role', name: 'é'.repeat(16_385), grantedBytes: (16 << 20) + 1 });
  equal(found.length, 2);
  for (const { text } of found) match(text, /^The role é{40}\.\.\. has/);
});

test('learners move first, the leader last, and nobody twice', () => {
  const members = [...three.members, member('d', { isLearner: true }), member('e', { isMoved: true })];
  const names = stepsFor({ ...three, members }).flatMap(([text]) => /^On (\w)/.exec(text)?.[1] ?? []);
  deepEqual(names, ['d', 'b', 'c', 'a']);
});

test('the steps for a stopped member allow for others that have moved already, and explain the placeholder', () => {
  const texts = (cluster: Cluster) => stepsFor(cluster).map(([text]) => text);
  const [, own = '', ...others] = texts({ ...three, stopped: { name: 'b', dataDir: '/data' } });
  match(own, /^On b: start quorate .*URL is the client URL of a running member/);
  match(others[0] ?? '', /^On c, unless it runs Quorate already: stop etcd/);
  match(others[1] ?? '', /^On a, .*unless it runs Quorate already: stop etcd/);
  doesNotMatch(texts(three).join(), /unless|URL/);
});
