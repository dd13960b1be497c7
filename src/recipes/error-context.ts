import { EtcdError, HistoryResetError } from '../client/index.js';

/** Adds the recipe's name to cluster errors. `what` is, for example, `semaphore 'crawlers'`. */
export async function withErrorContext<Result>(what: string, call: Promise<Result>): Promise<Result> {
  try {
    return await call;
  } catch (cause) {
    // Do not copy a `HistoryResetError`, because the copy would be a plain `EtcdError`.
    if (cause instanceof HistoryResetError) throw cause;
    throw cause instanceof EtcdError ? cause.here({ purpose: what }) : cause;
  }
}

/**
 * Marks a timeout of `write` as `outcomeUnknown`. Recipes time out through a signal, whose error does not record
 * whether a request was in flight.
 */
export async function markTimeoutAmbiguous<Result>(write: Promise<Result>): Promise<Result> {
  try {
    return await write;
  } catch (cause) {
    const isTimeout = cause instanceof EtcdError && cause.is('contextDeadlineExceeded');
    throw isTimeout ? cause.here({ isOutcomeUnknown: true }) : cause;
  }
}
