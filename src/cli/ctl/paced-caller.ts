/** Lets commands that send many requests slow down to a rate limit, instead of stopping half-way. */
import type { Caller } from '../../client/caller.js';
import { EtcdError } from '../../client/errors.js';
import { Backoff } from '../../client/retry.js';

/** A call that a rate has refused had no effect, so it is repeated until it passes or the user interrupts. */
export function paced(caller: Pick<Caller, 'call'>, interrupted?: AbortSignal): Pick<Caller, 'call'> {
  return {
    async call(method, request, options) {
      for (const backoff = new Backoff(); ; await backoff.pause(interrupted)) {
        try {
          return await caller.call(method, request, options);
        } catch (cause) {
          if (!(cause instanceof EtcdError && cause.is('rateExceeded'))) throw cause;
        }
      }
    },
  };
}
