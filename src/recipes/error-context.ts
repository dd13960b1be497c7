import { EtcdError, HistoryResetError } from '../client/index.js';

/** Says in the errors of the cluster which recipe has met them. `what` is, for example, `semaphore 'crawlers'`. */
export async function withErrorContext<Result>(what: string, call: Promise<Result>): Promise<Result> {
  try {
    return await call;
  } catch (cause) {
    // A copy of this one would lose its class.
    if (cause instanceof HistoryResetError) throw cause;
    throw cause instanceof EtcdError ? cause.here({ purpose: what }) : cause;
  }
}
