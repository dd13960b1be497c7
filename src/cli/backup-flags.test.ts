// Proves: a point in a backup is read exactly, and a doubtful one is refused.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { choiceOf, parseTime } from './backup-flags.js';

const nowMs = Date.UTC(2026, 5, 1);

test('times have a zone, or are local', () => {
  const timeMs = Date.UTC(2026, 2, 1, 14, 30);
  for (const text of [
    '2026-03-01T14:30:00Z',
    '2026-03-01 14:30 UTC',
    '2026-03-01T16:30:00,000123+02:00',
    '2026-03-01 09:30:00 -0500',
  ])
    deepEqual(parseTime(text, nowMs), { ok: true, value: { kind: 'time', timeMs } }, text);
  const local = { kind: 'time', timeMs: new Date(2026, 2, 1, 14, 30).getTime() };
  deepEqual(parseTime('2026-03-01 14:30', nowMs), { ok: true, value: local });
  for (const text of ['', '5', '2026-03-01', '2026-02-30T00:00Z', '2026-13-01T00:00Z', '2027-01-01T00:00Z'])
    equal(parseTime(text, nowMs).ok, false, text);
});

test('an empty or zero revision does not mean the newest state', () => {
  for (const value of ['', '0', '-1', '1e3'])
    equal(choiceOf(new Map([['revision', value]]), new Set(['revision'])).ok, false);
  equal(choiceOf(new Map([['revision', '5']]), new Set(['revision', 'time'])).ok, false);
});
