/** Timeouts for operations that span several calls. */

import { checkMilliseconds } from '../base/option-checks.js';
import { anySignal } from '../base/timers/any-signal.js';
import { timerMsMax } from '../base/timers/timer-limit.js';
import { EtcdError } from './errors.js';

/** Options that end a wait early: an abort signal and a timeout. */
export interface Limits {
  /** Cancels the wait, which then rejects immediately with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
  /** How long to wait before rejecting. Default: no timeout. */
  readonly timeoutMs?: number | undefined;
}

/** Timeout errors that have not been given a cause yet. */
const unexplained = new WeakSet<object>();

/**
 * Combines `signal` and `timeoutMs` into one signal. It aborts when `signal` does, or after the timeout. In the latter
 * case, its reason is the error `contextDeadlineExceeded`.
 */
export function signalOf({ signal, timeoutMs = 0 }: Limits): AbortSignal | undefined {
  if (timeoutMs === 0 || timeoutMs > timerMsMax) return signal;
  checkMilliseconds('timeoutMs', timeoutMs);
  const timeout = new AbortController();
  setTimeout(() => {
    const error = EtcdError.of('contextDeadlineExceeded');
    unexplained.add(error);
    timeout.abort(error);
  }, timeoutMs).unref();
  return anySignal(timeout.signal, signal);
}

/** Shares one timeout among several calls. The returned function yields `options` with the remaining `timeoutMs`. */
export function sharedDeadline<Options extends Limits>(
  options: Options,
  nowMs = () => performance.now(),
): () => Options {
  const { timeoutMs = 0 } = options;
  if (timeoutMs === 0 || timeoutMs > timerMsMax) return () => options;
  const deadlineMs = nowMs() + timeoutMs;
  return () => {
    const remainingMs = Math.ceil(deadlineMs - nowMs());
    if (remainingMs <= 0) throw EtcdError.of('contextDeadlineExceeded');
    return { ...options, timeoutMs: remainingMs };
  };
}

/** Normalizes an argument that is either a signal or `Limits`. */
export const limitsOf = (limits: AbortSignal | Limits = {}): Limits =>
  'aborted' in limits ? { signal: limits } : limits;

/**
 * If `reason` is one of our timeout errors, adds the failure that caused the timeout. The error is modified in place,
 * because every waiter on its signal throws the same object. Abort reasons from the application are left unchanged.
 */
export function explainTimeout(reason: unknown, cause: unknown): void {
  if (!(reason instanceof EtcdError && cause instanceof Error) || cause === reason) return;
  if (!unexplained.delete(reason)) return;
  const { message, stack = '' } = reason;
  reason.cause = cause;
  reason.message = `${message}: ${cause.message}`;
  reason.stack = stack.replace(message, () => reason.message);
}
