// Proves: the manual lists every mistake of the suite, counts them correctly, and gives the reason for each loss.
import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { mistakes, readTable, totals, totalsOf } from './table.js';

test('the table of mistakes matches the suite', () => {
  const { text, rows } = readTable();
  deepEqual(
    rows.map(([what, , , reason]) => [what, reason]),
    mistakes.map(({ what, accepted = '' }) => [what, accepted]),
  );
  equal(totals.exec(text)?.[0], totalsOf(rows));
  for (const [what, ours, theirs, reason] of rows) {
    ok(ours !== '' && theirs !== '', `${what}: not measured`);
    ok(!ours.includes('lost') || reason !== '', `${what}: lost without a reason`);
  }
});
