/**
 * Spreads the renewals for one token over a small pool of streams. Each stream costs the cluster resources, but on a
 * single stream one slow renewal would delay all the others.
 */
import type { Caller } from '../../../client/caller.js';
import type { Shared } from '../by-token.js';
import { Renewals, type Renewer } from './renewals.js';

const streamsMax = 8;
/** How long idle upstream streams stay open. Many clients open a new stream for each renewal. */
const idleMs = 30_000;

export class SharedRenewals implements Shared {
  readonly #streams: readonly Renewals[];
  /** Number of streams that clients have open. */
  clients = 0;
  #usedMs = performance.now();
  isUnused = false;

  constructor(caller: Caller) {
    this.#streams = Array.from({ length: streamsMax }, () => new Renewals(caller));
  }

  renew(id: bigint, renewer: Renewer): void {
    this.#streams[Number(BigInt.asUintN(32, id) % BigInt(streamsMax))]?.renew(id, renewer);
  }

  tick(nowMs: number): void {
    for (const stream of this.#streams) stream.tick(nowMs);
    if (this.clients > 0) this.#usedMs = nowMs;
    this.isUnused = nowMs - this.#usedMs > idleMs;
  }

  close(): void {
    for (const stream of this.#streams) stream.close();
  }
}
