/** The state of a rate limiter: a token bucket, stored as JSON in one key. A missing key is a full bucket. */
import type { Pair } from '../../client/index.js';

/** Options for `rateLimiter`. All processes that share a limiter should pass the same values. */
export interface RateLimiterOptions {
  /** How many tokens the bucket holds, which is the largest burst. */
  readonly limit: number;
  /** How long an empty bucket takes to refill. It refills steadily, so the lasting rate is `limit` per `intervalMs`. */
  readonly intervalMs: number;
}

/** The result of `tryAcquire`. */
export interface RateLimitResult {
  readonly allowed: boolean;
  /** The whole tokens that are left. */
  readonly remaining: number;
  /** If the call was not allowed, how long until the bucket has enough tokens for it. Otherwise 0. */
  readonly retryAfterMs: number;
}

interface Stored {
  /** The tokens that were missing from the bucket at `atMs`. */
  readonly used: number;
  readonly atMs: number;
  /** The key's lease lasts at least until this time. */
  readonly expiresAtMs: number;
}

/**
 * One client's time of day. It never goes back, and it jumps forward to any later time that another process has stored.
 * So all processes come to follow the fastest clock: a slow one is not starved, and a fast one refills a bucket once.
 */
export class SharedClock {
  #offsetMs = Number.NEGATIVE_INFINITY;

  nowMs(storedMs: number): number {
    const monotonicMs = Math.floor(performance.now());
    this.#offsetMs = Math.max(this.#offsetMs, Date.now() - monotonicMs, storedMs - monotonicMs);
    return monotonicMs + this.#offsetMs;
  }
}

/** Long enough that a slow write does not outlast its lease. */
const ttlSecondsMin = 10;

export class Bucket {
  readonly #options: RateLimiterOptions;
  readonly #nowMs: number;
  readonly #expiresAtMs: number;
  #used: number;

  constructor(pair: Pair | undefined, options: RateLimiterOptions, clock: SharedClock) {
    const { used, atMs, expiresAtMs } = pair === undefined ? { used: 0, atMs: 0, expiresAtMs: 0 } : storedIn(pair);
    this.#options = options;
    this.#nowMs = clock.nowMs(atMs);
    this.#expiresAtMs = pair?.lease ? expiresAtMs : 0;
    this.#used = Math.max(0, used - ((this.#nowMs - atMs) * options.limit) / options.intervalMs);
  }

  take(cost: number): RateLimitResult {
    const { limit, intervalMs } = this.#options;
    const missing = Math.max(0, this.#used + cost - limit);
    if (missing === 0) this.#used += cost;
    const remaining = Math.max(0, Math.floor(limit - this.#used));
    return { allowed: missing === 0, remaining, retryAfterMs: Math.ceil((missing * intervalMs) / limit) };
  }

  /**
   * Returns the value to store, and a TTL if it needs a new lease. The key must not expire before the bucket is full
   * again. A lease lasts two intervals, so that a busy limiter needs only one per interval.
   */
  toWrite(): { readonly value: string; readonly ttlSeconds: number | undefined } {
    const { intervalMs } = this.#options;
    const keepsLease = this.#expiresAtMs >= this.#nowMs + intervalMs;
    const ttlSeconds = Math.max(ttlSecondsMin, Math.ceil((2 * intervalMs) / 1000));
    const expiresAtMs = keepsLease ? this.#expiresAtMs : this.#nowMs + ttlSeconds * 1000;
    const stored: Stored = { used: this.#used, atMs: this.#nowMs, expiresAtMs };
    return { value: JSON.stringify(stored), ttlSeconds: keepsLease ? undefined : ttlSeconds };
  }
}

function storedIn(pair: Pair): Stored {
  const stored = pair.json<Stored | null>();
  if (stored && Number.isFinite(stored.used) && [stored.atMs, stored.expiresAtMs].every(Number.isSafeInteger))
    return stored;
  throw new TypeError(`the key '${pair.key}' does not hold a rate limiter`);
}
