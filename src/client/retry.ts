/** Retries operations that fail with transient errors. Single calls are retried in `channel/`. */

import { setTimeout as sleep } from 'node:timers/promises';
import { grpcCode } from '../wire/grpc/service.js';
import { abortable } from './abortable.js';
import { backoffMs } from './channel/backoff.js';
import { EtcdError, isTooLarge } from './errors.js';
import { listenForAbort } from './listen-for-abort.js';
import { checkRetryOptions } from './mistyped-options.js';
import { explainTimeout, type Limits, limitsOf, signalOf } from './time-limit.js';

/** Retry backoff. The first retry after a success is immediate, and later delays grow. */
export class Backoff {
  #failures = 0;

  delayMs(): number {
    const failures = this.#failures++;
    return failures === 0 ? 0 : backoffMs(failures - 1);
  }

  /** Rejects with the reason of the signal as soon as that is aborted. */
  async pause(signal?: AbortSignal): Promise<void> {
    await sleep(this.delayMs(), undefined, { signal }).catch(() => {});
    signal?.throwIfAborted();
  }

  succeeded(): void {
    this.#failures = 0;
  }
}

const { unavailable, deadlineExceeded, resourceExhausted, aborted, unknown, internal } = grpcCode;
const transientCodes = new Set<number>([unavailable, deadlineExceeded, resourceExhausted, aborted, unknown, internal]);

/** Errors that are permanent despite having a transient status code. The last has one at members of 0.9.0. */
const permanentErrors = ['noPasswordUser', 'passwordTooLong', 'quotaExceeded', 'responseExceedsMemory'] as const;

/** Whether the same call may succeed later. */
export function isTransient(cause: unknown): boolean {
  if (!(cause instanceof EtcdError) || cause.is(...permanentErrors)) return false;
  // An oversized message has the same status code as an overloaded server, but retrying cannot help.
  return transientCodes.has(cause.code) && !isTooLarge(cause);
}

/**
 * Retries a call until it succeeds or fails with an error that a retry cannot fix, such as `permissionDenied`. Rejects
 * with the signal's reason on abort. After `timeoutMs`, it rejects with `contextDeadlineExceeded`, whose message and
 * `cause` describe the last failure. Your function `call` receives a signal. Pass that signal on to the client's
 * methods, so that an abort or a timeout also cancels an attempt in progress. If an attempt may have been applied, a
 * later rejection is also marked `outcomeUnknown`.
 *
 *     const pair = await retry((signal) => etcd.get('config/colour', { signal }), { timeoutMs: 60_000 });
 */
export async function retry<Result>(
  call: (signal: AbortSignal | undefined) => Promise<Result>,
  limits?: AbortSignal | Limits,
): Promise<Result> {
  const options = limitsOf(limits);
  checkRetryOptions(options);
  const signal = signalOf(options);
  const backoff = new Backoff();
  let lastError: unknown;
  let isOutcomeUnknown = false;
  const explain = () => explainTimeout(signal?.reason, lastError);
  try {
    for (;;) {
      try {
        // Without a timeout, wait for the attempt even after an abort, because the caller may have to undo it.
        return await (options.timeoutMs ? abortable(call(signal), signal) : call(signal));
      } catch (cause) {
        signal?.throwIfAborted();
        if (!(cause instanceof EtcdError)) throw cause;
        if (!isTransient(cause)) throw isOutcomeUnknown ? withUnknownOutcome(cause) : cause;
        isOutcomeUnknown ||= cause.is('outcomeUnknown');
        if (lastError === undefined && signal !== undefined) listenForAbort(signal, explain);
        lastError = cause;
        await backoff.pause(signal);
      }
    }
  } finally {
    signal?.removeEventListener('abort', explain);
  }
}

/** Marks an error as `outcomeUnknown`. Subclasses that `here` cannot copy are returned unchanged. */
function withUnknownOutcome(error: EtcdError): EtcdError {
  const copy = error.here({ isOutcomeUnknown: true });
  return copy.constructor === error.constructor ? copy : error;
}
