/** Retries rate-limited calls, so that a long series of requests slows down instead of failing partway. */
import type { Caller } from './caller.js';
import { EtcdError } from './errors.js';
import { Backoff } from './retry.js';

export const isRateLimited = (cause: unknown): boolean => cause instanceof EtcdError && cause.is('rateExceeded');

/** Retries rate-limited calls, which had no effect, until they succeed, are aborted or time out. */
export function paced(caller: Pick<Caller, 'call'>, interrupted?: AbortSignal): Pick<Caller, 'call'> {
  return {
    async call(method, request, options) {
      const deadlineMs = performance.now() + (options?.timeoutMs || Number.POSITIVE_INFINITY);
      for (const backoff = new Backoff(); ; await backoff.pause(interrupted ?? options?.signal)) {
        try {
          return await caller.call(method, request, options);
        } catch (cause) {
          if (!isRateLimited(cause) || performance.now() >= deadlineMs) throw cause;
        }
      }
    },
  };
}
