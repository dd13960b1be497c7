/** Compares this member's clock with those of the others. etcd and older releases do not tell theirs. */
import { clockDifferenceMsMax, roundTripMsMax } from '../coverage.js';
import type { Now } from './source.js';

export interface ClockVerdict {
  /** More than half of the known clocks, including this one, are close to this one. */
  readonly isTrusted: boolean;
  /** What time it may be. With a trusted clock, both are its time. */
  readonly earliestMs: number;
  readonly latestMs: number;
}

/** The clock of a member that has stopped answering still counts for this long. */
const rememberMs = 3_600_000;

export class PeerClocks {
  /** Each clock is kept as its offset from the monotonic one, so a jump of this member's clock shows at once. */
  readonly #clocks = new Map<string, { readonly offsetMs: number; readonly heardMs: number }>();
  #isInformed = false;

  /** A member has answered a request. The first two times are monotonic. */
  heard(id: string, askedMs: number, heardMs: number, wallMs: number | undefined): void {
    for (const [other, clock] of this.#clocks) if (heardMs - clock.heardMs > rememberMs) this.#clocks.delete(other);
    if (wallMs === undefined) this.#clocks.delete(id);
    else if (heardMs - askedMs > roundTripMsMax) return;
    else this.#clocks.set(id, { offsetMs: wallMs - (askedMs + heardMs) / 2, heardMs });
    this.#isInformed = true;
  }

  /** The only voter need not hear from anybody. */
  verdict({ wallMs, monotonicMs }: Now, isOnlyVoter: boolean): ClockVerdict {
    if (!this.#isInformed && !isOnlyVoter) return { isTrusted: false, earliestMs: 0, latestMs: wallMs };
    const times = [wallMs, ...[...this.#clocks.values()].map(({ offsetMs }) => Math.round(monotonicMs + offsetMs))];
    const close = times.filter((timeMs) => Math.abs(timeMs - wallMs) <= clockDifferenceMsMax);
    if (2 * close.length > times.length) return { isTrusted: true, earliestMs: wallMs, latestMs: wallMs };
    times.sort((a, b) => a - b);
    return {
      isTrusted: false,
      earliestMs: times[(times.length - 1) >> 1] ?? 0,
      latestMs: times[times.length >> 1] ?? wallMs,
    };
  }
}
