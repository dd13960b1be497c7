/** Records GC pause times. */
import { constants, type PerformanceEntry, PerformanceObserver, performance } from 'node:perf_hooks';
import { exponentialBuckets, HistogramVec } from '../../base/metrics/histogram.js';

/** `minor` collects young objects, `major` all, and `incremental` is a step of a major collection. */
export type CollectionKind = 'minor' | 'major' | 'incremental' | 'weak';

const kinds = new Map<number, CollectionKind>([
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weak'],
]);

/** A GC performance entry, which Node's type definitions lack. */
interface Collection extends PerformanceEntry {
  readonly detail: { readonly kind: number };
}

export const kindOf = (entry: PerformanceEntry): CollectionKind =>
  kinds.get((entry as Collection).detail.kind) ?? 'incremental';

export interface Pause {
  readonly endUnixMs: number;
  readonly ms: number;
}

/** The number of recent pauses to keep, as in Go. */
const recentMax = 256;

export class GcStats {
  readonly seconds = new HistogramVec<CollectionKind>(exponentialBuckets(0.0001, 14));
  count = 0;
  totalMs = 0;
  /** A ring buffer of recent pauses. Pause `i` is at `i % recentMax`. */
  readonly recent: Pause[] = [];
  readonly #observer: PerformanceObserver;

  constructor() {
    for (const kind of kinds.values()) this.seconds.of(kind);
    this.#observer = new PerformanceObserver((list) => {
      for (const entry of list.getEntries()) {
        const endUnixMs = Date.now() - performance.now() + entry.startTime + entry.duration;
        this.#add(kindOf(entry), { ms: entry.duration, endUnixMs });
      }
    });
    this.#observer.observe({ entryTypes: ['gc'] });
  }

  #add(kind: CollectionKind, pause: Pause): void {
    this.seconds.of(kind).observe(pause.ms / 1000);
    this.recent[this.count % recentMax] = pause;
    this.count++;
    this.totalMs += pause.ms;
  }

  close(): void {
    this.#observer.disconnect();
  }
}
