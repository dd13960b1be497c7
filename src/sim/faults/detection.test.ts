// Proves: a planted fault counts as detected only when the violation expected of it is reported.
import { equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { BrokenInvariant } from '../../base/check.js';
import { Violation } from '../checkers/checker.js';
import { seedsFrom } from '../runs/runs.js';
import { firstDetectingSeed } from './detection.js';

/** Tries seeds 1 to 5, of which those from `from` on throw `error`. */
function search(error: Error, from: number): Promise<number | undefined> {
  return firstDetectingSeed([/entry is lost/], seedsFrom(1, 5), (seed) => {
    if (seed >= from) throw error;
  });
}

test('the expected violation counts, from the checker or from a check', async () => {
  equal(await search(new Violation('an entry is lost'), 3), 3);
  equal(await search(new BrokenInvariant('no entry is lost'), 5), 5);
});

test('a fault that breaks no rule is not detected', async () => {
  equal(await search(new Violation('an entry is lost'), 6), undefined);
});

test('a violation of another rule fails the search', async () => {
  await rejects(() => search(new Violation('a lease ends early'), 2), /seed 2: .* but got Verdict: a lease ends early/);
});

test('any other exception fails the search, even with the expected text', async () => {
  await rejects(() => search(new TypeError('an entry is lost'), 2), /seed 2: .* but got TypeError/);
  await rejects(() => search(new Error('an entry is lost'), 2), /seed 2: .* but got Error/);
});
