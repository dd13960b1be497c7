// @ts-check
/**
 * Records one cell of the matrix. Its clusters suffer the fault at the same moment, so they see the same machine,
 * unless each needs it to itself. `run.js` starts this script in network and mount namespaces of its own.
 */
import { deepEqual, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { test } from 'node:test';
import { outputOf } from '../../harness/processes.js';
import { defer, tempDir } from '../../harness/scope.js';
import { cells } from './faults.js';
import { clustersOf, recordingsFile } from './recording.js';
import { Trial } from './trial.js';

/** An election timeout. A machine that stalls for longer harms etcd's cluster too, which would excuse anything. */
const stallMsMax = 1000;

const [name, folder = ''] = process.argv.slice(2);
const cell = cells.find((each) => each.name === name);
ok(cell, `unknown cell ${name}`);
deepEqual(networkInterfaces(), {}, 'this script changes the firewall, so start it through run.js');

void test(cell.name, async (t) => {
  // Packets as on Ethernet. By default, one lost packet would be up to 64 KiB.
  await outputOf(['ip', 'link', 'set', 'lo', 'up', 'mtu', '1500', 'gso_max_segs', '1']);
  const disks = tempDir(t);
  await outputOf(['mount', '-t', 'tmpfs', 'tmpfs', disks]);
  defer(t, () => outputOf(['umount', '--lazy', disks]));
  const starts = Object.entries(clustersOf(cell.role)).map(([kind, programs]) => async () => {
    return { kind, trial: await Trial.start(t, cell, { programs, disks, logs: join(folder, kind) }) };
  });
  /** @type {Record<string, import('./recording.js').Recording>} */
  const recordings = {};
  for (const together of cell.fault.needsMachine ? starts.map((start) => [start]) : [starts]) {
    // Quorate has the first turn, and its fault lasts until `doctor` has answered. The others must suffer as long.
    const faultMsMin = recordings.quorate ? recordings.quorate.endedMs - recordings.quorate.beganMs : 0;
    Object.assign(recordings, await record(await allEnded(together.map((start) => start())), faultMsMin));
  }
  writeFileSync(join(folder, recordingsFile), JSON.stringify(recordings));
});

/**
 * @param {{ kind: string, trial: Trial }[]} trials
 * @param {number} faultMsMin
 */
async function record(trials, faultMsMin) {
  const delays = monitorEventLoopDelay({ resolution: 50 });
  delays.enable();
  const suffering = await allEnded(
    trials.map(async ({ kind, trial }) => ({ kind, end: await trial.suffer(faultMsMin) })),
  );
  const recordings = await allEnded(suffering.map(async ({ kind, end }) => [kind, await end()]));
  delays.disable();
  const stallMs = Math.round(delays.max / 1e6);
  ok(stallMs < stallMsMax, `the machine is too busy for a verdict: this process stalled for ${stallMs} ms`);
  return Object.fromEntries(recordings);
}

/**
 * Unlike `Promise.all`, it leaves nothing running that could start a process after the cleanup.
 *
 * @template T
 * @param {Promise<T>[]} promises
 */
async function allEnded(promises) {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
