// Proves: a restore into a running cluster trusts only what that cluster has saved to the chain that is being read.
import { equal } from 'node:assert/strict';
import { test } from 'node:test';
import { hasSaved } from './backup-reports.js';

test('only a report about a chain from before the restore counts', () => {
  equal(hasSaved([{ chain: 'a', savedIndex: 7 }], ['a'], 7), true);
  equal(hasSaved([{ chain: 'a', savedIndex: 6 }], ['a'], 7), false);
  equal(
    hasSaved(
      [
        { chain: 'a', savedIndex: 6 },
        { chain: 'b', savedIndex: 20 },
      ],
      ['a'],
      7,
    ),
    false,
  );
});

test('a cluster that cannot say how far it has saved is not contradicted', () => {
  equal(hasSaved([], ['a'], 7), true);
});
