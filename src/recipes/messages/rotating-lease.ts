/**
 * A shared lease for expiring keys, which is replaced periodically.
 *
 * A lease costs as much as a key, so all keys written in one period share a lease, which is never renewed.
 */
import { abortable, EtcdError, type Leases, retry } from '../../client/index.js';

/** The rotation period, as a fraction of the retention. Keys outlive their retention by at most this fraction. */
const periodFraction = 0.1;

export class RotatingLease {
  readonly #leases: Leases;
  readonly #retentionSeconds: number;
  /** The lease of the current period. */
  #id: Promise<bigint> | undefined;
  #periodEndMs = 0;

  constructor(leases: Leases, keepSeconds: number) {
    if (typeof keepSeconds !== 'number' || !(keepSeconds >= 0))
      throw new TypeError(`retentionSeconds must be a number of seconds, not ${keepSeconds}`);
    this.#leases = leases;
    this.#retentionSeconds = keepSeconds;
  }

  /**
   * Calls `put` with a lease that lasts for at least the retention time. If the lease has already expired, for example
   * because this machine was asleep, it retries with a new one.
   */
  async use<Result>(put: (lease: bigint) => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    for (;;) {
      const id = await retry(() => abortable(this.#currentId(), signal), signal);
      try {
        return await put(id);
      } catch (cause) {
        if (!(cause instanceof EtcdError && cause.is('leaseNotFound'))) throw cause;
        this.#periodEndMs = 0;
      }
    }
  }

  #currentId(): Promise<bigint> {
    const nowMs = performance.now();
    if (this.#id !== undefined && nowMs < this.#periodEndMs) return this.#id;
    const periodSeconds = this.#retentionSeconds * periodFraction;
    this.#periodEndMs = nowMs + periodSeconds * 1000;
    const granted = this.#leases.grant(Math.ceil(this.#retentionSeconds + periodSeconds)).then(({ id }) => id);
    granted.catch(() => {
      if (this.#id === granted) this.#id = undefined;
    });
    this.#id = granted;
    return granted;
  }
}
