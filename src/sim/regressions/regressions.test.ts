// Proves: bugs that random runs of clusters once found in Quorate stay fixed, and each scenario fails when its bug is
// planted again. A seed cannot prove that, because any change of the simulator gives it another schedule.
import { ok } from 'node:assert/strict';
import { test } from 'node:test';
import { detectsPlant, runScenario } from '../runs/scenario.js';
import { auth } from './auth.js';
import { hashes } from './hashes.js';
import { leases } from './leases.js';
import { slowInstalls } from './slow-installs.js';
import { slowReaders } from './slow-readers.js';
import { snapshots } from './snapshots.js';
import { transfers } from './transfers.js';

for (const scenario of [...leases, ...snapshots, ...transfers, ...hashes, ...slowReaders, ...slowInstalls, ...auth]) {
  test(scenario.name, () => runScenario(scenario));
  test(`fails with the mistake planted: ${scenario.name}`, async () => ok(await detectsPlant(scenario)));
}
