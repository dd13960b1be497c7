/**
 * One stream of keep-alive requests to the cluster, for the leases of many clients.
 *
 * A member answers one request after the other. So if the stream ends with an error, that is the answer to the oldest
 * request, and the others are sent again on a new stream. That also happens if no answer comes for a while, because the
 * member may hang. The new stream leads to another one, early enough for the shortest leases.
 */
import type { Caller, Stream } from '../../../client/caller.js';
import { type EtcdError, isClientClosed } from '../../../client/errors.js';
import { Backoff, isTransient } from '../../../client/retry.js';
import { type LeaseKeepAliveRequest, type LeaseKeepAliveResponse, leaseService } from '../../../gen/api.js';
import { wantsLogin } from '../identity.js';

/**
 * Leases live for two seconds at least, and their clients renew them after a third of that. The timeout grows while nobody
 * answers, because all members may be slow.
 */
const timeoutMsMin = 500;
const timeoutMsMax = 5_000;

/** Wants to know the outcome of one renewal. */
export interface Renewer {
  /** It does not want to know any more. */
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
  /** Those that have been sent, or will be on the next stream, the oldest first. */
  readonly #sent = new Set<Renewal>();
  /** Those that leave at the end of this turn. Whoever wants the same lease renewed joins them. */
  readonly #leaving = new Map<bigint, Renewal>();
  #stream: Stream<LeaseKeepAliveRequest> | undefined;
  #retry: NodeJS.Timeout | undefined;
  readonly #backoff = new Backoff();
  #timeoutMs = timeoutMsMin;
  /** Since when requests wait while nothing is answered. Undefined if none do, or if something was answered since `tick`. */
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

  /** Everything that is not answered is sent. */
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
   * While the cluster cannot be reached, clients ask again and again, and one renewal answers them all. The leases of
   * those who have left are not renewed any more.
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
      // All requests have the same token, and their clients must log in again before the leases end.
      for (const refused of [...this.#sent].slice(0, wantsLogin(error) ? undefined : 1)) {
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
