/** Rate limiters that several processes share. */
import { setTimeout as sleep } from 'node:timers/promises';
import { timerMsMax } from '../../base/timers/timer-limit.js';
import { abortable, type CallOptions, type Namespace, type Pair, retry } from '../../client/index.js';
import { withErrorContext } from '../error-context.js';
import { checkedName } from '../names.js';
import { timeoutSignalOf } from '../time-limit.js';
import { batched } from './batch.js';
import { Bucket, type RateLimiterOptions, type RateLimitResult, SharedClock } from './bucket.js';
import { checkAcquireOptions, checkRateLimiterOptions } from './mistyped-options.js';

/** A rate limiter, as returned by `rateLimiter`. `cost` is the number of tokens to take. Default: 1. */
export interface RateLimiter {
  /**
   * Takes tokens if the bucket has enough. Concurrent calls of one client share one write. After any error, including
   * `outcomeUnknown`, treat the call as not allowed. Its tokens may be spent, but it is safe to call again.
   */
  tryAcquire(cost?: number, options?: CallOptions): Promise<RateLimitResult>;
  /** Waits until it has taken the tokens, also while the cluster is unreachable. Waiters are not served in order. */
  acquire(cost?: number, options?: CallOptions): Promise<void>;
}

const clocks = new WeakMap<object, SharedClock>();

/**
 * Returns the rate limiter in the key `name`. It is a token bucket: in any span of time, it allows at most `limit`
 * tokens plus those that are refilled during that span. The key expires when the limiter is idle, so each user can have
 * one:
 *
 *     const { allowed } = await rateLimiter(etcd, `logins/${user}`, { limit: 5, intervalMs: 60_000 }).tryAcquire();
 *
 * A process whose clock is ahead of the others can refill the bucket early, once.
 */
export function rateLimiter(etcd: Namespace, name: string, options: RateLimiterOptions): RateLimiter {
  const key = checkedName(name, 'the name of a rate limiter');
  const description = `rate limiter '${key}'`;
  checkRateLimiterOptions(options);
  const { limit, intervalMs } = options;
  for (const [option, value] of Object.entries({ limit, intervalMs }))
    if (!(Number.isSafeInteger(value) && value > 0))
      throw new TypeError(`${description}: ${option} must be a positive integer, not ${value}`);
  const clock = clocks.get(etcd.clientId) ?? new SharedClock();
  clocks.set(etcd.clientId, clock);

  const fold = (old: Pair | undefined, costs: readonly number[]) => {
    const bucket = new Bucket(old, { limit, intervalMs }, clock);
    const results = costs.map((cost) => bucket.take(cost));
    return { results, write: results.some(({ allowed }) => allowed) ? bucket.toWrite() : undefined };
  };
  const take = (cost: number, callOptions: CallOptions) => {
    checkAcquireOptions(callOptions);
    if (!(Number.isSafeInteger(cost) && cost > 0 && cost <= limit))
      throw new RangeError(`${description}: the cost must be an integer from 1 to ${limit}, not ${cost}`);
    return batched({ etcd, key, settings: ['rateLimiter', limit, intervalMs], fold }, cost, callOptions);
  };
  const wait = async (cost: number, callOptions: CallOptions) => {
    const signal = timeoutSignalOf(etcd, callOptions);
    for (;;) {
      const attempt = () => take(cost, { ...callOptions, signal, timeoutMs: undefined });
      const { allowed, retryAfterMs } = await retry(attempt, signal);
      if (allowed) return;
      await abortable(
        sleep(Math.min(retryAfterMs, timerMsMax), undefined, { signal }).catch(() => {}),
        signal,
      );
    }
  };
  return {
    tryAcquire: async (cost = 1, callOptions = {}) => withErrorContext(description, take(cost, callOptions)),
    acquire: (cost = 1, callOptions = {}) => withErrorContext(description, wait(cost, callOptions)),
  };
}
