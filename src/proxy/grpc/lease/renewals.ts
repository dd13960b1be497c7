/**
 * One upstream keep-alive stream, which renews the leases of many clients.
 *
 * A member responds in order, so a stream error belongs to the oldest request. The other requests are resent on a new
 * stream. They are also resent after a timeout, because the member may be hung. The new stream goes to another member,
 * in time for even the shortest lease.
 */
import type { Caller, Stream } from '../../../client/caller.js';
import { type EtcdError, isClientClosed } from '../../../client/errors.js';
import { Backoff, isTransient } from '../../../client/retry.js';
import { type LeaseKeepAliveRequest, type LeaseKeepAliveResponse, leaseService } from '../../../gen/api.js';
import { requiresLogin } from '../identity.js';

/**
 * The initial response timeout. Leases live for two seconds at least, and their clients renew them after a third of
 * that. The timeout grows while no member responds, because all members may be slow.
 */
const timeoutMsMin = 500;
const timeoutMsMax = 5_000;

/** A client that is waiting for a renewal. */
export interface Renewer {
  /** True once the client has disconnected. */
  readonly hasLeft: boolean;
  renewed(response: LeaseKeepAliveResponse): void;
  failed(error: EtcdError): void;
}

interface Renewal {
  readonly id: bigint;
  readonly renewers: Renewer[];
}

export class Renewals {
  readonly #caller: Caller;
  /** Renewals in flight, or to be resent on the next stream, oldest first. */
  readonly #sent = new Set<Renewal>();
  /** Renewals to send at the end of this turn. Requests for the same lease share one. */
  readonly #leaving = new Map<bigint, Renewal>();
  #stream: Stream<LeaseKeepAliveRequest> | undefined;
  #retry: NodeJS.Timeout | undefined;
  readonly #backoff = new Backoff();
  #timeoutMs = timeoutMsMin;
  /**
   * When the current wait for a response began. Undefined if nothing is pending, or if a response arrived since the
   * last `tick`.
   */
  #quietSinceMs: number | undefined;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  renew(id: bigint, renewer: Renewer): void {
    const known = this.#leaving.get(id);
    if (known !== undefined) {
      known.renewers.push(renewer);
      return;
    }
    if (this.#leaving.size === 0) setImmediate(() => this.#send());
    this.#leaving.set(id, { id, renewers: [renewer] });
  }

  #send(): void {
    const leaving = [...this.#leaving.values()];
    this.#leaving.clear();
    for (const renewal of leaving) this.#sent.add(renewal);
    if (this.#retry !== undefined) return;
    if (this.#stream === undefined) this.#begin();
    else for (const { id } of leaving) this.#stream.send({ ID: id });
  }

  /** Opens a stream and sends all pending renewals. */
  #begin(): void {
    this.#retry = undefined;
    this.#joinRepeated();
    const stream = this.#caller.open(leaseService.leaseKeepAlive, {
      message: (response) => this.#answered(response),
      ended: (error) => {
        if (this.#stream === stream) this.#ended(error);
      },
    });
    this.#stream = stream;
    for (const { id } of this.#sent) stream.send({ ID: id });
  }

  /**
   * Merges duplicate renewals, which pile up while the cluster is unreachable. Drops the renewals of clients that have
   * left.
   */
  #joinRepeated(): void {
    const renewers = new Map<bigint, Renewer[]>();
    for (const { id, renewers: some } of this.#sent) {
      const all = renewers.get(id) ?? [];
      for (const renewer of some) if (!renewer.hasLeft) all.push(renewer);
      if (all.length > 0) renewers.set(id, all);
    }
    this.#sent.clear();
    for (const [id, all] of renewers) this.#sent.add({ id, renewers: all });
  }

  #answered(response: LeaseKeepAliveResponse): void {
    this.#backoff.succeeded();
    this.#timeoutMs = timeoutMsMin;
    this.#quietSinceMs = undefined;
    for (const renewal of this.#sent) {
      if (renewal.id !== response.ID) continue;
      this.#sent.delete(renewal);
      for (const renewer of renewal.renewers) renewer.renewed(response);
      return;
    }
  }

  #ended(error: EtcdError | undefined): void {
    this.#stream = undefined;
    if (error !== undefined && !isTransient(error)) {
      // An authentication error fails all requests, because they share a token. Their clients must log in again before
      // the leases expire.
      for (const refused of [...this.#sent].slice(0, requiresLogin(error) ? undefined : 1)) {
        this.#sent.delete(refused);
        for (const renewer of refused.renewers) renewer.failed(error);
      }
    }
    if (this.#sent.size > 0 && !isClientClosed(error))
      this.#retry = setTimeout(() => this.#begin(), this.#backoff.delayMs());
  }

  tick(nowMs: number): void {
    if (this.#stream === undefined || this.#sent.size === 0) this.#quietSinceMs = undefined;
    else this.#quietSinceMs ??= nowMs;
    if (this.#quietSinceMs === undefined || nowMs - this.#quietSinceMs < this.#timeoutMs) return;
    this.#quietSinceMs = undefined;
    this.#timeoutMs = Math.min(2 * this.#timeoutMs, timeoutMsMax);
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel('unanswered');
    this.#begin();
  }

  close(): void {
    clearTimeout(this.#retry);
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
  }
}
