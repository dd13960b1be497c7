/** Compares this member's clock with those of the others. etcd does not report its time. */
import { type ClockReading, clockStepMsMax } from './clock-reading.js';

/** To be trusted, a member's clock must be within this distance of most other members' clocks. */
export const clockDifferenceMsMax = 1000;
/** A clock comparison counts only if its round trip took at most this long. */
export const roundTripMsMax = 500;

export interface ClockStatus {
  /** True if a majority of the clocks that are known or within reach, counting the local one, agree with the local clock. */
  readonly isTrusted: boolean;
  /** Bounds on the true time. If the local clock is trusted, both equal its reading. */
  readonly earliestMs: number;
  readonly latestMs: number;
}

/** How long an unresponsive member's last clock reading stays valid. */
const readingTtlMs = 3_600_000;

export class PeerClocks {
  /** Peer clocks as offsets from the local monotonic clock, so that a local wall clock jump shows immediately. */
  readonly #clocks = new Map<string, { readonly offsetMs: number; readonly sentMs: number }>();
  #hasReadings = false;

  knowsAny(ids: readonly string[]): boolean {
    return ids.some((id) => this.#clocks.has(id));
  }

  /** Forgets the clocks of members that were removed. */
  keepOnly(ids: readonly string[]): void {
    for (const id of this.#clocks.keys()) if (!ids.includes(id)) this.#clocks.delete(id);
  }

  /** Records a peer's clock reading. `sentMs` and `receivedMs` are monotonic. */
  record(id: string, sentMs: number, receivedMs: number, wallMs: number | undefined): void {
    for (const [other, clock] of this.#clocks) if (receivedMs - clock.sentMs > readingTtlMs) this.#clocks.delete(other);
    if (wallMs === undefined) this.#clocks.delete(id);
    else {
      // If a peer's clock seems to jump ahead, this machine may have been suspended, and its monotonic clock stopped.
      // The earlier offsets of all peers would then agree with a local clock that is behind, so discard them.
      const hasJumped = wallMs - receivedMs > (this.#clocks.get(id)?.offsetMs ?? Infinity) + clockStepMsMax;
      if (hasJumped) for (const [other, clock] of this.#clocks) if (clock.sentMs < sentMs) this.#clocks.delete(other);
      if (receivedMs - sentMs > roundTripMsMax && !hasJumped) return;
      this.#clocks.set(id, { offsetMs: wallMs - (sentMs + receivedMs) / 2, sentMs });
    }
    this.#hasReadings = true;
  }

  /**
   * Decides whether the local clock can be trusted. A sole voter needs no peer readings.
   *
   * `reporting` is the number of peers that could be asked. The clock needs a majority of those too, and not only of
   * the readings so far. Otherwise two of five voters that share a wrong clock would confirm each other, for as long as
   * they had asked nobody else.
   */
  status({ wallMs, monotonicMs }: ClockReading, isOnlyVoter: boolean, reporting = 0): ClockStatus {
    const unknown = { isTrusted: false, earliestMs: 0, latestMs: wallMs };
    if (!this.#hasReadings && !isOnlyVoter) return unknown;
    const times = [wallMs, ...[...this.#clocks.values()].map(({ offsetMs }) => Math.round(monotonicMs + offsetMs))];
    const close = times.filter((timeMs) => Math.abs(timeMs - wallMs) <= clockDifferenceMsMax);
    if (2 * close.length > times.length)
      return 2 * close.length > reporting + 1 ? { isTrusted: true, earliestMs: wallMs, latestMs: wallMs } : unknown;
    times.sort((a, b) => a - b);
    return {
      isTrusted: false,
      earliestMs: times[(times.length - 1) >> 1] ?? 0,
      latestMs: times[times.length >> 1] ?? wallMs,
    };
  }
}
