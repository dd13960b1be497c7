/**
 * Reads this member's vitals for the dashboard. They are cached for a second, because collecting metrics is expensive.
 */
import { type SamplesOf, type Vitals, vitalsOf } from '../../diagnosis/vitals.js';

export interface VitalsReading {
  readonly vitals: Vitals;
  /** CPU use since the previous reading. Null if there was no recent one. */
  readonly cpuCores: number | null;
}

const cacheMs = 900;
/** The longest window for averaging CPU use. A longer average would misrepresent the current load. */
const cpuWindowMsMax = 10_000;

export class VitalsReader {
  readonly #collect: () => SamplesOf;
  #last: (VitalsReading & { readonly atMs: number }) | undefined;

  constructor(collect: () => SamplesOf) {
    this.#collect = collect;
  }

  read(atMs: number): VitalsReading {
    const last = this.#last;
    const spanMs = atMs - (last?.atMs ?? -Infinity);
    if (last !== undefined && spanMs < cacheMs) return last;
    const vitals = vitalsOf(this.#collect());
    const usedMs = 1000 * ((vitals.cpuSeconds ?? 0) - (last?.vitals.cpuSeconds ?? 0));
    this.#last = { vitals, atMs, cpuCores: spanMs > cpuWindowMsMax ? null : usedMs / spanMs };
    return this.#last;
  }
}
