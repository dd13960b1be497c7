/** Leases by their ids, whoever keeps them alive. */
import { text } from '../../base/bytes.js';
import { leaseService } from '../../gen/api.js';
import { abortable } from '../abortable.js';
import type { Caller, CallOptions } from '../caller.js';
import type { Monitor } from '../channel/monitor.js';
import { EtcdError } from '../errors.js';
import type { Space } from '../kv/space.js';
import type { ClientParts } from '../parts.js';
import { printable } from '../printable.js';
import { explainTimeout } from '../time-limit.js';
import type { LeaseKeeper } from './keeper.js';
import { expired, Lease, LeaseEndedError, type LeaseHost } from './lease.js';

export interface LeaseStatus {
  readonly id: bigint;
  /** The time that is left, or undefined if there is no such lease. */
  readonly remainingSeconds: number | undefined;
  /** The time that was granted. */
  readonly ttlSeconds: number;
  /** The keys of the lease, if `keys` asked for them. In a namespace, they are those that it contains. */
  readonly keys: readonly string[];
}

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
   * Grants a lease that nobody renews, and returns its id and the granted time. `etcd.lease` grants one that this client
   * keeps alive. By default, the cluster chooses the id.
   */
  async grant(
    ttlSeconds: number,
    options: { readonly id?: bigint } & CallOptions = {},
  ): Promise<{ readonly id: bigint; readonly ttlSeconds: number }> {
    // etcd counts whole seconds. The lease lives at least as long as it was asked to.
    const wholeSeconds = Math.ceil(ttlSeconds);
    if (!Number.isFinite(wholeSeconds))
      throw new TypeError(`ttlSeconds must be a number of seconds, not ${ttlSeconds}`);
    const request = { TTL: wholeSeconds, ID: options.id };
    const { ID: id, TTL } = await this.#caller.call(leaseService.leaseGrant, request, options);
    return printable({ id, ttlSeconds: TTL });
  }

  /** @deprecated Use `etcd.lease`. */
  keep(ttlSeconds: number, options: { readonly id?: bigint } & CallOptions = {}): Promise<Lease> {
    return this.grantAndKeepAlive(ttlSeconds, options);
  }

  /** @internal */
  async grantAndKeepAlive(ttlSeconds: number, options: { readonly id?: bigint } & CallOptions = {}): Promise<Lease> {
    const askedMs = performance.now();
    const granted = await this.#grantAbortably(ttlSeconds, options);
    return this.#kept(granted.id, granted.ttlSeconds, askedMs);
  }

  /** If the caller gives up, the cluster may grant the lease nevertheless. Then it is revoked. */
  async #grantAbortably(ttlSeconds: number, { signal, ...options }: { readonly id?: bigint } & CallOptions) {
    signal?.throwIfAborted();
    try {
      return await abortable(this.grant(ttlSeconds, options), signal, ({ id }) => this.revoke(id));
    } catch (cause) {
      explainTimeout(cause, this.#monitor.lastError);
      throw cause;
    }
  }

  /** Keeps a lease alive that exists already. Rejects with `leaseNotFound` if it does not. */
  async keepAlive(id: bigint, options: CallOptions = {}): Promise<Lease> {
    const askedMs = performance.now();
    const { remainingSeconds, ttlSeconds } = await this.status(id, options);
    if (remainingSeconds === undefined) throw EtcdError.of('leaseNotFound');
    const passedMs = (ttlSeconds - remainingSeconds) * 1000;
    return this.#keeper.find(id) ?? this.#kept(id, ttlSeconds, askedMs - passedMs);
  }

  /** @deprecated Use `keepAlive`. */
  adopt(id: bigint, options?: CallOptions): Promise<Lease> {
    return this.keepAlive(id, options);
  }

  #kept(id: bigint, ttlSeconds: number, askedMs: number): Lease {
    const lease = new Lease(this, id, ttlSeconds, askedMs);
    this.#keeper.keep(lease, askedMs);
    return lease;
  }

  /** Ends a lease and deletes its keys. It is no error if the lease has ended already. */
  async revoke(lease: bigint | Lease, options: CallOptions = {}): Promise<void> {
    if (lease instanceof Lease) this.#keeper.release(lease, new LeaseEndedError('revoked', 'the lease was revoked'));
    const ID = lease instanceof Lease ? lease.id : lease;
    try {
      await this.#caller.call(leaseService.leaseRevoke, { ID }, options);
    } catch (cause) {
      if (!(cause instanceof EtcdError && cause.is('leaseNotFound'))) throw cause;
    }
    // If this client keeps the lease alive, its holder need not wait for the next renewal to learn it.
    const kept = this.#keeper.find(ID);
    if (kept !== undefined) this.#keeper.release(kept, expired());
  }

  /** @internal */
  finishBeforeClose(removal: Promise<void>): void {
    this.#keeper.removals.add(removal);
  }

  /** Returns how long a lease still lives, and with `keys` what it is attached to. */
  async status(id: bigint, options: { readonly keys?: boolean } & CallOptions = {}): Promise<LeaseStatus> {
    const request = { ID: id, keys: options.keys };
    const { TTL, grantedTTL, keys } = await this.#caller.call(leaseService.leaseTimeToLive, request, options);
    const own = keys.flatMap((key) => this.#space.inside(key) ?? []);
    return printable({ id, remainingSeconds: TTL < 0 ? undefined : TTL, ttlSeconds: grantedTTL, keys: own.map(text) });
  }

  /** Returns the ids of all leases. */
  async list(options?: CallOptions): Promise<readonly bigint[]> {
    const { leases } = await this.#caller.call(leaseService.leaseLeases, {}, options);
    return leases.map(({ ID }) => ID);
  }
}
