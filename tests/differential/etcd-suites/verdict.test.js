// Proves: a failure that is not listed, a listed one that passes, a hang and a missing program all fail the suite.
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { outcomeOf, surprisesOf } from './verdict.js';

test('only the listed failures are accepted', () => {
  const outcome = outcomeOf(
    'TestA',
    '--- FAIL: TestA (1s)\n    --- FAIL: TestA/x (1s)\n    --- PASS: TestA/y (1s)\nFAIL\n',
  );
  deepEqual(surprisesOf('TestA', outcome, ['TestA/x', 'TestAB']), []);
  deepEqual(surprisesOf('TestA', outcome, ['TestA']), []);
  deepEqual(surprisesOf('TestA', outcome, ['TestA/y']), [
    'TestA/x failed',
    'TestA/y is listed as an expected failure, but did not fail',
  ]);
});

test('a test passes or is skipped only if it has ended, and had its programs', () => {
  const verdictOf = (output) => outcomeOf('TestA', output).verdict;
  equal(verdictOf('--- PASS: TestA (1s)\nPASS\n'), 'passed');
  equal(verdictOf('--- SKIP: TestA (1s)\nPASS\n'), 'skipped');
  equal(verdictOf('=== RUN TestA\npanic: test timed out\n'), 'failed');
  equal(verdictOf('"/bin/etcd-last-release" does not exist\n--- SKIP: TestA (1s)\nPASS\n'), 'failed');
});
