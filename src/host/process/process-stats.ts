/** Reads metrics of this process from the operating system. Unavailable metrics are 0. */

import { readdirSync, readFileSync, statSync } from 'node:fs';
import { performance } from 'node:perf_hooks';
import { gzip } from 'node:zlib';
import { type Bytes, plainBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import type { JsonOut } from '../../base/text/json.js';
import { redactArguments } from '../../base/text/redact.js';
import type { ProcessStats } from '../../http/metrics/process-metrics.js';
import type { ProcessView } from '../../server/endpoints.js';
import { timestamp } from '../logging/log-line.js';
import { GcStats } from './garbage-collections.js';
import { heapLimitBytesOf } from './garbage-limit.js';
import { LoopDelay } from './loop-delay.js';
import { memoryLimitBytes } from './memory-limit.js';
import { memoryStats } from './memory-stats.js';

/** Metrics that other parts of the host already track. */
export interface HostStats {
  clientConnections(): number;
  /** The number of passwords that are queued, or are being hashed or checked. */
  waitingPasswords(): number;
}

/** The operating system's value for "unlimited". */
const unlimited = 2 ** 64;

/** Measures the process from its creation until it is closed. */
export class ProcessWatch implements ProcessView {
  readonly argv = redactArguments(process.argv.slice(1));
  readonly fdLimit = fdLimit();
  readonly #host: HostStats;
  readonly #delay = new LoopDelay();
  readonly #collections = new GcStats();
  readonly #virtualBytesMax = softLimit('Max address space');

  constructor(host: HostStats) {
    this.#host = host;
  }

  stats(): ProcessStats {
    const cpu = process.cpuUsage();
    const memory = process.memoryUsage();
    const [receivedBytes, sentBytes] = networkBytes();
    return {
      cpuSeconds: (cpu.user + cpu.system) / 1e6,
      openFds: openFds(),
      maxFds: this.fdLimit,
      residentBytes: memory.rss,
      memoryLimitBytes: memoryLimitBytes(),
      virtualBytes: virtualBytes(),
      virtualBytesMax: this.#virtualBytesMax,
      startTimeSeconds: performance.timeOrigin / 1000,
      receivedBytes,
      sentBytes,
      heapUsedBytes: memory.heapUsed,
      heapTotalBytes: memory.heapTotal,
      heapLimitBytes: heapLimitBytesOf(memoryLimitBytes()),
      externalBytes: memory.external,
      gcPauseSeconds: this.#collections.seconds,
      loopDelaySeconds: this.#delay.seconds,
      loopBusySeconds: performance.eventLoopUtilization().active / 1000,
      clientConnections: this.#host.clientConnections(),
      waitingPasswords: this.#host.waitingPasswords(),
      nodeVersion: process.version,
    };
  }

  memoryStats(): JsonOut {
    return memoryStats(this.#collections);
  }

  timeAgo(agoMs: number): string {
    return timestamp(Date.now() - agoMs);
  }

  gzip(content: string | Bytes, done: (compressed: Bytes) => void): void {
    gzip(content, (error, compressed) => {
      check(error === null, 'in-memory compression does not fail');
      done(plainBytes(compressed));
    });
  }

  close(): void {
    this.#delay.close();
    this.#collections.close();
  }
}

/** Counts open descriptors. Since Linux 6.2 the directory's size is the count, which avoids a slow listing. */
function openFds(): number {
  const folder = '/proc/self/fd';
  try {
    return statSync(folder).size || readdirSync(folder).length;
  } catch {
    return 0;
  }
}

export function fdLimit(): number {
  return softLimit('Max open files');
}

/** Whether virtual memory can be reserved without limit: no rlimit applies, and the kernel overcommits. */
export const canReserveFreely = (): boolean =>
  ['Max address space', 'Max data size'].every((name) => softLimit(name) === unlimited) &&
  /^[01]/.test(readProcFile('../sys/vm/overcommit_memory'));

function softLimit(name: string): number {
  const [, limit = '0'] = new RegExp(`^${name}\\s+(\\S+)`, 'm').exec(readProcFile('limits')) ?? [];
  return limit === 'unlimited' ? unlimited : Number(limit) || 0;
}

function virtualBytes(): number {
  const [, kilobytes] = /^VmSize:\s+(\d+) kB/m.exec(readProcFile('status')) ?? [];
  return Number(kilobytes ?? 0) * 1024;
}

/** The traffic of the whole network namespace, as in Go. */
function networkBytes(): readonly [received: number, sent: number] {
  const [names = [], values = []] = [...readProcFile('net/netstat').matchAll(/^IpExt: (.*)$/gm)].map(([, row = '']) =>
    row.split(' '),
  );
  const bytesOf = (name: string) => Number(values[names.indexOf(name)]) || 0;
  return [bytesOf('InOctets'), bytesOf('OutOctets')];
}

function readProcFile(file: string): string {
  try {
    return readFileSync(`/proc/self/${file}`, 'utf8');
  } catch {
    return '';
  }
}
