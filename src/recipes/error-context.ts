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
