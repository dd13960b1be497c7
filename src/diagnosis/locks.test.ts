// Proves: holders and waiters are told apart by the rule of each kind of lock, and nothing is claimed that the keys do not show.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { text, utf8 } from '../base/bytes.js';
import { lockKeyOf, lockStatesOf } from './locks.js';

const uuid = (n: number) => `0000000${n}-c2df-4c64-88d0-341cab4c0bb8`;

/** The keys are in the order of their creation. `#` stands for the lease, `@` for a UUID, and `!` marks a key without a lease. */
function states(name: string, ...keys: string[]): string[] {
  const pairs = keys.map((line, at) => {
    const [key = '', value = ''] = line
      .replace('#', `${at + 1}`)
      .replace('@', uuid(at))
      .split('=');
    const lease = key.endsWith('!') ? 0n : BigInt(at + 1);
    return { key: utf8(key), value: utf8(value), lease, createRevision: at + 2 };
  });
  return lockStatesOf(utf8(name), pairs.toReversed()).map(({ state, behind }) =>
    behind ? `${state} ${text(behind)}` : state,
  );
}

test('a nested name is another lock, for which only Go waits', () => {
  deepEqual(states('jobs', 'jobs/#', 'jobs/42/#', 'jobs/#'), ['holds', 'waits']);
  deepEqual(states('jobs', 'jobs/42/#', 'jobs/#', 'jobs/#'), ['unknown jobs/42/1', 'waits']);
  deepEqual(states('jobs', 'jobs/result!', 'jobs/#'), ['unknown jobs/result!']);
  deepEqual(states('jobs', 'jobs/other', 'jobs/#'), ['waits jobs/other']);
});

test('readers wait for earlier writers, and writers for everybody', () => {
  deepEqual(states('a', 'a/read/@', 'a/read/@', 'a/write/@', 'a/read/@'), ['holds', 'holds', 'waits', 'waits']);
  deepEqual(states('a', 'a/#', 'a/read/@', 'a/write/@'), ['holds', 'holds', 'waits']);
  deepEqual(states('a', 'a/b/#', 'a/write/@'), ['holds']);
  deepEqual(states('a', 'a/b/#', 'a/write/1798280019973294000'), ['waits a/b/1']);
});

test('a semaphore has as many holders as its size', () => {
  deepEqual(states('s', 's/@=size 2', 's/t/@=size 1', 's/@=size 2', 's/@=size 2'), ['holds', 'holds', 'waits']);
  deepEqual(states('s', 's/@=waits', 's/@=holds', 's/@=waits'), ['holds', 'holds', 'unknown']);
  deepEqual(states('s', 's/@=waits', 's/@=waits', 's/@=size 1'), ['holds', 'waits', 'waits']);
});

test('other keys with a lease are no locks', () => {
  const kindOf = (key: string, lease = 10n) => lockKeyOf(utf8(key), lease, () => utf8('{}'))?.kind;
  for (const key of ['a', 'a/b', 'a/1a', `sessions/${uuid(1)}`, `read/${uuid(1)}`, `a/unread/${uuid(1)}`, 'a/read/5'])
    equal(kindOf(key), undefined, key);
  deepEqual([kindOf('a/a'), kindOf('a/-a', -10n), kindOf('a/fffffffffffffff6', -10n)], ['lock', 'lock', 'lock']);
});
