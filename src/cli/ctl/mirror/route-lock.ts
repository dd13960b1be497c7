/**
 * Lets only one run of a mirror write at a time. Otherwise a slow run could put a key that a faster one has already
 * deleted, behind the faster one's checkpoint, and the key would stay for good.
 *
 * The lock is a lease at the destination, which has no owner. A run therefore holds the lock only from its own grant,
 * and while its renewals have had no gap. After a gap, it waits for the lease to expire, and grants it again.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Caller } from '../../../client/caller.js';
import { EtcdError } from '../../../client/errors.js';
import { type RenewalWaiter, Renewer, renewalIntervalMs } from '../../../client/lease/renewer.js';
import { leaseService } from '../../../gen/api.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { exitCode, Failure } from '../failure.js';
import type { Side } from './route.js';
import { hasLease, pollIntervalMs, pollsUntilExpiry, ttlSeconds } from './route-leases.js';

export interface RouteLockOptions {
  readonly id: bigint;
  readonly target: Caller;
  /** The same cluster as `target`, with the mirror's retries. */
  readonly destination: Side['cluster'];
  /** Called once if the first `hold` finds another run. */
  readonly onWait: () => void;
}

export class RouteLock {
  readonly #options: RouteLockOptions;
  readonly #renewer: Renewer;
  readonly #timer: NodeJS.Timeout;
  /** `forbidden` means that the destination rejects the lease, as at a quota. The mirror then runs without the lock. */
  #state: 'new' | 'granted' | 'forbidden' | 'released' = 'new';
  #heldUntilMs = 0;
  #acquiring: Promise<void> | undefined;

  constructor(options: RouteLockOptions) {
    this.#options = options;
    this.#renewer = new Renewer(options.target);
    const isHeld = () => this.#isHeld;
    const waiter: RenewalWaiter = {
      get isCanceled() {
        return !isHeld();
      },
      renewed: ({ TTL }, sentMs) => {
        if (isHeld()) this.#heldUntilMs = TTL > 0 ? sentMs + ttlSeconds * 1000 : 0;
      },
      failed() {},
    };
    const renew = () => isHeld() && this.#renewer.renew(options.id, waiter, ttlSeconds);
    this.#timer = setInterval(renew, renewalIntervalMs(ttlSeconds));
  }

  get #isHeld(): boolean {
    return this.#state === 'granted' && performance.now() < this.#heldUntilMs;
  }

  /** Resolves when this run may write, so never after `release`. Rejects if another run has taken the lock from it. */
  async hold(): Promise<void> {
    if (this.#isHeld || this.#state === 'forbidden') return;
    this.#acquiring ??= this.#acquire().then(() => {
      this.#acquiring = undefined;
    });
    await this.#acquiring;
  }

  async #acquire(): Promise<void> {
    for (let polls = 0; this.#state !== 'released'; await sleep(pollIntervalMs)) {
      const outcome = await this.#tryGrant();
      if (outcome === 'done') return;
      if (outcome === 'unknown' || ++polls !== pollsUntilExpiry) continue;
      if (this.#state === 'new') this.#options.onWait();
      else throw new Failure('another run of this mirror has taken over', exitCode.error);
    }
    await new Promise(() => {});
  }

  async #tryGrant(): Promise<'done' | 'exists' | 'unknown'> {
    const { destination, id } = this.#options;
    let state: 'granted' | 'forbidden' = 'granted';
    try {
      // Look first, because etcd logs each grant that fails.
      if (await hasLease(destination, id)) return 'exists';
      const sentMs = performance.now();
      await destination.call(leaseService.leaseGrant, { ID: id, TTL: ttlSeconds });
      this.#heldUntilMs = sentMs + ttlSeconds * 1000;
    } catch (cause) {
      if (!(cause instanceof EtcdError) || cause.is('clientClosed')) throw cause;
      if (cause.is('unreachable') && this.#state === 'new') throw cause;
      if (cause.is('leaseExists', 'outcomeUnknown') || cause.code === grpcCode.unavailable) return 'unknown';
      state = 'forbidden';
    }
    if (this.#state === 'released') return 'unknown';
    this.#state = state;
    return 'done';
  }

  async release(): Promise<void> {
    const wasHeld = this.#isHeld;
    this.#state = 'released';
    clearInterval(this.#timer);
    this.#renewer.close();
    if (wasHeld) await this.#options.target.call(leaseService.leaseRevoke, { ID: this.#options.id }).catch(() => {});
  }
}
