// @ts-check
/** Reads the CPU time and the memory of running processes from /proc. */
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { waitFor } from '../../tests/harness/wait.js';

/** @import { TestProcess } from '../../tests/harness/processes.js' */

/** A member that uses less CPU than this in a second has finished its background work. */
const idleMicros = 50_000;
/** An idle member leaves 80 MiB uncompressed, and the two oldest files can be half dropped. */
const idleBacklogBytesMax = (80 + 64) * 2 ** 20;
const catchUpMsMax = 600_000;

/** @param {readonly TestProcess[]} processes */
export function cpuMicrosOf(processes) {
  // The 10 ms steps of `stat` are too coarse for an idle process, but only `stat` includes the threads that have ended.
  return processes.reduce(
    (sum, { pid }) => sum + Math.max(scheduledMicrosOf(`${pid}`), statMicrosOf(`${pid}`, 'own')),
    0,
  );
}

/**
 * Waits for the end of all background work. Low CPU use alone does not prove it, because the thread that compresses
 * rests after writes, and hardly runs on a busy machine.
 *
 * @param {{ processes: readonly TestProcess[], metrics?: () => Promise<string[]> }} servers
 */
export async function waitUntilIdle({ processes, metrics = async () => [] }) {
  await sleep(2000);
  const isIdle = async () => {
    const isDone = (await metrics()).every(hasCompressed);
    const before = cpuMicrosOf(processes);
    await sleep(1000);
    return isDone && cpuMicrosOf(processes) - before < idleMicros * processes.length;
  };
  await waitFor('the end of the background work', isIdle, catchUpMsMax);
}

/** @type {(page: string) => number} Reads a member's metrics. It is 0 for etcd. */
export const backlogBytesIn = (page) => Number(/^quorate_db_backlog_bytes (.+)$/m.exec(page)?.[1] ?? 0);

/** @type {(page: string) => boolean} */
export const hasCompressed = (page) => page !== '' && backlogBytesIn(page) <= idleBacklogBytesMax;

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
