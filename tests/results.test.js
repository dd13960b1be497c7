// Proves: a result counts only for the commit that it ran on, and a rerun does not hide a failure.
import { deepEqual, equal } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { tempDir } from './harness/scope.js';
import { cleanCommit, Results } from './results.js';

test('results are recorded by commit', (t) => {
  const root = tempDir(t);
  const git = (...words) =>
    execFileSync('git', ['-c', 'user.name=t', '-c', 'user.email=t@example.com', ...words], { cwd: root });
  const commit = () => {
    git('add', '.');
    git('commit', '-qm', 'change');
    return new Results(root, cleanCommit(root));
  };
  git('init', '-q');
  writeFileSync(join(root, '.gitignore'), 'tmp');
  const results = commit();
  for (const suite of ['b', 'c']) results.record(suite, 'failed', 1);
  for (const suite of ['a', 'c']) results.record(suite, 'passed', 1);
  writeFileSync(join(root, 'new'), '');
  equal(cleanCommit(root), undefined);
  results.record('d', 'passed', 1);
  deepEqual(results.summary(['a', 'b', 'c', 'd']), { passed: ['a'], failed: ['b'], flaky: ['c'], 'not run': ['d'] });
  deepEqual(commit().runsOf('a'), []);
});
