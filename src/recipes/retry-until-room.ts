/**
 * Like `retry`, but it also outlasts a full quota. It is for the writes that recipes make in the background, where an
 * error would end a worker or lose finished work. A caller who adds something new gets the refusal instead.
 */
import { EtcdError, QuotaExceededError, retry } from '../client/index.js';

export function retryOverQuota<Result>(call: () => Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  const asTransient = (cause: unknown): never => {
    throw cause instanceof QuotaExceededError ? new EtcdError(cause.code, `no room: ${cause.text}`, { cause }) : cause;
  };
  return retry(() => call().catch(asTransient), signal);
}
