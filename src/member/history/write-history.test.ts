// Proves: the write history agrees with a plain list through commits, restarts, gaps and compactions, and the search for
// a time names a revision only if the bounds prove it.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { forSeeds } from '../../base/fixtures/seeds.js';
import { finish } from '../../base/tasks/work.js';
import { buckets } from '../../mvcc/buckets.js';
import { MemoryValues } from '../../mvcc/memory-values.js';
import { type Author, leaseEnded, type TimeBounds } from './run-codecs.js';
import { searchTime } from './time-search.js';
import { isHistoryRecord, WriteHistory } from './write-history.js';

function recordCount(values: MemoryValues): number {
  let count = 0;
  values.scanRecords(buckets.local, (key) => {
    if (isHistoryRecord(buckets.local, key)) count++;
  });
  return count;
}

test('the history agrees with a list', () => {
  const names: readonly Author[] = ['', 'ada', 'zoë', leaseEnded, 'n'.repeat(256), 'n'.repeat(257)];
  forSeeds(20, (random) => {
    const values = new MemoryValues();
    const [authors, times]: [(Author | undefined)[], (TimeBounds | undefined)[]] = [[], []];
    let [history, compacted, nowMs] = [new WriteHistory(values, 1), 1, 1_800_000_000_000];
    for (let step = 0; step < 2000; step++) {
      const [first, author] = [history.revision + 1, random.pick(names)] as const;
      const last = first + random.below(3);
      nowMs += random.below(5000) - 1000;
      const time = { notBeforeMs: random.oneIn(5) ? 0 : nowMs - random.below(3000), notAfterMs: nowMs };
      const isDated = !random.oneIn(5);
      for (let revision = first; revision <= last; revision++) {
        history.wrote(revision, author);
        authors[revision] = author === names.at(-1) ? undefined : author;
        times[revision] = isDated ? time : undefined;
      }
      if (isDated) history.times.append(first, last, time);
      if (random.oneIn(500)) compacted += random.below(last - compacted + 1);
      history.dropBefore(compacted);
      if (random.oneIn(400)) {
        // The cut is at the end of a run.
        let kept = compacted + random.below(last - compacted + 1);
        while (kept < last && times[kept] !== undefined && times[kept] === times[kept + 1]) kept++;
        history.times.dropAfter(kept);
        times.length = kept + 1;
      }
      if (!random.oneIn(50)) continue;
      history.save();
      // A release without the history may have added revisions before the restart.
      if (random.oneIn(2)) history = new WriteHistory(values, last + random.below(3));
    }
    const kept = Array.from({ length: history.revision + 2 - compacted }, (_, at) => compacted + at);
    for (const revisions of [kept, random.shuffle([...kept]).slice(0, 100)]) {
      deepEqual(
        finish(history.authorsOf(revisions)),
        revisions.map((revision) => authors[revision]),
      );
      deepEqual(
        finish(history.times.valuesOf(revisions)),
        revisions.map((revision) => times[revision]),
      );
    }
  });
});

test('a compaction deletes the records in slices', () => {
  const values = new MemoryValues();
  const history = new WriteHistory(values, 1);
  for (let revision = 2; revision < 100_000; revision++) history.wrote(revision, revision % 2 ? 'ada' : 'bob');
  history.save();
  const before = recordCount(values);
  ok(history.dropBefore(100_000));
  equal(before - recordCount(values), 128);
  while (history.dropBefore(100_000));
  history.save();
  equal(recordCount(values), 0);
});

test('the revision at a time is certain only if the next one is known to be later', () => {
  const { times } = new WriteHistory(new MemoryValues(), 1);
  const add = (first: number, last: number, notBeforeMs: number, notAfterMs: number) =>
    times.append(first, last, { notBeforeMs, notAfterMs });
  add(2, 4, 9000, 10_000);
  add(5, 5, 19_000, 20_000);
  // A backlog, a replay, and a gap.
  add(6, 6, 25_000, 40_000);
  add(7, 7, 0, 50_000);
  add(9, 9, 59_000, 60_000);
  const at = (timeMs: number, oldest = 1) =>
    Object.values(finish(searchTime(times, timeMs, { oldest, latest: 9 }))).join(' ');
  deepEqual(
    [9999, 10_000, 19_999, 27_000, 27_001, 45_000, 55_000, 60_000].map((timeMs) => at(timeMs)),
    ['0 unknown', '4 certain', '4 certain', '5 certain', '5 unknown', '6 unknown', '7 unknown', '9 latest'],
  );
  deepEqual([at(15_000, 4), at(15_000, 5)], ['4 certain', '0 unknown']);
});
