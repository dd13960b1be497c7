// Proves: no rule of raft is ever broken under loss, delays, duplicates, reordering, broken links, pauses, crashes and
// membership changes. After the faults have ended, a leader commits within a limited time. `tools/raft-sim.js` runs for
// as long as you like.
import { equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { runRaft } from './raft-cluster.js';

test('clusters of 3, 5 and 7 keep every rule for 500,000 steps with faults', () => {
  const totals = { elections: 0, commits: 0, applied: 0, promises: 0, reads: 0, configurations: 0, stranded: 0 };
  for (let seed = 1; seed <= 100; seed++) {
    const counts = runRaft(seed, 5000);
    for (const name of Object.keys(totals) as (keyof typeof totals)[]) totals[name] += counts[name];
  }
  // A simulation in which nothing happens proves nothing.
  ok(totals.elections > 200, `elections: ${totals.elections}`);
  ok(totals.commits > 6000, `commits: ${totals.commits}`);
  ok(totals.reads > 1000, `reads: ${totals.reads}`);
  ok(totals.configurations > 500, `configurations: ${totals.configurations}`);
  // None of these runs is exempt from the check of liveness.
  equal(totals.stranded, 0);
});

test('a group is exempt from liveness if its leader removed itself and no other member knows', () => {
  // The removed leader keeps leading until the other member's higher term reaches it. A checker that stopped this
  // leader's clock would let it keep its lease forever, and it would never learn of that term.
  equal(runRaft(1915, 5000).stranded, 1);
});
