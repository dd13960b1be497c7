// Proves: every Go program of the tests compiles and passes `go vet`, and the checkers among them pass their own tests.
import { match } from 'node:assert/strict';
import { test } from 'node:test';
import { go } from '../harness/programs.js';

test('the Go packages pass go vet and go test', () => {
  go('vet', './...');
  const report = go('test', './...');
  for (const checker of ['history', 'story']) match(report, new RegExp(`^ok\\s+\\S+/cluster/${checker}\\s`, 'm'));
});
