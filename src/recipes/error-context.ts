import { EtcdError, HistoryResetError, type Namespace, type Pair } from '../client/index.js';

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

/** The error for a recipe's key that something else has overwritten. It names the key with its namespace. */
export function invalidKeyError(keys: Namespace, pair: Pair, expected: string): Error {
  const key = Buffer.from(keys.at(pair.keyBytes).id, 'latin1').toString();
  const found = JSON.stringify(pair.text().slice(0, 100));
  return new Error(`the key '${key}' must hold ${expected}, not ${found}: correct or delete it`);
}
