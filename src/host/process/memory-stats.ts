/** Memory statistics for `/debug/vars`, named after Go's `runtime.MemStats`. Fields that V8 lacks are 0. */
import { getHeapStatistics } from 'node:v8';
import type { JsonOut } from '../../base/text/json.js';
import type { GcStats, Pause } from './garbage-collections.js';

const nanos = (ms: number) => BigInt(Math.round(ms * 1000)) * 1000n;

export function memoryStats({ count, totalMs, recent }: GcStats): JsonOut {
  const heap = getHeapStatistics();
  const last = recent[(count - 1) % recent.length];
  const each = (read: (pause: Pause) => number) => Array.from({ length: 256 }, (_, i) => nanosOf(recent[i], read));
  return {
    Alloc: heap.used_heap_size,
    TotalAlloc: 0,
    Sys: process.memoryUsage.rss(),
    Lookups: 0,
    Mallocs: 0,
    Frees: 0,
    HeapAlloc: heap.used_heap_size,
    HeapSys: heap.total_heap_size,
    HeapIdle: heap.total_heap_size - heap.used_heap_size,
    HeapInuse: heap.used_heap_size,
    HeapReleased: heap.total_heap_size - heap.total_physical_size,
    HeapObjects: 0,
    StackInuse: 0,
    StackSys: 0,
    MSpanInuse: 0,
    MSpanSys: 0,
    MCacheInuse: 0,
    MCacheSys: 0,
    BuckHashSys: 0,
    GCSys: heap.malloced_memory,
    OtherSys: heap.external_memory,
    NextGC: 0,
    LastGC: nanosOf(last, ({ endUnixMs }) => endUnixMs),
    PauseTotalNs: nanos(totalMs),
    PauseNs: each(({ ms }) => ms),
    PauseEnd: each(({ endUnixMs }) => endUnixMs),
    NumGC: count,
    NumForcedGC: 0,
    GCCPUFraction: totalMs / performance.now(),
    EnableGC: true,
    DebugGC: false,
    BySize: [],
  };
}

function nanosOf(pause: Pause | undefined, read: (pause: Pause) => number): bigint {
  return pause === undefined ? 0n : nanos(read(pause));
}
