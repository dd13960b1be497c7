// Proves: while a member is full, under repair, starting or stopping, Patroni, JSON clients and the clients of our TCP
// gateway and of HAProxy fare no worse than with a stopped or starting etcd.
// `--test-name-pattern=repair` selects cells.
import { deepEqual } from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { root } from '../../../harness/programs.js';
import { installPatroni } from './patroni.js';
import { cells } from './states.js';
import { startTrial } from './trial.js';
import { verdictOf } from './verdict.js';

/** Longer than Patroni's TTL. */
const stateMs = 22_000;

before(installPatroni);

for (const cell of cells) {
  test(cell.name, async (t) => {
    const folder = join(root, 'tmp', 'failover', cell.name);
    rmSync(folder, { recursive: true, force: true });
    const starts = ['quorate', 'etcd'].map((program) => startTrial(t, cell, { program, logs: join(folder, program) }));
    // Nothing may start a process after the cleanup.
    await Promise.allSettled(starts);
    const [ours, etcd] = await Promise.all(starts);
    const ends = [ours.record(), etcd.record()];
    const checkLasted = await cell.state.enter(ours.victim);
    const enteredMs = Date.now();
    // Both clusters then lack their member during the same seconds, on the same machine.
    await cell.state.stopEtcd(etcd.victim);
    await sleep(stateMs);
    const recordings = await Promise.all(ends.map(async (end) => ({ enteredMs, clients: await end() })));
    writeFileSync(join(folder, 'recordings.json'), JSON.stringify(recordings));
    await checkLasted();
    const { lines, problems } = verdictOf(...recordings, cell.state.isShared);
    for (const line of lines) t.diagnostic(line);
    deepEqual(problems, []);
  });
}
