/** Keeps a client's leases alive. A lease is renewed after a third of its TTL, and ends if the full TTL passes. */

import { abortable } from '../abortable.js';
import type { Caller } from '../caller.js';
import type { Monitor } from '../channel/monitor.js';
import { type EtcdError, isClientClosed } from '../errors.js';
import type { HistoryResetError } from '../history-reset-error.js';
import { isTransient } from '../retry.js';
import { signalOf } from '../time-limit.js';
import { disposalMsMax, expired, type Lease, LeaseEndedError, notRenewed } from './lease.js';
import { type RenewalWaiter, Renewer, renewalIntervalMs } from './renewer.js';
import { Revocations } from './revocations.js';

/** Tracks background deletions of keys and leases, so that closing the client can wait for them. */
export class Removals {
  /** Maps each pending removal to its timeout. */
  readonly #running = new Map<Promise<unknown>, number>();

  add(removal: Promise<unknown>, waitMsMax = disposalMsMax): void {
    const forget = () => this.#running.delete(removal);
    this.#running.set(removal, waitMsMax);
    removal.then(forget, forget);
  }

  /** Resolves when the pending removals finish or time out. Returns undefined if there are none. */
  finished(): Promise<unknown> | undefined {
    if (this.#running.size === 0) return undefined;
    return Promise.allSettled(
      Array.from(this.#running, ([removal, timeoutMs]) => abortable(removal, signalOf({ timeoutMs }))),
    );
  }
}

/** The delay before a rejected renewal is retried. A missing permission may be restored meanwhile. */
const retryDelayMs = 500;
/**
 * Leases up to this TTL are renewed on schedule even while a response is pending, because etcd's gRPC proxy responds
 * only when its own renewal is due, which can take half of such a TTL. Longer leases wait for each response, because
 * otherwise the queue at a slow member would grow without bound.
 */
const shortTtlSeconds = 3;

/**
 * Returns when to send the next renewal: later than usual if the last response was late. etcd's gRPC proxy holds a
 * request until its own renewal, just over one interval after its last response. Our TTL counts from the send time, so
 * it is best to send just before then. At least half the TTL is always left for the response, in case of delay.
 */
function nextRenewalMs(ttlSeconds: number, sentMs: number, respondedMs: number): number {
  const intervalMs = renewalIntervalMs(ttlSeconds);
  if (ttlSeconds <= shortTtlSeconds) return sentMs + intervalMs;
  return Math.min(Math.max(sentMs + intervalMs, respondedMs + 0.9 * intervalMs), sentMs + 1.5 * intervalMs);
}

interface LeaseEntry extends RenewalWaiter {
  readonly lease: Lease;
  isCanceled: boolean;
  state: 'waiting' | 'renewing';
  requestedMs: number;
  timer: NodeJS.Timeout | undefined;
}

export class LeaseKeeper {
  readonly removals = new Removals();
  readonly revocations: Revocations;
  readonly #monitor: Monitor;
  readonly #renewer: Renewer;
  readonly #entries = new Map<bigint, LeaseEntry>();

  constructor(caller: Caller, monitor: Monitor) {
    this.#monitor = monitor;
    this.revocations = new Revocations(caller);
    this.#renewer = new Renewer(caller, (error, delayMs) => this.#streamLost(error, delayMs));
    // Reconnect even if no stream is open. Otherwise a restore could go unnoticed.
    monitor.on('disconnect', () => {
      if (monitor.state !== 'connected') this.#renewAll();
    });
  }

  keep(lease: Lease, requestedMs: number): void {
    const entry: LeaseEntry = {
      lease,
      isCanceled: false,
      state: 'waiting',
      requestedMs,
      timer: undefined,
      renewed: ({ TTL }, sentMs) => this.#renewed(entry, TTL, sentMs),
      failed: () => this.#schedule(entry, 'waiting', performance.now() + retryDelayMs),
    };
    this.#entries.set(lease.id, entry);
    this.#schedule(entry, 'waiting', requestedMs + renewalIntervalMs(lease.ttlSeconds));
  }

  find(id: bigint): Lease | undefined {
    return this.#entries.get(id)?.lease;
  }

  /** Stops renewing the lease. */
  release(lease: Lease, cause: LeaseEndedError): void {
    const entry = this.#entries.get(lease.id);
    if (entry?.lease === lease) {
      entry.isCanceled = true;
      clearTimeout(entry.timer);
      this.#entries.delete(lease.id);
    }
    lease.end(cause);
    if (this.#entries.size === 0) this.#renewer.close();
  }

  /** Sets the entry's state, and its timer for `dueMs` or the lease's expiry, whichever comes first. */
  #schedule(entry: LeaseEntry, state: LeaseEntry['state'], dueMs: number): void {
    entry.state = state;
    clearTimeout(entry.timer);
    entry.timer = setTimeout(
      () => this.#onTimer(entry),
      Math.max(0, Math.min(dueMs, entry.lease.endMs) - performance.now()),
    );
  }

  #onTimer(entry: LeaseEntry): void {
    const { lease, state } = entry;
    if (performance.now() >= lease.endMs) return this.release(lease, notRenewed(this.#monitor.lastError));
    this.#schedule(entry, 'renewing', performance.now() + renewalIntervalMs(lease.ttlSeconds));
    if (state === 'renewing' && lease.ttlSeconds > shortTtlSeconds) return;
    entry.requestedMs = performance.now();
    this.#renewer.renew(lease.id, entry, lease.ttlSeconds);
  }

  #renewed(entry: LeaseEntry, ttlSeconds: number, sentMs: number): void {
    const { lease } = entry;
    if (ttlSeconds <= 0) return this.release(lease, expired());
    lease.renewed(sentMs, ttlSeconds);
    // If this process was paused, the lease may have been declared expired before this response was read.
    if (!lease.isAlive) return this.release(lease, notRenewed());
    this.#schedule(
      entry,
      'waiting',
      nextRenewalMs(lease.ttlSeconds, Math.max(sentMs, entry.requestedMs), performance.now()),
    );
  }

  #streamLost(error: EtcdError | undefined, delayMs: number): void {
    if (isClientClosed(error)) return this.close();
    if (error === undefined || isTransient(error)) this.#renewAll();
    if (error !== undefined && !error.is('contextCanceled')) this.#monitor.retrying(error, delayMs);
  }

  #renewAll(): void {
    for (const entry of this.#entries.values()) if (entry.state === 'waiting') this.#schedule(entry, 'waiting', 0);
  }

  /** Ends all leases after a restore. A lease may survive in the backup, but without the keys attached to it later. */
  reset(cause: HistoryResetError): void {
    for (const { lease } of [...this.#entries.values()])
      this.release(lease, new LeaseEndedError('lost', cause.message, { cause }));
  }

  close(): void {
    for (const { lease } of this.#entries.values()) {
      this.release(lease, new LeaseEndedError('closed', 'the client was closed, so its leases are no longer renewed'));
    }
  }
}
