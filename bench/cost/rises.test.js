// Proves: a rise of 2 % fails, unless a reason covers that scenario, that much and that release.
import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { unexplainedRise } from './rises.js';

test('a rise needs a reason of its own', () => {
  const accepted = [{ since: 'a', scenario: 'put', percent: 5, reason: 'a new checksum' }];
  const fails = ([since, scenario, percent]) => unexplainedRise({ since, scenario, percent }, accepted) !== undefined;
  deepEqual(
    [
      ['a', 'get', 1.9],
      ['a', 'put', 4],
    ].map(fails),
    [false, false],
  );
  deepEqual(
    [
      ['a', 'get', 2],
      ['a', 'put', 6],
      ['b', 'put', 4],
      ['a', 'get', Number.NaN],
    ].map(fails),
    [true, true, true, true],
  );
});
