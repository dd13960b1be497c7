/**
 * Like `retry`, but also retries while a quota is exceeded. Recipes use it for background writes, where an error would
 * stop a worker or lose finished work. Calls that add new data do not use it, so they fail with the quota error.
 */
import { EtcdError, QuotaExceededError, retry } from '../client/index.js';

export function retryOverQuota<Result>(call: () => Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  const asTransient = (cause: unknown): never => {
    throw cause instanceof QuotaExceededError ? new EtcdError(cause.code, `no room: ${cause.text}`, { cause }) : cause;
  };
  return retry(() => call().catch(asTransient), signal);
}
