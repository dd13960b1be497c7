/** This member's vitals for the dashboard. Collecting metrics costs a moment, so all who ask within a second share them. */
import { type SamplesOf, type Vitals, vitalsOf } from '../../diagnosis/vitals.js';

export interface VitalsReading {
  readonly vitals: Vitals;
  /** Since the reading before. Null if there was none lately. */
  readonly cpuCores: number | null;
}

const sharedMs = 900;
/** An average over a longer time would look like the present. */
const spanMsMax = 10_000;

export class VitalsReader {
  readonly #collect: () => SamplesOf;
  #last: (VitalsReading & { readonly atMs: number }) | undefined;

  constructor(collect: () => SamplesOf) {
    this.#collect = collect;
  }

  read(atMs: number): VitalsReading {
    const last = this.#last;
    const spanMs = atMs - (last?.atMs ?? -Infinity);
    if (last !== undefined && spanMs < sharedMs) return last;
    const vitals = vitalsOf(this.#collect());
    const usedMs = 1000 * ((vitals.cpuSeconds ?? 0) - (last?.vitals.cpuSeconds ?? 0));
    this.#last = { vitals, atMs, cpuCores: spanMs > spanMsMax ? null : usedMs / spanMs };
    return this.#last;
  }
}
