/**
 * Counts this member's pending writes, and sets the limit that `admission.ts` enforces.
 *
 * Once a backlog has lasted for a while, the limit is lowered to what the member applies in half a request timeout. A
 * burst that drains in time is therefore admitted in full.
 *
 * While the value store's lag reaches `bytesMax`, writes are delayed until its next commit, and count as pending.
 * Waiting for the lag to clear could starve them, because other members keep writing.
 */

import type { Usage } from '../../base/metrics/usage.js';

/** The limit never drops below this, so an election or a stalled disk causes no rejections under an ordinary load. */
const limitFloorBytes = 8 << 20;
/** The memory that a pending call uses in addition to its request. */
export const callOverheadBytes = 1024;
const windowMs = 1000;

/** Counts the bytes of pending writes of one kind. */
export class InFlight {
  bytes = 0;
  /** The minimum of `bytes`, and the bytes applied, in the current measurement window. */
  lowestBytes = 0;
  appliedBytes = 0;

  /** `usageField` names the per-client counter that these writes are charged to. */
  constructor(readonly usageField?: 'writeBytes' | 'leaseBytes') {}

  #addTo(usage: Usage | undefined, bytes: number): void {
    if (usage === undefined) return;
    if (this.usageField === 'writeBytes') usage.writeBytes += bytes;
    else if (this.usageField === 'leaseBytes') usage.leaseBytes += bytes;
  }

  add(requestBytes: number, usage?: Usage): void {
    this.#addTo(usage, requestBytes + callOverheadBytes);
    this.bytes += requestBytes + callOverheadBytes;
  }

  remove(requestBytes: number, isApplied: boolean, usage?: Usage): void {
    this.#addTo(usage, -requestBytes - callOverheadBytes);
    this.bytes -= requestBytes + callOverheadBytes;
    if (isApplied) this.appliedBytes += requestBytes + callOverheadBytes;
    if (this.bytes < this.lowestBytes) this.lowestBytes = this.bytes;
  }
}

export class WritesInFlight {
  readonly ordinary = new InFlight('writeBytes');
  readonly leases = new InFlight('leaseBytes');
  readonly urgent = new InFlight();
  readonly bytesMax: number;
  /** The present limit for ordinary writes. */
  limitBytes: number;
  /** Set while the value store lags. */
  isStoreBehind = false;
  readonly #waitMsMax: number;
  /**
   * The minimum window length in ticks. One turn that reads many large requests can outlast `windowMs` before any of
   * them is applied. The member would then measure no throughput, and reject writes that it could finish in time.
   */
  readonly #windowTicks: number;
  #windowStartMs = 0;
  #ticks = 0;
  /** The value store's position when `holdsBack` was last called. */
  #durableIndex = 0;

  constructor(options: { readonly bytesMax: number; readonly requestTimeoutMs: number; readonly tickMs: number }) {
    this.bytesMax = this.limitBytes = options.bytesMax;
    this.#waitMsMax = options.requestTimeoutMs / 2;
    this.#windowTicks = Math.min(10, Math.floor(windowMs / options.tickMs));
  }

  /** Whether the batch must wait for the value store's next commit. An urgent or lease write releases the batch. */
  holdsBack(durableIndex: number): boolean {
    const hasCommitted = durableIndex !== this.#durableIndex;
    this.#durableIndex = durableIndex;
    return this.isStoreBehind && !hasCommitted && this.urgent.bytes + this.leases.bytes === 0;
  }

  tick(nowMs: number): void {
    const elapsedMs = nowMs - this.#windowStartMs;
    this.#ticks++;
    if (elapsedMs < windowMs) return;
    const writes = this.ordinary;
    const floorBytes = Math.min(limitFloorBytes, this.bytesMax / 2);
    // Throughput shows the member's capacity only if there was a backlog throughout the measurement.
    if (writes.lowestBytes < floorBytes / 2) this.limitBytes = this.bytesMax;
    else if (this.#ticks < this.#windowTicks && elapsedMs < this.#waitMsMax) return;
    else {
      const capacityBytes = (writes.appliedBytes / elapsedMs) * this.#waitMsMax;
      this.limitBytes = Math.min(this.bytesMax, Math.max(floorBytes, capacityBytes));
    }
    this.#windowStartMs = nowMs;
    this.#ticks = 0;
    writes.lowestBytes = writes.bytes;
    writes.appliedBytes = 0;
  }
}
