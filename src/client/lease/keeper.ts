/**
 * Keeps the leases of a client alive, all on one stream.
 *
 * A lease is renewed after a third of its TTL, so two renewals may fail before it expires. If a renewal times out, the
 * stream is replaced, because a new one may reach a healthy member.
 */
import { type LeaseKeepAliveRequest, type LeaseKeepAliveResponse, leaseService } from '../../gen/api.js';
import { abortable } from '../abortable.js';
import type { Caller, Stream } from '../caller.js';
import type { Monitor } from '../channel/monitor.js';
import { type EtcdError, isClientClosed } from '../errors.js';
import type { HistoryResetError } from '../history-reset-error.js';
import { Backoff } from '../retry.js';
import { signalOf } from '../time-limit.js';
import { disposalMsMax, expired, type Lease, LeaseEndedError, notRenewed } from './lease.js';

/** Tracks background deletions of keys and leases, so that closing the client can wait for them. */
export class Removals {
  readonly #running = new Set<Promise<void>>();

  add(removal: Promise<void>): void {
    const forget = () => this.#running.delete(removal);
    this.#running.add(removal);
    removal.then(forget, forget);
  }

  /** Resolves when the pending removals finish, or after a short timeout. Returns undefined if there are none. */
  finished(): Promise<unknown> | undefined {
    if (this.#running.size === 0) return undefined;
    return abortable(Promise.allSettled(this.#running), signalOf({ timeoutMs: disposalMsMax })).catch(() => {});
  }
}

const answerMsMax = 5_000;
/** Long leases are renewed daily, because timers are limited to 24 days. */
const intervalMsMax = 86_400_000;

/** The renewals of one lease. */
interface Renewal {
  readonly lease: Lease;
  /** When the last request was sent. */
  askedMs: number;
  isAnswered: boolean;
  timer: NodeJS.Timeout | undefined;
}

export class LeaseKeeper {
  readonly removals = new Removals();
  readonly #caller: Caller;
  readonly #monitor: Monitor;
  readonly #renewals = new Map<bigint, Renewal>();
  #stream: Stream<LeaseKeepAliveRequest> | undefined;
  readonly #backoff = new Backoff();
  #retry: NodeJS.Timeout | undefined;
  /** Whether the next attempt also renews the leases that await no answer. */
  #repeatsAll = false;

  constructor(caller: Caller, monitor: Monitor) {
    this.#monitor = monitor;
    this.#caller = caller;
    // Reconnect even before the first renewal has opened a stream. Otherwise a restore could go unnoticed.
    monitor.on('disconnect', () => {
      if (monitor.state !== 'connected' && this.#stream === undefined && this.#renewals.size > 0) this.#lost();
    });
  }

  keep(lease: Lease, askedMs: number): void {
    const renewal: Renewal = { lease, askedMs, isAnswered: true, timer: undefined };
    this.#renewals.set(lease.id, renewal);
    this.#schedule(renewal);
  }

  find(id: bigint): Lease | undefined {
    return this.#renewals.get(id)?.lease;
  }

  /** Stops renewing the lease. */
  release(lease: Lease, cause: LeaseEndedError): void {
    clearTimeout(this.#renewals.get(lease.id)?.timer);
    this.#renewals.delete(lease.id);
    lease.end(cause);
    if (this.#renewals.size > 0) return;
    clearTimeout(this.#retry);
    this.#retry = undefined;
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
  }

  #schedule(renewal: Renewal): void {
    const { lease, askedMs, isAnswered } = renewal;
    const thirdMs = Math.min((lease.ttlSeconds * 1000) / 3, intervalMsMax);
    this.#actAt(renewal, askedMs + (isAnswered ? thirdMs : Math.min(thirdMs, answerMsMax)));
  }

  /** Acts at `actMs`, or at the end of the lease if that comes first. */
  #actAt(renewal: Renewal, actMs: number): void {
    clearTimeout(renewal.timer);
    const delayMs = Math.max(0, Math.min(actMs, renewal.lease.endMs) - performance.now());
    renewal.timer = setTimeout(() => this.#act(renewal), delayMs);
  }

  #act(renewal: Renewal): void {
    const { lease } = renewal;
    // The ID may have been granted again, and then belongs to another lease.
    if (this.find(lease.id) !== lease) return;
    if (performance.now() >= lease.endMs) {
      this.release(lease, notRenewed(this.#monitor.lastError));
    } else if (renewal.isAnswered) this.#ask(renewal);
    else {
      // The lease may end during the pause before the next attempt.
      this.#actAt(renewal, performance.now() + intervalMsMax);
      const stream = this.#stream;
      // On a slow stream, the unanswered renewals would always wait behind the others if those were repeated too.
      this.#replaceStream();
      stream?.cancel('unanswered');
    }
  }

  #ask(renewal: Renewal): void {
    if (this.#retry === undefined) this.#stream ??= this.#open();
    renewal.askedMs = performance.now();
    renewal.isAnswered = false;
    this.#stream?.send({ ID: renewal.lease.id });
    this.#schedule(renewal);
  }

  #open(): Stream<LeaseKeepAliveRequest> {
    const stream = this.#caller.open(leaseService.leaseKeepAlive, {
      message: (response) => {
        if (this.#stream === stream) this.#answered(response);
      },
      ended: (error) => {
        if (isClientClosed(error)) this.close();
        else if (this.#stream === stream) this.#lost(error);
      },
    });
    return stream;
  }

  #answered({ ID, TTL }: LeaseKeepAliveResponse): void {
    const renewal = this.#renewals.get(ID);
    if (renewal === undefined) return;
    this.#backoff.succeeded();
    if (TTL <= 0) return this.release(renewal.lease, expired());
    renewal.isAnswered = true;
    renewal.lease.renewed(renewal.askedMs, TTL);
    // If this process was paused, the lease may have been declared expired before this response was read.
    if (!renewal.lease.isAlive) return this.release(renewal.lease, notRenewed());
    this.#schedule(renewal);
  }

  /** Handles a lost stream. All leases are renewed on a new one, because pending renewals may not have arrived. */
  #lost(error?: EtcdError): void {
    this.#repeatsAll = true;
    this.#replaceStream(error);
  }

  #replaceStream(error?: EtcdError): void {
    this.#stream = undefined;
    if (this.#retry !== undefined) return;
    const delayMs = this.#backoff.delayMs();
    this.#retry = setTimeout(() => {
      this.#retry = undefined;
      const repeatsAll = this.#repeatsAll;
      this.#repeatsAll = false;
      for (const renewal of this.#renewals.values()) if (repeatsAll || !renewal.isAnswered) this.#ask(renewal);
    }, delayMs);
    if (error !== undefined && !error.is('contextCanceled')) this.#monitor.retrying(error, delayMs);
  }

  /** Ends all leases after a restore. A lease may survive in the backup, but without the keys attached to it later. */
  reset(cause: HistoryResetError): void {
    for (const { lease } of [...this.#renewals.values()])
      this.release(lease, new LeaseEndedError('lost', cause.message, { cause }));
  }

  close(): void {
    for (const { lease } of this.#renewals.values()) {
      this.release(lease, new LeaseEndedError('closed', 'the client was closed, so its leases are no longer renewed'));
    }
  }
}
