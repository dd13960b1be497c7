// Proves: a restore uses the files that lead to its target, and refuses a target that is missing or ambiguous.
import { deepEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { readChains } from '../chain.js';
import { MemoryStore, putChain } from '../fixtures/memory-store.js';
import { Repository } from '../repository.js';
import { type Choice, choosePoint, type Target } from './restore-point.js';

const revision = (at: number): Target => ({ kind: 'revision', revision: at });
const time = (seconds: number): Target => ({ kind: 'time', timeMs: seconds * 1000 });
const latest: Target = { kind: 'latest' };

function place() {
  const repository = new Repository(new MemoryStore(), undefined);
  const bases = async (target: Target, more: Partial<Choice> = {}) =>
    choosePoint(await readChains(repository), { target, ...more }).runs.map(({ snapshot }) => snapshot.index);
  return { repository, bases };
}

test('the newest snapshot before the target comes first, and overlapping files are no gap', async () => {
  const { repository, bases } = place();
  await putChain(repository, '11-10 S10 11-20 15-25 18-19 S20 26-30');
  deepEqual(await bases(latest), [20, 10]);
  deepEqual(await bases(revision(20)), [10, 20]);
  deepEqual(await bases(revision(10)), [10]);
  deepEqual(await bases(time(19)), [10]);
  deepEqual(await bases(time(999)), [20, 10]);
  for (const target of [revision(9), revision(31), time(9)]) await rejects(bases(target), /is not in the backup/);
});

test('nothing is restored across a gap, or between two chains', async () => {
  const { repository, bases } = place();
  const first = await putChain(repository, 'S10 11-20 31-40 S35 51-60');
  await rejects(bases(latest), /log entries 41 to 50.*--revision 40/);
  await putChain(repository, 'S70 71-80', { follows: first });
  deepEqual([await bases(revision(20)), await bases(revision(36)), await bases(latest)], [[10], [35], [70]]);
  for (const at of [21, 34, 41, 55, 69]) {
    await rejects(bases(revision(at)), /is not in the backup/);
    await rejects(bases(time(at)), /is not in the backup/);
  }
});

test('several clusters in one place need a choice, unless only one has the target', async () => {
  const { repository, bases } = place();
  await putChain(repository, 'S10 11-20');
  await putChain(repository, 'S15 16-30', { cluster: 'c2' });
  for (const target of [latest, revision(18), time(25)]) await rejects(bases(target), /several clusters/);
  deepEqual(await bases(revision(25)), [15]);
  deepEqual(await bases(latest, { chain: '-c1-' }), [10]);
  deepEqual(await bases(latest, { preferredCluster: 'c2' }), [15]);
});
