/** The renewals of `quoratectl lease keep-alive`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { timerMsMax } from '../../../base/timers/timer-limit.js';
import type { Channel } from '../../../client/channel/channel.js';
import { EtcdError } from '../../../client/errors.js';
import { Renewer, renewalIntervalMs } from '../../../client/lease/renewer.js';
import { isTimeout } from '../../../client/responses.js';
import type { LeaseKeepAliveResponse } from '../../../gen/api.js';

const retryDelayMs = 200;

export class KeepAlive implements Disposable {
  readonly #channel: Channel;
  readonly #id: bigint;
  /** The value of `--command-timeout`, or 0 for no timeout. */
  readonly #timeoutMs: number;
  readonly #renewer: Renewer;
  #onError: (error: EtcdError) => void = () => {};
  #sentMs = 0;

  constructor(channel: Channel, id: bigint, timeoutMs: number) {
    this.#channel = channel;
    this.#id = id;
    this.#timeoutMs = timeoutMs;
    this.#renewer = new Renewer(channel, (error) => error && this.#onError(error));
  }

  /** Sends the first renewal. Each endpoint gets one timeout, but with `isOnce` they all share one. */
  first(isOnce: boolean): Promise<LeaseKeepAliveResponse> {
    const timeouts = isOnce ? 1 : this.#channel.endpoints.length;
    const timedOut = new Set<string | undefined>();
    const isFatal = (error: EtcdError) =>
      error.is('unreachable') || (isTimeout(error) && timedOut.add(error.endpoint).size === timeouts);
    return this.#renew(timeouts * this.#timeoutMs || timerMsMax, undefined, isFatal);
  }

  /** Waits until the next renewal is due, then retries it for as long as the lease may be alive. */
  async next(ttlSeconds: number): Promise<LeaseKeepAliveResponse> {
    // Retry beyond the TTL, because a leader change resets it.
    const endMs = performance.now() + ttlSeconds * 1000 + this.#timeoutMs;
    await sleep(Math.max(0, this.#sentMs + renewalIntervalMs(ttlSeconds) - performance.now()));
    // Try once even if the process was paused past `endMs`, because the lease may still be alive.
    for (
      let leftMs = Math.max(endMs - performance.now(), this.#timeoutMs || ttlSeconds * 1000);
      ;
      await sleep(retryDelayMs)
    ) {
      try {
        return await this.#renew(leftMs, ttlSeconds, () => false);
      } catch (cause) {
        leftMs = endMs - performance.now() - retryDelayMs;
        if (leftMs <= 0) throw cause;
      }
    }
  }

  async #renew(timeoutMs: number, ttlSeconds: number | undefined, isFatal: (error: EtcdError) => boolean) {
    let timer: NodeJS.Timeout | undefined;
    let lastError = EtcdError.of('contextDeadlineExceeded');
    const renewal = new Promise<LeaseKeepAliveResponse>((resolve, failed) => {
      timer = setTimeout(() => failed(lastError), Math.min(timeoutMs, timerMsMax));
      this.#onError = (error) => {
        lastError = error;
        if (isFatal(error)) failed(error);
      };
      const renewed = (response: LeaseKeepAliveResponse, sentMs: number) => {
        this.#sentMs = sentMs;
        resolve(response);
      };
      this.#renewer.renew(this.#id, { isCanceled: false, renewed, failed }, ttlSeconds);
    });
    return renewal.finally(() => clearTimeout(timer));
  }

  [Symbol.dispose](): void {
    this.#renewer.close();
  }
}
