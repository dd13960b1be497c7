/** A lease that this client keeps alive. */
import type { CallOptions } from '../caller.js';
import { jsonOf } from '../printable.js';
import { QueuedKeys } from './queued-keys.js';

/** Describes why a lease ended. It is the abort reason of the lease's signal. */
export class LeaseEndedError extends Error {
  override readonly name = 'LeaseEnded';

  constructor(
    /**
     * `lost`: the lease expired, was revoked by another client, or may have expired. `revoked`: you revoked it.
     * `closed`: the client was closed.
     */
    readonly reason: 'lost' | 'revoked' | 'closed',
    text: string,
    options?: ErrorOptions,
  ) {
    super(text, options);
  }
}

export interface LeaseHost {
  revoke(lease: Lease, options?: CallOptions): Promise<void>;
  finishBeforeClose(removal: Promise<void>): void;
}

/** How long disposal waits for the cluster. Anything left behind expires with its lease. */
export const disposalMsMax = 1_000;

/**
 * A lease that the client keeps alive until it is revoked or the client is closed. Keys attached to it are deleted when
 * it ends. If the process dies, the lease expires after `ttlSeconds`.
 *
 *     await using lease = await etcd.lease(10);
 *     await etcd.put('services/web/1', address, { lease });
 */
export class Lease implements AsyncDisposable {
  readonly id: bigint;
  /** The TTL that the cluster granted. */
  readonly ttlSeconds: number;
  readonly #host: LeaseHost;
  readonly #controller = new AbortController();
  /** The expiry time, by this process's clock. */
  #endMs: number;
  /** @internal */
  readonly queuedKeys = new QueuedKeys();
  /** True if this client granted the lease, and false if it only keeps an existing one alive. @internal */
  isGranted = false;
  /** True if the cluster chose the ID, so that no other lease will have it. @internal */
  hasUniqueId = false;
  /** True once this client has granted a new lease with the same ID. @internal */
  isSuperseded = false;

  /** `requestedMs` is when the lease was requested. */
  constructor(host: LeaseHost, id: bigint, ttlSeconds: number, requestedMs: number) {
    this.#host = host;
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.#endMs = requestedMs + ttlSeconds * 1000;
  }

  /**
   * Aborts when the lease has ended or may have ended. If the cluster is unreachable, the client cannot renew the
   * lease. It then aborts the signal no later than the earliest moment at which the lease could expire. The signal's
   * reason is a `LeaseEndedError`. Each time you read this property, the client compares the lease's expiry time with
   * the clock. The signal is therefore up to date even if the process has just resumed and no timer has fired yet.
   */
  get signal(): AbortSignal {
    const { signal } = this.#controller;
    if (!signal.aborted && performance.now() >= this.#endMs) this.end(notRenewed());
    return signal;
  }

  /** Whether the lease is known to be alive. */
  get isAlive(): boolean {
    return !this.signal.aborted;
  }

  /**
   * Revokes the lease and deletes its keys. If the call fails during an outage, the client keeps trying in the
   * background, unless you chose the lease's ID.
   */
  revoke(options?: CallOptions): Promise<void> {
    return this.#host.revoke(this, options);
  }

  /**
   * Revokes the lease. If the cluster is unreachable, this soon gives up silently, because the lease will expire
   * anyway.
   */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.revoke({ timeoutMs: disposalMsMax }).catch(() => {});
  }

  /** Makes the client wait briefly for `removal` before closing. Returns `removal`. @internal */
  finishBeforeClose(removal: Promise<void>): Promise<void> {
    this.#host.finishBeforeClose(removal);
    return removal;
  }

  toJSON(): object {
    const { id, ttlSeconds } = this;
    return jsonOf({ id, ttlSeconds });
  }

  /** @internal */
  get endMs(): number {
    return this.#endMs;
  }

  /**
   * Records a renewal. The TTL counts from `requestedMs`, when the request was sent, so the lease never expires in the
   * cluster before it expires locally. @internal
   */
  renewed(requestedMs: number, ttlSeconds: number): void {
    this.#endMs = Math.max(this.#endMs, requestedMs + ttlSeconds * 1000);
  }

  /** @internal */
  end(cause: LeaseEndedError): void {
    this.#controller.abort(cause);
  }
}

export const expired = (): LeaseEndedError => new LeaseEndedError('lost', 'the lease has expired or was revoked');

export function notRenewed(cause?: Error): LeaseEndedError {
  const suffix = cause === undefined ? '' : `: ${cause.message}`;
  return new LeaseEndedError('lost', `the lease could not be renewed in time${suffix}`, cause && { cause });
}
