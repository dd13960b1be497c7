/**
 * How much memory this process may use: the lowest limit of its control group and of the groups above it, or else the
 * memory of the machine.
 *
 * `process.constrainedMemory()` reads only the process's own group, so it misses the limit of a systemd slice.
 */
import { readFileSync } from 'node:fs';
import { freemem, totalmem } from 'node:os';
import { posix } from 'node:path';
import { connectionBytesOf, memoryPlanOf } from '../../base/memory-plan.js';

const rereadMs = 2000;

/** Returns the text of a file, or an empty string if it cannot be read. */
type Read = (path: string) => string;

/**
 * Makes a failed read return the file's last text. Otherwise a process that has no free descriptor, which is likely
 * under load, would conclude that it has no limit.
 */
export function keepingLast(read: Read): Read {
  const texts = new Map<string, string>();
  return (path) => {
    const text = read(path) || (texts.get(path) ?? '');
    texts.set(path, text);
    return text;
  };
}

const readOrLast = keepingLast(readOrEmpty);

export function memoryLimitBytes(read: Read = readOrLast, machineBytes = totalmem()): number {
  // An unlimited group reports "max" in cgroup v2, and a huge number in v1.
  const limits = limitFiles(read('/proc/self/cgroup')).map((path) => parseLimit(read(path)));
  return Math.min(machineBytes, ...limits.filter((bytes) => bytes > 0));
}

/** Returns the memory available to the page cache: the least that is unused on the machine or in any of our cgroups. */
export function pageCacheBytes(read: Read = readOrLast, availableBytes = freemem()): number {
  const unused = limitFiles(read('/proc/self/cgroup')).map((path) => {
    const limitBytes = parseLimit(read(path));
    // The statistics of a large group are slow to read, so those without a limit are skipped.
    if (!(limitBytes > 0 && Number.isSafeInteger(limitBytes))) return availableBytes;
    const [, usedBytes = 0] = /^(?:anon|total_rss) (\d+)$/m.exec(read(`${posix.dirname(path)}/memory.stat`)) ?? [];
    return limitBytes - Number(usedBytes);
  });
  return Math.min(availableBytes, ...unused);
}

/** Returns a cached getter for the memory limit, which Kubernetes and systemd can change at run time. */
export const trackMemoryLimit = (): (() => number) => cached(memoryLimitBytes);

/** Returns a getter for the memory available to the page cache, capped at `limitBytes` minus this process's RSS. */
export function trackPageCache(limitBytes: () => number): () => number {
  return cached(() => {
    try {
      return Math.min(pageCacheBytes(), limitBytes() - process.memoryUsage.rss());
    } catch {
      // No file descriptor is free.
      return 0;
    }
  });
}

/** Returns a getter for a proxy's connection memory budget, which equals that of a member without data. */
export function trackConnectionBytes(): () => number {
  return cached(() => connectionBytesOf(memoryPlanOf({ memoryLimitBytes: memoryLimitBytes() })));
}

function cached(measure: () => number): () => number {
  let [bytes, readMs] = [0, Number.NEGATIVE_INFINITY];
  return () => {
    if (performance.now() - readMs >= rereadMs) [bytes, readMs] = [measure(), performance.now()];
    return bytes;
  };
}

/** Parses a limit file or `memory.stat`. In cgroup v1, only the latter shows a limit set outside the container. */
const parseLimit = (text: string): number => Number(/^hierarchical_memory_limit (\d+)$/m.exec(text)?.[1] ?? text);

/** Returns the limit files. `groups` has lines such as `4:memory:/docker/1f2e` (v1) or `0::/a.slice` (v2). */
function limitFiles(groups: string): string[] {
  const [, v1] = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups) ?? [];
  if (v1 !== undefined) {
    const visible = cgroupDirs('/sys/fs/cgroup/memory', v1);
    return [...visible.map((group) => `${group}/memory.limit_in_bytes`), `${visible[0]}/memory.stat`];
  }
  const [, v2] = /^0::(.*)$/m.exec(groups) ?? [];
  if (v2 === undefined) return [];
  // Treat `memory.high` as a limit, because above it the kernel throttles the process until it is unusable.
  return cgroupDirs('/sys/fs/cgroup', v2).flatMap((group) => [`${group}/memory.max`, `${group}/memory.high`]);
}

/** The directories of a cgroup and its ancestors. A container often sees only its own group, at the mount point. */
function cgroupDirs(mountPoint: string, group: string): string[] {
  const names = group.split('/').filter((name) => name !== '');
  return [mountPoint, ...names.map((_, i) => [mountPoint, ...names.slice(0, i + 1)].join('/'))];
}

export function readOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
