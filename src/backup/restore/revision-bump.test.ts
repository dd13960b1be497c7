// Proves: a restore gets beyond every chain in the location, and members that restore at different moments never differ.
import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { chainName } from '../format/names.js';
import { defaultBump } from './revision-bump.js';

const billion = 1e9;
const three = { members: 3, idWith: (bump: number) => `b${bump / billion}` };

function chain(first: number, newest: number, cluster = 'c1') {
  const snapshots = [first, newest].map((revision) => {
    return { revision, index: revision, timeMs: 0, path: '', sizeBytes: 0 };
  });
  return { name: chainName(first, cluster, '0000'), snapshots, head: undefined };
}
const original = chain(1, 900);

test('each restore gets beyond the chains of those before it', () => {
  const second = chain(billion + 500, billion + 600);
  equal(defaultBump([original], 500, three), billion);
  for (const revision of [300, 550, 800]) equal(defaultBump([original, second], revision, three), 2 * billion);
  equal(defaultBump([original, second], billion + 550, three), billion);
  equal(defaultBump([original, second, chain(2 * billion + 300, 2 * billion + 400)], 100, three), 3 * billion);
  equal(defaultBump([chain(1, 7.6 * billion)], 5, three), 9 * billion);
});

test('a chain that grows between the restores of two members changes nothing', () => {
  const bumps = [600, 799, 800, 801, 1e6].map((newest) =>
    defaultBump([original, chain(billion + 500, billion + newest)], 800, three),
  );
  deepEqual(new Set(bumps), new Set([2 * billion]));
});

test('a member that may be late for a restore is told both amounts', () => {
  const started = (cluster: string) => [original, chain(billion + 503, billion + 600, cluster)];
  throws(() => defaultBump(started('b1'), 500, three), /again.* 2000000000\n.*are already running.* 1000000000$/);
  equal(defaultBump(started('c2'), 500, three), 2 * billion);
  equal(defaultBump(started('b1'), 500, { ...three, members: 1 }), 2 * billion);
});
