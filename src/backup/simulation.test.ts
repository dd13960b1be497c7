// Proves: under faults of members, clocks and the store, each restore is exact or rejected, and the checker finds
// planted bugs.
import { deepEqual, fail, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { simulateBackups } from './fixtures/simulation/run.js';

test('restores are exact, and many are not refused', async () => {
  let exact = 0;
  for (let seed = 1; seed <= 20; seed++) {
    const counts = await simulateBackups(seed).catch((cause: unknown) => {
      throw new Error(`node tools/sim-backups.js --seeds 1 --first ${seed} --trace`, { cause });
    });
    exact += counts.exact;
  }
  ok(exact > 150, `${exact} exact restores`);
});

test('a seed replays', async () => {
  const traces: string[][] = [[], []];
  for (const lines of traces) await simulateBackups(3, { trace: (line) => lines.push(line) });
  deepEqual(traces[0], traces[1]);
});

for (const [plant, finding] of [
  ['backlogStampedAtStart', /the state of another time/],
  ['unconfirmedTimes', /the state of another time/],
  ['uncheckedClock', /the state of another time/],
  ['foreignChain', /a state that this cluster never had/],
  ['clearText', /is in clear text/],
] as const) {
  test(`a planted bug is found: ${plant}`, async () => {
    for (let seed = 1; seed <= 300; seed++)
      if (finding.test(await simulateBackups(seed, { plant }).then(() => '', String))) return;
    fail(`no seed reports ${finding}`);
  });
}
