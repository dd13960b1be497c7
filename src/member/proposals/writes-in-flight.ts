/**
 * Counts this member's pending writes, and sets the limit that `admission.ts` enforces.
 *
 * Once a backlog has lasted for a while, the limit is lowered to what the member applies in half a request timeout. A
 * burst that drains in time is therefore admitted in full.
 *
 * While the value store lags by as many bytes, writes are held back until its next commit, and count as pending. They
 * must not wait for the lag to end, because other members' writes can keep it up.
 */

import type { Usage } from '../../base/metrics/usage.js';

/** The limit never drops below this, so an election or a stalled disk causes no rejections under an ordinary load. */
const backlogBytesMax = 8 << 20;
/** The memory of a call that waits, apart from its request. */
export const callBytes = 1024;
const measuredMs = 1000;

/** Counts the bytes of pending writes of one kind. */
export class InFlight {
  bytes = 0;
  /** Since the present measurement began: the lowest value of `bytes`, and how much was applied. */
  lowestBytes = 0;
  appliedBytes = 0;

  /** `share` is where each client's part is counted. */
  constructor(readonly share?: 'writeBytes' | 'leaseBytes') {}

  #addTo(usage: Usage | undefined, bytes: number): void {
    if (usage === undefined) return;
    if (this.share === 'writeBytes') usage.writeBytes += bytes;
    else if (this.share === 'leaseBytes') usage.leaseBytes += bytes;
  }

  add(requestBytes: number, usage?: Usage): void {
    this.#addTo(usage, requestBytes + callBytes);
    this.bytes += requestBytes + callBytes;
  }

  remove(requestBytes: number, isApplied: boolean, usage?: Usage): void {
    this.#addTo(usage, -requestBytes - callBytes);
    this.bytes -= requestBytes + callBytes;
    if (isApplied) this.appliedBytes += requestBytes + callBytes;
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
  /** One turn that reads a burst can fill `measuredMs`, and its writes are applied only several turns later. */
  readonly #measuredTicks: number;
  #measuredSinceMs = 0;
  #ticks = 0;
  /** The value store's position when `holdsBack` was last called. */
  #durableIndex = 0;

  constructor(options: { readonly bytesMax: number; readonly requestTimeoutMs: number; readonly tickMs: number }) {
    this.bytesMax = this.limitBytes = options.bytesMax;
    this.#waitMsMax = options.requestTimeoutMs / 2;
    this.#measuredTicks = Math.min(10, Math.floor(measuredMs / options.tickMs));
  }

  /** Whether the batch must wait for the value store's next commit. An urgent or lease write releases the batch. */
  holdsBack(durableIndex: number): boolean {
    const hasCommitted = durableIndex !== this.#durableIndex;
    this.#durableIndex = durableIndex;
    return this.isStoreBehind && !hasCommitted && this.urgent.bytes + this.leases.bytes === 0;
  }

  tick(nowMs: number): void {
    const passedMs = nowMs - this.#measuredSinceMs;
    this.#ticks++;
    if (passedMs < measuredMs) return;
    const writes = this.ordinary;
    const backlogBytes = Math.min(backlogBytesMax, this.bytesMax / 2);
    // Throughput shows the member's capacity only if there was a backlog throughout the measurement.
    if (writes.lowestBytes < backlogBytes / 2) this.limitBytes = this.bytesMax;
    else if (this.#ticks < this.#measuredTicks && passedMs < this.#waitMsMax) return;
    else {
      const capacityBytes = (writes.appliedBytes / passedMs) * this.#waitMsMax;
      this.limitBytes = Math.min(this.bytesMax, Math.max(backlogBytes, capacityBytes));
    }
    this.#measuredSinceMs = nowMs;
    this.#ticks = 0;
    writes.lowestBytes = writes.bytes;
    writes.appliedBytes = 0;
  }
}
