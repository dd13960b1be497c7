// Proves: the retention is parsed as etcd parses it. The mode decides what an integer means; everything else is a
// duration.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { autoCompactionOf, isDurationAsRevisions } from './auto-compaction.js';

const read = (autoCompactionMode: 'periodic' | 'revision', autoCompactionRetention: string) =>
  autoCompactionOf({ autoCompactionMode, autoCompactionRetention });

test('an integer means hours or revisions', () => {
  deepEqual(read('periodic', '2'), { ok: true, value: { mode: 'periodic', retentionMs: 7_200_000 } });
  deepEqual(read('revision', '1000'), { ok: true, value: { mode: 'revision', retention: 1000 } });
});

test('a duration', () => {
  deepEqual(read('periodic', '30m'), { ok: true, value: { mode: 'periodic', retentionMs: 1_800_000 } });
});

test('only a duration in revision mode deserves a warning', () => {
  const warns = (autoCompactionMode: 'periodic' | 'revision', autoCompactionRetention: string) =>
    isDurationAsRevisions({ autoCompactionMode, autoCompactionRetention });
  deepEqual(
    ['5m', '1000', '0', '0s', ''].map((text) => warns('revision', text)),
    [true, false, false, false, false],
  );
  deepEqual(warns('periodic', '5m'), false);
});

test('zero compacts nothing', () => {
  deepEqual(read('periodic', '0'), { ok: true, value: undefined });
  deepEqual(read('periodic', '0s'), { ok: true, value: undefined });
  deepEqual(read('revision', '0'), { ok: true, value: undefined });
});

test('any other text is refused with Go’s error', () => {
  deepEqual(read('periodic', 'soon'), {
    ok: false,
    why: 'error parsing CompactionRetention: time: invalid duration "soon"',
  });
  deepEqual(read('periodic', '-5'), {
    ok: false,
    why: 'error parsing CompactionRetention: time: missing unit in duration "-5"',
  });
});
