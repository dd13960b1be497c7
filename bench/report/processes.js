// @ts-check
/** Reads the CPU time and the memory of running processes from /proc. */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** @import { TestProcess } from '../../tests/harness/processes.js' */

/** A member that uses less CPU than this in two seconds has finished its background work. */
const idleMicros = 200_000;

/** @param {readonly TestProcess[]} processes */
export function cpuMicrosOf(processes) {
  // The 10 ms steps of `stat` are too coarse for an idle process, but only `stat` includes the threads that have ended.
  return processes.reduce(
    (sum, { pid }) => sum + Math.max(scheduledMicrosOf(`${pid}`), statMicrosOf(`${pid}`, 'own')),
    0,
  );
}

/** @param {readonly TestProcess[]} processes */
export async function waitUntilIdle(processes) {
  // Release 0.6.0 begins to compress only after five seconds without writes.
  await sleep(5000);
  for (let before = -idleMicros; cpuMicrosOf(processes) - before >= idleMicros; await sleep(2000))
    before = cpuMicrosOf(processes);
}

/** @param {string} pid */
function scheduledMicrosOf(pid) {
  let nanos = 0;
  for (const task of readdirSync(`/proc/${pid}/task`)) {
    try {
      nanos += Number.parseInt(readFileSync(`/proc/${pid}/task/${task}/schedstat`, 'utf8'), 10);
    } catch {
      // The thread has just ended.
    }
  }
  return nanos / 1000;
}

/** @type {(pid: string, whose: 'own' | 'exitedChildren') => number} */
export function statMicrosOf(pid, whose) {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(whose === 'own' ? 11 : 13);
  return (Number(user) + Number(system)) * 10_000;
}

/** @param {readonly TestProcess[]} processes */
export function memoryOf(processes) {
  const statuses = processes.map(({ pid }) => readFileSync(`/proc/${pid}/status`, 'utf8'));
  /** @param {RegExp} line */
  const mean = (line) => statuses.reduce((sum, status) => sum + numberIn(status, line), 0) / 1024 / statuses.length;
  return { memoryMiB: mean(/VmRSS:\s+(\d+)/), anonymousMiB: mean(/RssAnon:\s+(\d+)/) };
}

/**
 * @param {string} text
 * @param {RegExp} pattern
 */
export function numberIn(text, pattern) {
  const found = Number(pattern.exec(text)?.[1]);
  if (Number.isNaN(found)) throw new Error(`no number for ${pattern} in:\n${text}`);
  return found;
}
