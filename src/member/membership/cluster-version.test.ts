// Proves: the leader sets the cluster's version from the versions of all servers, lowers it on request, and ends a
// completed downgrade. The storage version of every member follows.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '../../base/bytes.js';
import type { MemberId } from '../../base/ids.js';
import { MemoryCluster } from '../../server/fixtures/memory-cluster.js';
import type { ErrorName } from '../../wire/errors.js';
import { backgroundContext } from '../ports/member-api.js';
import type { Ended } from '../ports/own-requests.js';
import type { Downgrades } from './downgrades.js';

/** Sets the versions that the servers report, by member. An empty one means that the server does not answer. */
function runs(few: MemoryCluster, versions: Record<number, string>): void {
  few.answer = ({ id }, { path }, answered) => {
    const version = path === '/version' ? (versions[Number(id)] ?? '3.7.1') : '';
    if (version === '') answered(undefined);
    else answered({ status: 200, body: utf8(`{"etcdserver":"${version}","etcdcluster":"3.0.0"}`) });
  };
}

function led(versions: Record<number, string>): MemoryCluster {
  const few = new MemoryCluster(3);
  runs(few, versions);
  const leader = few.untilLed();
  if (leader.id !== 1n) leader.parts.loop.transferLeader(1n as MemberId);
  few.until(() => few.leader?.id === 1n, 'member 1 leads');
  few.pass(5000);
  return few;
}

const versionsOf = (few: MemoryCluster) => few.members.map(({ parts }) => parts.members.version);
const storedBy = (few: MemoryCluster) => few.members.map(({ parts }) => parts.storageVersion.current);

test('the highest version that all servers support', () => {
  const few = led({});
  deepEqual(versionsOf(few), ['3.7.0', '3.7.0', '3.7.0']);
  deepEqual(storedBy(few), ['3.7.0', '3.7.0', '3.7.0']);
});

test('the lowest version of all servers, which rises after they are replaced, but only on request', () => {
  const few = led({ 2: '3.6.4' });
  deepEqual(versionsOf(few), ['3.6.0', '3.6.0', '3.6.0']);
  const finalize = () => {
    few.member(1).parts.downgrades.finalize(() => {}, backgroundContext);
    few.pass(5000);
    return versionsOf(few);
  };
  deepEqual(finalize(), ['3.6.0', '3.6.0', '3.6.0']);
  runs(few, {});
  few.pass(5000);
  deepEqual(versionsOf(few), ['3.6.0', '3.6.0', '3.6.0']);
  deepEqual(finalize(), ['3.7.0', '3.7.0', '3.7.0']);
});

test('beside etcd 3.5, no version of the data is stored', () => {
  const few = led({ 2: '3.5.16' });
  deepEqual([versionsOf(few)[0], storedBy(few)[0]], ['3.5.0', undefined]);
});

test('the lowest possible version while a server does not answer', () => {
  const few = led({ 2: '' });
  deepEqual(versionsOf(few), ['3.0.0', '3.0.0', '3.0.0']);
  deepEqual(storedBy(few), [undefined, undefined, undefined]);
});

test('a downgrade by one minor version, which is cancelled before the servers are replaced', () => {
  const few = led({});
  const { downgrades } = few.member(2).parts;
  const told: (ErrorName | undefined)[] = [];
  const ask = (request: (ended: (error: ErrorName | undefined) => void) => void) => {
    request((error) => told.push(error));
    few.settle();
  };
  ask((ended) => downgrades.cancel(ended, backgroundContext));
  ask((ended) => downgrades.validate('3.5', ended, backgroundContext));
  ask((ended) => downgrades.enable('three', ended, backgroundContext));
  ask((ended) => downgrades.validate('3.6.9', ended, backgroundContext));
  ask((ended) => downgrades.enable('3.6', ended, backgroundContext));
  deepEqual(told, ['noDowngrade', 'downgradeTargetInvalid', 'downgradeVersionFormat', undefined, undefined]);
  deepEqual(few.member(3).parts.members.downgrade, { enabled: true, targetVersion: '3.6.0' });
  few.pass(5000);
  deepEqual(versionsOf(few), ['3.6.0', '3.6.0', '3.6.0']);
  deepEqual(storedBy(few), ['3.6.0', '3.6.0', '3.6.0']);
  ask((ended) => downgrades.enable('3.5', ended, backgroundContext));
  ask((ended) => downgrades.cancel(ended, backgroundContext));
  deepEqual(told.slice(-2), ['downgradeInProcess', undefined]);
  few.pass(5000);
  deepEqual(versionsOf(few), ['3.7.0', '3.7.0', '3.7.0']);
});

function request(few: MemoryCluster, send: (downgrades: Downgrades, ended: Ended) => void): ErrorName | undefined {
  let told: ErrorName | undefined = 'timeout';
  send(few.member(2).parts.downgrades, (error) => {
    told = error;
  });
  few.pass(5000);
  return told;
}

test('a cluster that keeps an older version refuses a downgrade that could never begin', () => {
  for (const [kept, target] of [
    ['3.5', '3.4'],
    ['3.6', '3.5'],
  ] as const) {
    const few = led({ 3: `${kept}.9` });
    runs(few, {});
    equal(
      request(few, (downgrades, ended) => downgrades.validate(target, ended, backgroundContext)),
      'downgradeTargetInvalid',
    );
    equal(
      request(few, (downgrades, ended) => downgrades.enable(target, ended, backgroundContext)),
      'downgradeTargetInvalid',
    );
    equal(
      request(few, (downgrades, ended) => downgrades.cancel(ended, backgroundContext)),
      'noDowngrade',
    );
    equal(versionsOf(few)[0], `${kept}.0`);
  }
});

test('a canceled downgrade restores the version from before it, and no higher one', () => {
  const afterCancel = (before: string, target: string, atCancel: string) => {
    const few = led({ 3: before });
    equal(
      request(few, (downgrades, ended) => downgrades.enable(target, ended, backgroundContext)),
      undefined,
    );
    equal(versionsOf(few)[0], `${target}.0`);
    runs(few, { 3: atCancel });
    // This server stands for one that is older or down, and would otherwise go by its true version.
    few.member(3).parts.downgrades.tick = () => {};
    equal(
      request(few, (downgrades, ended) => downgrades.cancel(ended, backgroundContext)),
      undefined,
    );
    return versionsOf(few)[0];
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
    const few = led({});
    request(few, (downgrades, ended) => downgrades.enable('3.6', ended, backgroundContext));
    runs(few, { 3: atCancel });
    if (state === 'down') few.member(3).crash();
    else few.member(3).parts.downgrades.tick = () => {};
    request(few, (downgrades, ended) => downgrades.cancel(ended, backgroundContext));
    few.member(2).crash();
    few.member(2).restart();
    few.pass(20_000);
    equal(versionsOf(few)[0], '3.6.0');
    runs(few, {});
    if (state !== 'down') few.member(3).crash();
    few.member(3).restart();
    few.pass(10_000);
    deepEqual(versionsOf(few), [version, version, version]);
  });

test('a downgrade that a member only passes through while it catches up does not finalize a move', () => {
  const few = led({ 3: '3.6.9' });
  runs(few, {});
  const { members, downgrades } = few.member(2).parts;
  members.setDowngrade({ enabled: true, targetVersion: '3.6.0' });
  downgrades.tick(few.nowMs);
  members.setDowngrade({ enabled: false, targetVersion: '' });
  few.pass(10_000);
  deepEqual(versionsOf(few), ['3.6.0', '3.6.0', '3.6.0']);
});

test('canceling a downgrade that has not lowered the version changes nothing', () => {
  const few = led({ 3: '3.5.16' });
  runs(few, {});
  for (const { parts } of few.members) parts.members.setDowngrade({ enabled: true, targetVersion: '3.4.0' });
  equal(
    request(few, (downgrades, ended) => downgrades.cancel(ended, backgroundContext)),
    undefined,
  );
  deepEqual(versionsOf(few), ['3.5.0', '3.5.0', '3.5.0']);
});

test('a member whose version is lower than the cluster version stops', () => {
  const few = led({});
  const { members, events } = few.member(1).parts;
  members.setVersion('3.8.0');
  let text = '';
  try {
    events.loaded();
  } catch (error) {
    text = error instanceof Error ? error.message : '';
  }
  equal(text, 'invalid downgrade; server version is lower than determined cluster version');
});
