/**
 * Sends lease renewals and delivers their responses, for the library, the gRPC proxy and `quoratectl`. `Renewals` makes
 * the decisions. This module gives it streams, timers and the clock `performance.now()`.
 */
import { type LeaseKeepAliveRequest, leaseService } from '../../gen/api.js';
import type { Caller, Stream } from '../caller.js';
import { backoffMs } from '../channel/backoff.js';
import { type EtcdError, isClientClosed } from '../errors.js';
import { Renewals, type RenewalWaiter } from './renewals.js';

export type { RenewalWaiter };

const tickMs = 100;

/** A third of the TTL, which leaves time for a failover. At most a day, because timers are limited to 24 days. */
export const renewalIntervalMs = (ttlSeconds: number): number => Math.min((ttlSeconds * 1000) / 3, 86_400_000);

/** Called when the stream has ended. No renewal is sent for `delayMs`. */
export type StreamLost = (error: EtcdError | undefined, delayMs: number) => void;

export class Renewer {
  readonly #renewals: Renewals;
  #retry: NodeJS.Timeout | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(caller: Caller, lost?: StreamLost) {
    this.#renewals = new Renewals({
      open: () => this.#open(caller),
      requestTick: () => {
        this.#timer ??= setTimeout(this.#tick, tickMs).unref();
      },
      backOff: (failures) => {
        const delayMs = failures === 0 ? 0 : backoffMs(failures - 1);
        this.#retry = setTimeout(() => this.#renewals.reopen(performance.now()), delayMs);
        return delayMs;
      },
      lost: (error, delayMs) => {
        if (isClientClosed(error)) this.close();
        lost?.(error, delayMs);
      },
    });
  }

  /**
   * Renews a lease once, and retries until `waiter` gets a response or cancels. If the same waiter renews again, a
   * response to its earlier request still counts, but only the later one is retried.
   */
  renew(id: bigint, waiter: RenewalWaiter, ttlSeconds?: number): void {
    this.#renewals.renew(id, waiter, ttlSeconds, performance.now());
  }

  #open(caller: Caller): Stream<LeaseKeepAliveRequest> {
    const stream: Stream<LeaseKeepAliveRequest> = caller.open(leaseService.leaseKeepAlive, {
      message: (response) => this.#renewals.received(stream, response, performance.now()),
      silent: () => this.#renewals.stalled(stream, performance.now()),
      ended: (error) => this.#renewals.ended(stream, error),
    });
    return stream;
  }

  readonly #tick = (): void => {
    this.#timer = undefined;
    this.#renewals.tick(performance.now());
  };

  /** Drops all renewals and streams. The next renewal starts afresh. */
  close(): void {
    this.#renewals.close();
    clearTimeout(this.#retry);
  }
}
