/** Metrics of the process: `process_*` and `os_fd_*` like Go's client, and metrics of Node.js instead of `go_*`. */
import type { Histogram, HistogramVec } from '../../base/metrics/histogram.js';
import { type Rows, rowFamilies } from './metric-rows.js';
import type { Family } from './metrics-text.js';

/** Read again for each scrape. */
export type ProcessStats = {
  readonly cpuSeconds: number;
  readonly openFds: number;
  readonly maxFds: number;
  readonly residentBytes: number;
  readonly memoryLimitBytes: number;
  readonly virtualBytes: number;
  readonly virtualBytesMax: number;
  readonly startTimeSeconds: number;
  /** Network traffic of all processes in the same network namespace. */
  readonly receivedBytes: number;
  readonly sentBytes: number;
  readonly heapUsedBytes: number;
  readonly heapTotalBytes: number;
  /** With more than this, V8 ends the process. */
  readonly heapLimitBytes: number;
  readonly externalBytes: number;
  /** How long each garbage collection stopped the process. */
  readonly gcPauseSeconds: HistogramVec<string>;
  /** How long events waited for the event loop. */
  readonly loopDelaySeconds: Histogram;
  readonly loopBusySeconds: number;
  readonly clientConnections: number;
  readonly waitingPasswords: number;
  /** `v24.1.0`. It takes the place of the Go version in etcd. */
  readonly nodeVersion: string;
};

const rows: Rows<ProcessStats> = [
  ['process_cpu_seconds_total', 'counter', 'cpuSeconds', 'Total user and system CPU time spent in seconds.'],
  ['process_open_fds', 'gauge', 'openFds', 'Number of open file descriptors.'],
  ['process_max_fds', 'gauge', 'maxFds', 'Maximum number of open file descriptors.'],
  ['process_resident_memory_bytes', 'gauge', 'residentBytes', 'Resident memory size in bytes.'],
  ['process_virtual_memory_bytes', 'gauge', 'virtualBytes', 'Virtual memory size in bytes.'],
  [
    'process_virtual_memory_max_bytes',
    'gauge',
    'virtualBytesMax',
    'Maximum amount of virtual memory available in bytes.',
  ],
  ['process_start_time_seconds', 'gauge', 'startTimeSeconds', 'Start time of the process since unix epoch in seconds.'],
  [
    'process_network_receive_bytes_total',
    'counter',
    'receivedBytes',
    'Number of bytes received by the process over the network.',
  ],
  [
    'process_network_transmit_bytes_total',
    'counter',
    'sentBytes',
    'Number of bytes sent by the process over the network.',
  ],
  ['os_fd_used', 'gauge', 'openFds', 'The number of used file descriptors.'],
  ['os_fd_limit', 'gauge', 'maxFds', 'The file descriptor limit.'],
  [
    'quorate_process_memory_limit_bytes',
    'gauge',
    'memoryLimitBytes',
    'Memory limit of the cgroup that the member runs in, or the memory of the machine if there is no lower limit.',
  ],
  ['quorate_heap_used_bytes', 'gauge', 'heapUsedBytes', 'JavaScript heap in use.'],
  ['quorate_heap_total_bytes', 'gauge', 'heapTotalBytes', 'JavaScript heap allocated, whether in use or not.'],
  [
    'quorate_heap_limit_bytes',
    'gauge',
    'heapLimitBytes',
    "Size that the JavaScript heap should stay below: half of the memory limit, or V8's heap limit if that is lower.",
  ],
  ['quorate_external_bytes', 'gauge', 'externalBytes', 'Memory of buffers outside the JavaScript heap.'],
  [
    'quorate_loop_delay_seconds',
    'histogram',
    'loopDelaySeconds',
    'Time that events waited for the event loop, sampled every 20 ms.',
  ],
  ['quorate_loop_busy_seconds_total', 'counter', 'loopBusySeconds', 'Time in which the event loop was not idle.'],
  ['quorate_client_connections', 'gauge', 'clientConnections', 'Open connections to the client URLs.'],
  [
    'quorate_passwords_waiting',
    'gauge',
    'waitingPasswords',
    'Passwords of logins and new users that are being hashed or are queued for hashing.',
  ],
];

export function processFamilies(stats: ProcessStats): readonly Family[] {
  return [
    ...rowFamilies(stats, rows),
    {
      name: 'quorate_gc_pause_seconds',
      help: 'Time for which a garbage collection stopped the process.',
      type: 'histogram',
      samples: () => [...stats.gcPauseSeconds.entries()].map(([kind, histogram]) => [{ kind }, histogram] as const),
    },
    {
      name: 'quorate_server_node_version',
      help: 'Always 1. The label server_node_version gives the version of Node.js that runs the member.',
      type: 'gauge',
      samples: () => [[{ server_node_version: stats.nodeVersion }, 1]],
    },
  ];
}
