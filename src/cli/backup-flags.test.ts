// Proves: restore points are parsed exactly, and ambiguous ones are rejected.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { parsePointFlags, parseTime } from './backup-flags.js';
import { localTimeNote } from './backup-time.js';

const nowMs = Date.UTC(2026, 5, 1);

test('times have a zone, or are local', () => {
  const timeMs = Date.UTC(2026, 2, 1, 14, 30);
  for (const text of [
    '2026-03-01T14:30:00Z',
    '2026-03-01 14:30 UTC',
    '20260301T143000.000Z',
    '1772375400',
    '@1772375400.0',
    '91 days 9h 30 minutes ago',
    '-2193h30m',
    '2193h30m',
    '91 days 570 minutes',
    '2026-03-01T16:30:00,000123+02:00',
    '2026-03-01 09:30:00 -0500',
  ])
    deepEqual(parseTime(text, nowMs), { ok: true, value: { kind: 'time', timeMs } }, text);
  const local = { kind: 'time', timeMs: new Date(2026, 2, 1, 14, 30).getTime() };
  deepEqual(parseTime('2026-03-01 14:30', nowMs), { ok: true, value: local });
  for (const text of [
    '',
    '5',
    '20260301',
    '10M',
    '10 m 5',
    '-10',
    '-1M',
    'ago',
    '2026-03-01-14:30',
    '-9999999w',
    '2026-02-30T00:00Z',
    '2026-13-01T00:00Z',
    '2027-01-01T00:00Z',
  ])
    equal(parseTime(text, nowMs).ok, false, text);
});

test('an empty or zero revision does not mean the newest state', () => {
  for (const value of ['', '0', '-1', '1e3'])
    equal(parsePointFlags(new Map([['revision', value]]), new Set(['revision'])).ok, false);
  equal(parsePointFlags(new Map([['revision', '5']]), new Set(['revision', 'time'])).ok, false);
});

test('a date is its local midnight, and a local time must occur exactly once', (t) => {
  const { TZ = 'UTC' } = process.env;
  t.after(() => Object.assign(process.env, { TZ }));
  process.env.TZ = 'Europe/Berlin';
  deepEqual(
    ['2026-03-01', '2026-03-01Z', '-10m'].map((text) => localTimeNote(text).includes('T23:00')),
    [true, false, false],
  );
  deepEqual(parseTime('2026-03-01', nowMs), parseTime('2026-02-28T23:00Z', nowMs));
  deepEqual(
    ['2025-10-26 01:59', '2025-10-26 02:30', '2025-10-26 03:00', '2026-03-29 02:30'].map(
      (text) => parseTime(text, nowMs).ok,
    ),
    [true, false, true, false],
  );
});
