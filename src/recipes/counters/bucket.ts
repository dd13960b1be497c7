/**
 * The state of a rate limiter: a token bucket, stored as JSON in one key. A missing bucket is full.
 *
 * Limiters that share a name but not a rate have a bucket each, or the faster would refill the slower. The key holds
 * the last writer's bucket at its top level, where clients of 0.9.0 expect the only one.
 */
import type { Pair } from '../../client/index.js';

/** Options for `rateLimiter`. Limiters share their tokens if they have the same name and the same options. */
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

interface Usage extends RateLimiterOptions {
  /** The tokens that were missing from the bucket at `atMs`. */
  readonly used: number;
}

interface Stored extends Usage {
  readonly atMs: number;
  /** The key's lease lasts at least until this time. */
  readonly expiresAtMs: number;
  /** The buckets of other rates that are not full. */
  readonly others: readonly Usage[];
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
  readonly #others: readonly Usage[];
  #used: number;

  constructor(pair: Pair | undefined, options: RateLimiterOptions, clock: SharedClock) {
    const empty = { ...options, used: 0, atMs: 0, expiresAtMs: 0, others: [] };
    const { atMs, expiresAtMs, others, ...last } = pair === undefined ? empty : storedIn(pair, options);
    this.#options = options;
    this.#nowMs = clock.nowMs(atMs);
    this.#expiresAtMs = pair?.lease ? expiresAtMs : 0;
    const refilled = ({ limit, intervalMs, used }: Usage) => ({
      limit,
      intervalMs,
      used: used - ((this.#nowMs - atMs) * limit) / intervalMs,
    });
    const all = [last, ...others].map(refilled).filter(({ used }) => used > 0);
    const own = all.find(({ limit, intervalMs }) => limit === options.limit && intervalMs === options.intervalMs);
    this.#used = own?.used ?? 0;
    this.#others = all.filter((usage) => usage !== own);
  }

  take(cost: number): RateLimitResult {
    const { limit, intervalMs } = this.#options;
    const missing = Math.max(0, this.#used + cost - limit);
    if (missing === 0) this.#used += cost;
    const remaining = Math.max(0, Math.floor(limit - this.#used));
    return { allowed: missing === 0, remaining, retryAfterMs: Math.ceil((missing * intervalMs) / limit) };
  }

  /**
   * Returns the value to store, and a TTL if it needs a new lease. The key must not expire before its buckets are full
   * again. A lease lasts two intervals, so that a busy limiter needs only one per interval.
   */
  toWrite(): { readonly value: string; readonly ttlSeconds: number | undefined } {
    const others = this.#others;
    const intervalMs = Math.max(this.#options.intervalMs, ...others.map((other) => other.intervalMs));
    const keepsLease = this.#expiresAtMs >= this.#nowMs + intervalMs;
    const ttlSeconds = Math.max(ttlSecondsMin, Math.ceil((2 * intervalMs) / 1000));
    const expiresAtMs = keepsLease ? this.#expiresAtMs : this.#nowMs + ttlSeconds * 1000;
    const stored: Stored = { ...this.#options, used: this.#used, atMs: this.#nowMs, expiresAtMs, others };
    return { value: JSON.stringify(stored), ttlSeconds: keepsLease ? undefined : ttlSeconds };
  }
}

/** A client of 0.9.0 stores no rate, so its bucket counts as ours. */
function storedIn(pair: Pair, rate: RateLimiterOptions): Stored {
  const stored = { ...rate, others: [], ...pair.json<object | null>() } as unknown as Stored;
  const isUsage = (usage: Usage) => Number.isFinite(usage?.used) && usage.limit > 0 && usage.intervalMs > 0;
  const hasTimes = [stored.atMs, stored.expiresAtMs].every(Number.isSafeInteger);
  if (hasTimes && Array.isArray(stored.others) && [stored, ...stored.others].every(isUsage)) return stored;
  throw new TypeError(`the key '${pair.key}' does not hold a rate limiter`);
}
