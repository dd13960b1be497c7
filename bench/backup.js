// @ts-check
/**
 * What backups cost: puts with and without them, and the time and memory of a snapshot, a verification and a restore.
 * It needs Linux.
 *
 *     node bench/backup.js [--keys 100000,1000000] [--value-bytes 256] [--seconds 10] [--rounds 3] [--members 1] [--s3]
 *
 * With `--s3`, the store is a SeaweedFS on this machine, which then competes with the members for its cores.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { backupLog, bucketPlace, folderPlace, untilSaved } from '../tests/harness/backup-places.js';
import { startCluster } from '../tests/harness/cluster.js';
import { startMember } from '../tests/harness/member.js';
import { TestProcess } from '../tests/harness/processes.js';
import { commandOf } from '../tests/harness/programs.js';
import { tempDir } from '../tests/harness/scope.js';
import { startSeaweed } from '../tests/harness/seaweedfs.js';
import { waitFor } from '../tests/harness/wait.js';
import { generate, median } from './load.js';

/** @import { Scope } from '../tests/harness/scope.js' */

const { values: options } = parseArgs({
  options: {
    keys: { type: 'string', default: '100000,1000000' },
    'value-bytes': { type: 'string', default: '256' },
    seconds: { type: 'string', default: '10' },
    rounds: { type: 'string', default: '3' },
    members: { type: 'string', default: '1' },
    s3: { type: 'boolean', default: false },
  },
});
const load = { clients: 200, connections: 20, 'value-bytes': options['value-bytes'] };
const roomy = ['--quota-backend-bytes=8589934592'];

await comparePuts();
for (const keys of options.keys.split(',').filter(Boolean).map(Number))
  await inScope((scope) => measureSize(scope, keys));

async function comparePuts() {
  /** @type {{ rate: number, p99Ms: number }[][]} */
  const [without, withBackups] = [[], []];
  for (let round = 0; round < Number(options.rounds); round++)
    for (const isOn of round % 2 === 0 ? [false, true] : [true, false])
      (isOn ? withBackups : without).push(await inScope((scope) => measurePuts(scope, isOn)));
  for (const [figure, name] of /** @type {const} */ ([
    ['rate', 'puts per second'],
    ['p99Ms', 'p99 ms'],
  ])) {
    const [off, on] = [without, withBackups].map((runs) => median(runs.map((run) => run[figure])));
    if (Number.isNaN(off)) return;
    console.log(
      `${name}: ${off.toFixed(1)} without backups, ${on.toFixed(1)} with them, ratio ${(on / off).toFixed(2)}`,
    );
    console.log(`  each pair: ${withBackups.map((run, i) => (run[figure] / without[i][figure]).toFixed(2)).join(' ')}`);
  }
}

/**
 * @param {Scope} scope
 * @param {boolean} isOn
 */
async function measurePuts(scope, isOn) {
  // The verification after the first snapshot is measured apart, because it happens once a day.
  const flags = isOn ? [...(await placeIn(scope)).flags, '--backup-verify-interval=0'] : [];
  const programs = Array.from({ length: Number(options.members) }, () => 'quorate');
  const { members } = await startCluster(scope, { programs, flags: [...roomy, ...flags] });
  if (isOn) await Promise.all(members.map((member) => untilSaved(member)));
  return generate(members, { ...load, work: 'put', seconds: options.seconds, warmup: 2 });
}

/**
 * @param {Scope} scope
 * @param {number} keys
 */
async function measureSize(scope, keys) {
  const place = await placeIn(scope);
  const member = await startMember(scope, { flags: roomy });
  await generate([member], { ...load, work: 'fill', warmup: 0, total: keys, keys });
  await member.stop();
  await member.start().ready();
  const plainMiB = peakMiB(member.process?.pid);
  await member.stop();
  member.flags = [...roomy, ...place.flags];
  await member.start().ready();
  const lineOf = (/** @type {string} */ words) =>
    waitFor(words, () => backupLog(member).find(({ msg }) => msg?.startsWith(words)), 600_000);
  const snapshot = await lineOf('saved a full snapshot');
  const memory = `the member's peak is ${peakMiB(member.process?.pid)} MiB, and ${plainMiB} MiB without backups`;
  const verified = await lineOf('verified the backup');
  await member.stop();
  console.log(`${keys} keys, snapshot of ${snapshot.size}: ${snapshot.took}; ${memory}`);
  console.log(`${keys} keys, verification: ${verified.took}, ${verified.memory} in its process`);

  const beganMs = performance.now();
  const target = `--data-dir=${join(tempDir(scope), 'restored')}`;
  const restore = new TestProcess(commandOf('quorateutl', 'backup', 'restore', place.name, ...place.toolFlags, target));
  let restoreMiB = 0;
  for (; restore.isRunning; await sleep(20)) restoreMiB = Math.max(restoreMiB, peakMiB(restore.pid));
  if ((await restore.exited) !== 0) throw new Error(`the restore has failed:\n${restore.tail}`);
  console.log(`${keys} keys, restore: ${((performance.now() - beganMs) / 1000).toFixed(1)}s, ${restoreMiB} MiB`);
}

/** @param {Scope} scope */
async function placeIn(scope) {
  return options.s3 ? bucketPlace(scope, await startSeaweed(scope), 'bench') : folderPlace(scope);
}

/**
 * 0 if the process has ended.
 *
 * @param {number | undefined} pid
 */
function peakMiB(pid) {
  try {
    return Math.round(Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024);
  } catch {
    return 0;
  }
}

/**
 * @template T
 * @param {(scope: Scope) => Promise<T>} work
 */
async function inScope(work) {
  /** @type {(() => unknown)[]} */
  const releases = [];
  try {
    return await work({ after: (release) => void releases.push(release) });
  } finally {
    for (const release of releases) await release();
  }
}
