/**
 * Retries the revocations that failed during an outage.
 *
 * A new leader restarts every TTL. Without these retries, the keys of a lease that its owner has given up would block
 * locks and queues for one more TTL after the cluster is back.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { leaseService } from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { isClientClosed } from '../errors.js';
import { isTransient } from '../retry.js';
import { disposalMsMax } from './lease.js';

const retryDelayMs = 500;

export class Revocations {
  readonly #caller: Caller;
  readonly #pending = new Map<bigint, CallOptions>();

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** The cluster must have chosen the ID. One that a program has chosen may belong to a new lease by then. */
  add(id: bigint, { token, headers }: CallOptions): void {
    const isIdle = this.#pending.size === 0;
    this.#pending.set(id, { token, headers, timeoutMs: disposalMsMax });
    if (isIdle) void this.#revokeAll();
  }

  /** Sends one request at a time. The pauses let the process exit. */
  async #revokeAll(): Promise<void> {
    const pause = () => sleep(retryDelayMs, undefined, { ref: false });
    await pause();
    for (const [ID, options] of this.#pending) {
      while (await this.#mustRetry(ID, options)) await pause();
      this.#pending.delete(ID);
    }
  }

  #mustRetry(ID: bigint, options: CallOptions): Promise<boolean> {
    return this.#caller.call(leaseService.leaseRevoke, { ID }, options).then(
      () => false,
      (cause: unknown) => isTransient(cause) && !isClientClosed(cause),
    );
  }
}
