// Proves: by the recorded durations, the release check fits in 90 minutes, and the scheduled parts cover every suite.
import { deepEqual, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { gate, suites } from '../suites.js';
import { durations, elapsedSeconds, partsOf, plannedSeconds } from './durations.js';
import { shortSuites } from './short-suites.ts';

const all = [gate, ...suites, ...shortSuites];
const namesOf = (some) => some.map(({ name }) => name).sort();

test('the suites of the release check add up to at most 90 minutes', () => {
  const release = all.filter((suite) => suite.release === true);
  ok(elapsedSeconds(release) <= 90 * 60, `${elapsedSeconds(release)} s`);
});

test('every duration belongs to a suite', () => {
  deepEqual(
    Object.keys(durations).filter((name) => !namesOf(all).includes(name)),
    [],
  );
});

test('each suite is in one part, and the parts differ by less than the longest suite', () => {
  const parts = partsOf(suites, 6);
  deepEqual(namesOf(parts.flat()), namesOf(suites));
  const seconds = parts.map(plannedSeconds);
  ok(Math.max(...seconds) - Math.min(...seconds) <= Math.max(...suites.map((suite) => plannedSeconds([suite]))));
});
