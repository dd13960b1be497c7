// Proves: the leader sets the cluster's version from the versions of all servers, lowers it on request, and ends a
// completed downgrade. The storage version of every member follows.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import type { ErrorName } from '../../wire/errors.js';
import type { OnDone } from '../ports/internal-requests.js';
import { backgroundContext } from '../ports/member-api.js';
import type { Downgrades } from './downgrades.js';

/** Sets the versions that the servers report, by member. An empty one means that the server does not answer. */
function runs(cluster: MemoryCluster, versions: Record<number, string>): void {
  cluster.handlePeer = ({ id }, { path }, onResponse) => {
    const version = path === '/version' ? (versions[Number(id)] ?? '3.7.1') : '';
    if (version === '') onResponse(undefined);
    else onResponse({ status: 200, body: utf8(`{"etcdserver":"${version}","etcdcluster":"3.0.0"}`) });
  };
}

function led(versions: Record<number, string>): MemoryCluster {
  const cluster = new MemoryCluster(3);
  runs(cluster, versions);
  const leader = cluster.untilLeader();
  if (leader.id !== 1n) leader.assembled.loop.transferLeader(1n as MemberId);
  cluster.until(() => cluster.leader?.id === 1n, 'member 1 leads');
  cluster.pass(5000);
  return cluster;
}

const versionsOf = (cluster: MemoryCluster) => cluster.members.map(({ assembled }) => assembled.members.version);
const storedBy = (cluster: MemoryCluster) => cluster.members.map(({ assembled }) => assembled.storageVersion.current);

test('the highest version that all servers support', () => {
  const cluster = led({});
  deepEqual(versionsOf(cluster), ['3.7.0', '3.7.0', '3.7.0']);
  deepEqual(storedBy(cluster), ['3.7.0', '3.7.0', '3.7.0']);
});

test('the lowest version of all servers, which rises after they are replaced, but only on request', () => {
  const cluster = led({ 2: '3.6.4' });
  deepEqual(versionsOf(cluster), ['3.6.0', '3.6.0', '3.6.0']);
  const finalize = () => {
    cluster.member(1).assembled.downgrades.finalize(() => {}, backgroundContext);
    cluster.pass(5000);
    return versionsOf(cluster);
  };
  deepEqual(finalize(), ['3.6.0', '3.6.0', '3.6.0']);
  runs(cluster, {});
  cluster.pass(5000);
  deepEqual(versionsOf(cluster), ['3.6.0', '3.6.0', '3.6.0']);
  deepEqual(finalize(), ['3.7.0', '3.7.0', '3.7.0']);
});

test('beside etcd 3.5, no version of the data is stored', () => {
  const cluster = led({ 2: '3.5.16' });
  deepEqual([versionsOf(cluster)[0], storedBy(cluster)[0]], ['3.5.0', undefined]);
});

test('the lowest possible version while a server does not answer', () => {
  const cluster = led({ 2: '' });
  deepEqual(versionsOf(cluster), ['3.0.0', '3.0.0', '3.0.0']);
  deepEqual(storedBy(cluster), [undefined, undefined, undefined]);
});

test('a downgrade by one minor version, which is cancelled before the servers are replaced', () => {
  const cluster = led({});
  const { downgrades } = cluster.member(2).assembled;
  const results: (ErrorName | undefined)[] = [];
  const call = (request: (ended: (error: ErrorName | undefined) => void) => void) => {
    request((error) => results.push(error));
    cluster.settle();
  };
  call((ended) => downgrades.cancel(ended, backgroundContext));
  call((ended) => downgrades.validate('3.5', ended, backgroundContext));
  call((ended) => downgrades.enable('three', ended, backgroundContext));
  call((ended) => downgrades.validate('3.6.9', ended, backgroundContext));
  call((ended) => downgrades.enable('3.6', ended, backgroundContext));
  deepEqual(results, ['noDowngrade', 'downgradeTargetInvalid', 'downgradeVersionFormat', undefined, undefined]);
  deepEqual(cluster.member(3).assembled.members.downgrade, { enabled: true, targetVersion: '3.6.0' });
  cluster.pass(5000);
  deepEqual(versionsOf(cluster), ['3.6.0', '3.6.0', '3.6.0']);
  deepEqual(storedBy(cluster), ['3.6.0', '3.6.0', '3.6.0']);
  call((ended) => downgrades.enable('3.5', ended, backgroundContext));
  call((ended) => downgrades.cancel(ended, backgroundContext));
  deepEqual(results.slice(-2), ['downgradeInProcess', undefined]);
  cluster.pass(5000);
  deepEqual(versionsOf(cluster), ['3.7.0', '3.7.0', '3.7.0']);
});

function request(cluster: MemoryCluster, send: (downgrades: Downgrades, ended: OnDone) => void): ErrorName | undefined {
  let results: ErrorName | undefined = 'timeout';
  send(cluster.member(2).assembled.downgrades, (error) => {
    results = error;
  });
  cluster.pass(5000);
  return results;
}

test('a cluster that keeps an older version refuses a downgrade that could never begin', () => {
  for (const [version, target] of [
    ['3.5', '3.4'],
    ['3.6', '3.5'],
  ] as const) {
    const cluster = led({ 3: `${version}.9` });
    runs(cluster, {});
    equal(
      request(cluster, (downgrades, ended) => downgrades.validate(target, ended, backgroundContext)),
      'downgradeTargetInvalid',
    );
    equal(
      request(cluster, (downgrades, ended) => downgrades.enable(target, ended, backgroundContext)),
      'downgradeTargetInvalid',
    );
    equal(
      request(cluster, (downgrades, ended) => downgrades.cancel(ended, backgroundContext)),
      'noDowngrade',
    );
    equal(versionsOf(cluster)[0], `${version}.0`);
  }
});

test('a canceled downgrade restores the version from before it, and no higher one', () => {
  const afterCancel = (before: string, target: string, atCancel: string) => {
    const cluster = led({ 3: before });
    equal(
      request(cluster, (downgrades, ended) => downgrades.enable(target, ended, backgroundContext)),
      undefined,
    );
    equal(versionsOf(cluster)[0], `${target}.0`);
    runs(cluster, { 3: atCancel });
    // This server stands for one that is older or down, and would otherwise go by its true version.
    cluster.member(3).assembled.downgrades.tick = () => {};
    equal(
      request(cluster, (downgrades, ended) => downgrades.cancel(ended, backgroundContext)),
      undefined,
    );
    return versionsOf(cluster)[0];
  };
  equal(afterCancel('3.6.9', '3.5', '3.7.1'), '3.6.0');
  equal(afterCancel('3.6.9', '3.5', '3.6.9'), '3.6.0');
  equal(afterCancel('3.7.1', '3.6', '3.6.9'), '3.6.0');
  equal(afterCancel('3.7.1', '3.6', ''), '3.6.0');
});

for (const [state, atCancel, version] of [
  ['down', '', '3.7.0'],
  ['already older', '3.6.9', '3.6.0'],
] as const)
  test(`a downgrade that is canceled while a server is ${state} leaves ${version} when it returns`, () => {
    const cluster = led({});
    request(cluster, (downgrades, ended) => downgrades.enable('3.6', ended, backgroundContext));
    runs(cluster, { 3: atCancel });
    if (state === 'down') cluster.member(3).crash();
    else cluster.member(3).assembled.downgrades.tick = () => {};
    request(cluster, (downgrades, ended) => downgrades.cancel(ended, backgroundContext));
    cluster.member(2).crash();
    cluster.member(2).restart();
    cluster.pass(20_000);
    equal(versionsOf(cluster)[0], '3.6.0');
    runs(cluster, {});
    if (state !== 'down') cluster.member(3).crash();
    cluster.member(3).restart();
    cluster.pass(10_000);
    deepEqual(versionsOf(cluster), [version, version, version]);
  });

test('a downgrade that a member only passes through while it catches up does not finalize a move', () => {
  const cluster = led({ 3: '3.6.9' });
  runs(cluster, {});
  const { members, downgrades } = cluster.member(2).assembled;
  members.setDowngrade({ enabled: true, targetVersion: '3.6.0' });
  downgrades.tick(cluster.nowMs);
  members.setDowngrade({ enabled: false, targetVersion: '' });
  cluster.pass(10_000);
  deepEqual(versionsOf(cluster), ['3.6.0', '3.6.0', '3.6.0']);
});

test('canceling a downgrade that has not lowered the version changes nothing', () => {
  const cluster = led({ 3: '3.5.16' });
  runs(cluster, {});
  for (const { assembled } of cluster.members)
    assembled.members.setDowngrade({ enabled: true, targetVersion: '3.4.0' });
  equal(
    request(cluster, (downgrades, ended) => downgrades.cancel(ended, backgroundContext)),
    undefined,
  );
  deepEqual(versionsOf(cluster), ['3.5.0', '3.5.0', '3.5.0']);
});

test('a member whose version is lower than the cluster version stops', () => {
  const cluster = led({});
  const { members, events } = cluster.member(1).assembled;
  members.setVersion('3.8.0');
  let text = '';
  try {
    events.onLoaded();
  } catch (error) {
    text = error instanceof Error ? error.message : '';
  }
  equal(text, 'invalid downgrade; server version is lower than determined cluster version');
});
