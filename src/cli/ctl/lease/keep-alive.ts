/** The renewals of `quoratectl lease keep-alive`. */
import { setTimeout as sleep } from 'node:timers/promises';
import { timerMsMax } from '../../../base/timer-limit.js';
import type { Channel } from '../../../client/channel/channel.js';
import { EtcdError } from '../../../client/errors.js';
import { intervalMsOf, Renewer } from '../../../client/lease/renewer.js';
import { isTimeout } from '../../../client/responses.js';
import type { LeaseKeepAliveResponse } from '../../../gen/api.js';

const refusedMs = 200;

export class KeepAlive implements Disposable {
  readonly #channel: Channel;
  readonly #id: bigint;
  /** `--command-timeout`. 0 means none. */
  readonly #timeoutMs: number;
  readonly #renewer: Renewer;
  #lost: (error: EtcdError) => void = () => {};
  #sentMs = 0;

  constructor(channel: Channel, id: bigint, timeoutMs: number) {
    this.#channel = channel;
    this.#id = id;
    this.#timeoutMs = timeoutMs;
    this.#renewer = new Renewer(channel, (error) => error && this.#lost(error));
  }

  /** Each endpoint gets one timeout. With `isOnly`, the whole command does. */
  first(isOnly: boolean): Promise<LeaseKeepAliveResponse> {
    const timeouts = isOnly ? 1 : this.#channel.endpoints.length;
    const late = new Set<string | undefined>();
    const givesUp = (error: EtcdError) =>
      error.is('unreachable') || (isTimeout(error) && late.add(error.endpoint).size === timeouts);
    return this.#renew(timeouts * this.#timeoutMs || timerMsMax, undefined, givesUp);
  }

  /** Waits until the next renewal is due, and then tries for as long as the lease can last. */
  async next(ttlSeconds: number): Promise<LeaseKeepAliveResponse> {
    // A new leader starts the TTL again, so the lease may outlive it.
    const endMs = performance.now() + ttlSeconds * 1000 + this.#timeoutMs;
    await sleep(Math.max(0, this.#sentMs + intervalMsOf(ttlSeconds) - performance.now()));
    // A process that was paused beyond the end still asks, because only the cluster knows.
    for (
      let leftMs = Math.max(endMs - performance.now(), this.#timeoutMs || ttlSeconds * 1000);
      ;
      await sleep(refusedMs)
    ) {
      try {
        return await this.#renew(leftMs, ttlSeconds, () => false);
      } catch (cause) {
        leftMs = endMs - performance.now() - refusedMs;
        if (leftMs <= 0) throw cause;
      }
    }
  }

  async #renew(withinMs: number, ttlSeconds: number | undefined, givesUp: (error: EtcdError) => boolean) {
    let timer: NodeJS.Timeout | undefined;
    let lastError = EtcdError.of('contextDeadlineExceeded');
    const answer = new Promise<LeaseKeepAliveResponse>((resolve, failed) => {
      timer = setTimeout(() => failed(lastError), Math.min(withinMs, timerMsMax));
      this.#lost = (error) => {
        lastError = error;
        if (givesUp(error)) failed(error);
      };
      const renewed = (response: LeaseKeepAliveResponse, sentMs: number) => {
        this.#sentMs = sentMs;
        resolve(response);
      };
      this.#renewer.renew(this.#id, { hasLeft: false, renewed, failed }, ttlSeconds);
    });
    return answer.finally(() => clearTimeout(timer));
  }

  [Symbol.dispose](): void {
    this.#renewer.close();
  }
}
