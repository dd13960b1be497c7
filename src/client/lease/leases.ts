/** Lease operations by ID. */

import { text } from '../../base/bytes.js';
import { checkCallOptions } from '../../base/call-options.js';
import { leaseService } from '../../gen/api.js';
import { abortable } from '../abortable.js';
import type { Caller, CallOptions } from '../caller.js';
import { grantSentMs } from '../channel/grant-times.js';
import type { Monitor } from '../channel/monitor.js';
import { EtcdError } from '../errors.js';
import type { Space } from '../kv/space.js';
import { checkGrantOptions } from '../mistyped-options.js';
import type { ClientParts } from '../parts.js';
import { printable } from '../printable.js';
import { isTransient } from '../retry.js';
import { explainTimeout } from '../time-limit.js';
import type { LeaseKeeper } from './keeper.js';
import { expired, Lease, LeaseEndedError, type LeaseHost } from './lease.js';

/** The result of `etcd.leases.status`. */
export interface LeaseStatus {
  readonly id: bigint;
  /** The remaining TTL, or undefined if the lease does not exist. */
  readonly remainingSeconds: number | undefined;
  /** The granted TTL. */
  readonly ttlSeconds: number;
  /** The attached keys, if you passed the option `keys`. In a namespace, only the keys of that namespace are listed. */
  readonly keys: readonly string[];
}

/** Manages leases by their IDs. Available as `etcd.leases`. */
export class Leases implements LeaseHost {
  readonly #caller: Caller;
  readonly #keeper: LeaseKeeper;
  readonly #monitor: Monitor;
  readonly #space: Space<never, unknown>;

  constructor({ caller, keeper, monitor }: ClientParts, space: Space<never, unknown>) {
    this.#monitor = monitor;
    this.#caller = caller;
    this.#keeper = keeper;
    this.#space = space;
  }

  /**
   * Grants a lease without renewing it, and returns its ID and TTL. Use `etcd.lease` for a lease that the client keeps
   * alive. By default, the cluster chooses the ID.
   */
  async grant(
    ttlSeconds: number,
    options: { readonly id?: bigint } & CallOptions = {},
  ): Promise<{ readonly id: bigint; readonly ttlSeconds: number }> {
    const granted = await this.#grant(ttlSeconds, options);
    return printable({ id: granted.id, ttlSeconds: granted.ttlSeconds });
  }

  async #grant(ttlSeconds: number, options: { readonly id?: bigint } & CallOptions) {
    checkGrantOptions(options);
    // etcd accepts only whole seconds. Round up, so that the lease lasts at least as long as requested.
    const wholeSeconds = Math.ceil(ttlSeconds);
    if (!Number.isFinite(wholeSeconds))
      throw new TypeError(`ttlSeconds must be a number of seconds, not ${ttlSeconds}`);
    const request = { TTL: wholeSeconds, ID: options.id };
    const requestedMs = performance.now();
    const response = await this.#caller.call(leaseService.leaseGrant, request, options);
    const { ID: id, TTL } = response;
    // A successful grant proves that any earlier lease with this ID has ended.
    const former = this.#keeper.find(id);
    if (former !== undefined) {
      former.isSuperseded = true;
      this.#keeper.release(former, expired());
    }
    return { id, ttlSeconds: TTL, sentMs: grantSentMs.get(response) ?? requestedMs };
  }

  /** @internal */
  async grantAndKeepAlive(ttlSeconds: number, options: { readonly id?: bigint } & CallOptions = {}): Promise<Lease> {
    const granted = await this.#grantAbortably(ttlSeconds, options);
    const lease = this.#startRenewing(granted.id, granted.ttlSeconds, granted.sentMs);
    lease.isGranted = true;
    lease.hasUniqueId = !options.id;
    return lease;
  }

  /** Grants a lease, and revokes it if the grant completes after the caller has aborted. */
  async #grantAbortably(ttlSeconds: number, { signal, ...options }: { readonly id?: bigint } & CallOptions) {
    signal?.throwIfAborted();
    try {
      return await abortable(this.#grant(ttlSeconds, options), signal, ({ id }) => this.revoke(id));
    } catch (cause) {
      explainTimeout(cause, this.#monitor.lastError);
      throw cause;
    }
  }

  /** Keeps an existing lease alive. Rejects with `leaseNotFound` if it does not exist. */
  async keepAlive(id: bigint, options: CallOptions = {}): Promise<Lease> {
    const requestedMs = performance.now();
    const { remainingSeconds, ttlSeconds } = await this.status(id, options);
    if (remainingSeconds === undefined) throw EtcdError.of('leaseNotFound');
    const elapsedMs = (ttlSeconds - remainingSeconds) * 1000;
    return this.#keeper.find(id) ?? this.#startRenewing(id, ttlSeconds, requestedMs - elapsedMs);
  }

  #startRenewing(id: bigint, ttlSeconds: number, requestedMs: number): Lease {
    const lease = new Lease(this, id, ttlSeconds, requestedMs);
    this.#keeper.keep(lease, requestedMs);
    return lease;
  }

  /** Revokes a lease and deletes its keys. Revoking a lease that has already ended is not an error. */
  async revoke(lease: bigint | Lease, options: CallOptions = {}): Promise<void> {
    checkCallOptions(options);
    if (lease instanceof Lease) this.#keeper.release(lease, new LeaseEndedError('revoked', 'the lease was revoked'));
    const ID = lease instanceof Lease ? lease.id : lease;
    const tracked = this.#keeper.find(ID);
    // Skip the revocation if the ID has been reused for a newer lease.
    if (lease instanceof Lease && (lease.isSuperseded || tracked?.isGranted === true)) return;
    try {
      await this.#caller.call(leaseService.leaseRevoke, { ID }, options);
    } catch (cause) {
      const isGone = cause instanceof EtcdError && cause.is('leaseNotFound');
      const mayWorkLater = isTransient(cause) || options.signal?.aborted;
      if (mayWorkLater && lease instanceof Lease && lease.hasUniqueId) this.#keeper.revocations.add(ID, options);
      if (!isGone) throw cause;
    }
    // If this client keeps the lease alive, notify its holder now instead of at the next renewal.
    if (tracked !== undefined) this.#keeper.release(tracked, expired());
  }

  /** @internal */
  finishBeforeClose(removal: Promise<void>): void {
    this.#keeper.removals.add(removal);
  }

  /** Returns the remaining TTL of a lease and, with `keys`, its attached keys. */
  async status(id: bigint, options: { readonly keys?: boolean } & CallOptions = {}): Promise<LeaseStatus> {
    const request = { ID: id, keys: options.keys };
    const { TTL, grantedTTL, keys } = await this.#caller.call(leaseService.leaseTimeToLive, request, options);
    const own = keys.flatMap((key) => this.#space.inside(key) ?? []);
    return printable({ id, remainingSeconds: TTL < 0 ? undefined : TTL, ttlSeconds: grantedTTL, keys: own.map(text) });
  }

  /** Returns the IDs of all leases. */
  async list(options?: CallOptions): Promise<readonly bigint[]> {
    const { leases } = await this.#caller.call(leaseService.leaseLeases, {}, options);
    return leases.map(({ ID }) => ID);
  }
}
