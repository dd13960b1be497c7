/**
 * Resource usage of the measured server processes, summed over all of them. Without a pid, or on systems other than
 * Linux, every value is zero.
 */
import { readFileSync } from 'node:fs';

const ticksPerSecond = 100;

/** Returns the total CPU time used so far, user and system, over all threads. */
export function cpuSeconds(pids) {
  return sumOver(pids, cpuSecondsOf);
}

export function residentMiB(pids) {
  return sumOver(pids, residentMiBOf);
}

function sumOver(pids, figureOf) {
  return pids.split(',').reduce((sum, pid) => sum + figureOf(Number(pid)), 0);
}

function cpuSecondsOf(pid) {
  const stat = read(pid, 'stat');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11] ?? 0) + Number(fields[12] ?? 0)) / ticksPerSecond;
}

function residentMiBOf(pid) {
  const [, kib = '0'] = /^VmRSS:\s+(\d+)/m.exec(read(pid, 'status')) ?? [];
  return Number(kib) / 1024;
}

function read(pid, file) {
  if (pid === 0) return '';
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1');
  } catch {
    return '';
  }
}
