// Proves: a joining member recognizes itself in a running cluster by its URLs, or is rejected with etcd's error texts.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterId, MemberId } from '../base/ids.js';
import { type Parsed, parsed, parseFailure } from '../base/text/go-text.js';
import { type InitialCluster, joiningMembers } from './initial.js';
import { checkVersions, findSelf } from './joining.js';
import type { Member } from './member.js';
import { noResolve } from './same-urls.js';

const member = (id: bigint, ...peerUrls: string[]): Member => ({
  id: id as MemberId,
  peerUrls,
  isLearner: false,
  name: '',
  clientUrls: [],
});
const running = (...members: Member[]) => ({ id: 0xc1n as ClusterId, members });

function named(initialCluster: string, name = 'b'): InitialCluster {
  const read = joiningMembers({ name, initialCluster, token: 't' });
  if (!read.ok) throw new Error(read.why);
  return read.value;
}

const [a, b, c] = ['http://h:1', 'http://localhost:2', 'http://h:3'];
const found = (read: Parsed<Member>) => (read.ok ? read.value.id : read.why);

test('a member recognizes itself by its URLs, and takes the id that the cluster gave it', () => {
  const cluster = running(member(0xa1n, a), member(0xa2n, 'http://127.0.0.1:2'));
  equal(found(findSelf(named(`a=${a},b=${b}`), cluster, noResolve)), 0xa2n);
});

test('host names that resolve to the same address are equal', () => {
  const cluster = running(member(0xa2n, 'http://10.0.0.1:3'));
  const resolve = (urls: readonly string[]) => parsed(urls.map((url) => url.replace('//h:', '//10.0.0.1:')));
  equal(found(findSelf(named(`b=${c}`), cluster, resolve)), 0xa2n);
});

test('a different number of members is refused', () => {
  const text = found(findSelf(named(`b=${b}`), running(member(1n, a), member(2n, b)), noResolve));
  const one = '&{ID:1 RaftAttributes:{PeerURLs:[http://h:1] IsLearner:false} Attributes:{Name: ClientURLs:[]}}';
  const two = one.replace('ID:1', 'ID:2').replace('h:1', 'localhost:2');
  const cluster = `{ClusterID:c1 Members:[${one} ${two}] RemovedMemberIDs:[]}`;
  equal(text, `error validating peerURLs ${cluster}: member count is unequal`);
});

test('a member of the cluster that is missing from the flags is reported', () => {
  const cluster = running(member(0xa2n, b), member(0xa1n, a));
  const tell = (resolve: typeof noResolve) => {
    const text = String(found(findSelf(named(`a=${c},b=${b}`), cluster, resolve)));
    return text.slice(text.indexOf('PeerURLs: no'));
  };
  const start = 'PeerURLs: no match found for existing member (a1, [http://h:1]), last resolver error';
  // The last URL compared is b or a, depending on the order of the ids that the named members would have in a new
  // cluster.
  equal(tell(noResolve).startsWith(`${start} (resolved urls: "http://h:1" != "`), true);
  equal(
    tell(() => parseFailure('no such host')),
    `${start} (no such host)`,
  );
});

test('invalid flags are refused', () => {
  const tell = (initialCluster: string) => joiningMembers({ name: 'b', initialCluster, token: 't' });
  deepEqual(tell(`a=${a}`), parseFailure('couldn\'t find local name "b" in the initial cluster configuration'));
  deepEqual(tell(`a=${a},b=${a}`), parseFailure(`initial cluster a=${a},b=${a} has duplicate url`));
});

test('a cluster of an incompatible version is refused', () => {
  const seen = (...versions: (string | undefined)[]) =>
    versions.map((clusterVersion, i) => ({ id: BigInt(i + 1) as MemberId, clusterVersion, serverVersion: '3.7.5' }));
  equal(checkVersions(seen('3.7.0', undefined), false), undefined);
  equal(checkVersions(seen('3.5.0', 'not_decided'), false), undefined);
  equal(checkVersions(seen('3.0.0', '3.7.0'), false), undefined);
  deepEqual(checkVersions(seen('not_decided', undefined), false), { bound: 'unknown' });
  deepEqual(checkVersions(seen('3.7.0', '3.8.0'), false), { bound: 'high', id: 2n, clusterVersion: '3.8.0' });
  deepEqual(checkVersions(seen('3.4.0'), false), { bound: 'low', id: 1n, clusterVersion: '3.4.0' });
  // A cluster that is being downgraded to this version still has the next higher version. No other cluster is
  // compatible.
  equal(checkVersions(seen('3.8.0'), true), undefined);
  deepEqual(checkVersions(seen('3.7.0'), true), { bound: 'low', id: 1n, clusterVersion: '3.7.0' });
});

test('a cluster that waits for a founder can be joined, unless it runs etcd 3.4', () => {
  const undecided = (serverVersion: string) => [{ id: 1n as MemberId, clusterVersion: '3.0.0', serverVersion }];
  for (const server of ['3.5.16', '3.7.5', '3.8.0']) equal(checkVersions(undecided(server), false), undefined);
  deepEqual(checkVersions(undecided('3.4.37'), false), { bound: 'low', id: 1n, clusterVersion: '3.0.0' });
  deepEqual(checkVersions(undecided('3.8.0'), true), { bound: 'unknown' });
});
