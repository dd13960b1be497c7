/** Keeps the leases of a client alive. A lease is renewed after a third of its TTL, and ends when the whole has passed. */
import { abortable } from '../abortable.js';
import type { Caller } from '../caller.js';
import type { Monitor } from '../channel/monitor.js';
import { type EtcdError, isClientClosed } from '../errors.js';
import type { HistoryResetError } from '../history-reset-error.js';
import { isTransient } from '../retry.js';
import { signalOf } from '../time-limit.js';
import { disposalMsMax, expired, type Lease, LeaseEndedError, notRenewed } from './lease.js';
import { intervalMsOf, type RenewalWaiter, Renewer } from './renewer.js';

/** Tracks background deletions of keys and leases, so that closing the client can wait for them. */
export class Removals {
  /** How long to wait for each. */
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

/** The pause before a renewal that the cluster has refused is tried again. A permission may be restored meanwhile. */
const refusedMs = 500;
/**
 * Leases up to this TTL are renewed on schedule even while an answer is outstanding. etcd's gRPC proxy answers only when
 * its own renewal is due. For them, that takes up to half of the TTL. Longer leases wait for their answers, because
 * otherwise the queue at a slow member would grow without end.
 */
const shortTtlSeconds = 3;

/**
 * A late answer postpones the next renewal. etcd's gRPC proxy renews a lease by itself, a little over one interval after its
 * last answer, and holds our request until then. The TTL counts from our request, so that should arrive just before.
 *
 * Half of the TTL always remains for the answer, in case it is the member that is slow.
 */
function nextRenewalMs(ttlSeconds: number, sentMs: number, answeredMs: number): number {
  const intervalMs = intervalMsOf(ttlSeconds);
  if (ttlSeconds <= shortTtlSeconds) return sentMs + intervalMs;
  return Math.min(Math.max(sentMs + intervalMs, answeredMs + 0.9 * intervalMs), sentMs + 1.5 * intervalMs);
}

interface KeptLease extends RenewalWaiter {
  readonly lease: Lease;
  hasLeft: boolean;
  state: 'waiting' | 'renewing';
  askedMs: number;
  timer: NodeJS.Timeout | undefined;
}

export class LeaseKeeper {
  readonly removals = new Removals();
  readonly #monitor: Monitor;
  readonly #renewer: Renewer;
  readonly #kept = new Map<bigint, KeptLease>();

  constructor(caller: Caller, monitor: Monitor) {
    this.#monitor = monitor;
    this.#renewer = new Renewer(caller, (error, delayMs) => this.#lost(error, delayMs));
    // Reconnect even if no stream is open. Otherwise a restore could go unnoticed.
    monitor.on('disconnect', () => {
      if (monitor.state !== 'connected') this.#renewAll();
    });
  }

  keep(lease: Lease, askedMs: number): void {
    const kept: KeptLease = {
      lease,
      hasLeft: false,
      state: 'waiting',
      askedMs,
      timer: undefined,
      renewed: ({ TTL }, sentMs) => this.#renewed(kept, TTL, sentMs),
      failed: () => this.#enter(kept, 'waiting', performance.now() + refusedMs),
    };
    this.#kept.set(lease.id, kept);
    this.#enter(kept, 'waiting', askedMs + intervalMsOf(lease.ttlSeconds));
  }

  find(id: bigint): Lease | undefined {
    return this.#kept.get(id)?.lease;
  }

  /** Stops renewing the lease. */
  release(lease: Lease, cause: LeaseEndedError): void {
    const kept = this.#kept.get(lease.id);
    if (kept?.lease === lease) {
      kept.hasLeft = true;
      clearTimeout(kept.timer);
      this.#kept.delete(lease.id);
    }
    lease.end(cause);
    if (this.#kept.size === 0) this.#renewer.close();
  }

  /** Acts at `actMs`, or at the end of the lease if that comes first. */
  #enter(kept: KeptLease, state: KeptLease['state'], actMs: number): void {
    kept.state = state;
    clearTimeout(kept.timer);
    kept.timer = setTimeout(() => this.#act(kept), Math.max(0, Math.min(actMs, kept.lease.endMs) - performance.now()));
  }

  #act(kept: KeptLease): void {
    const { lease, state } = kept;
    if (performance.now() >= lease.endMs) return this.release(lease, notRenewed(this.#monitor.lastError));
    this.#enter(kept, 'renewing', performance.now() + intervalMsOf(lease.ttlSeconds));
    if (state === 'renewing' && lease.ttlSeconds > shortTtlSeconds) return;
    kept.askedMs = performance.now();
    this.#renewer.renew(lease.id, kept, lease.ttlSeconds);
  }

  #renewed(kept: KeptLease, ttlSeconds: number, sentMs: number): void {
    const { lease } = kept;
    if (ttlSeconds <= 0) return this.release(lease, expired());
    lease.renewed(sentMs, ttlSeconds);
    // If this process was paused, the lease may have been declared expired before this response was read.
    if (!lease.isAlive) return this.release(lease, notRenewed());
    this.#enter(kept, 'waiting', nextRenewalMs(lease.ttlSeconds, Math.max(sentMs, kept.askedMs), performance.now()));
  }

  #lost(error: EtcdError | undefined, delayMs: number): void {
    if (isClientClosed(error)) return this.close();
    if (error === undefined || isTransient(error)) this.#renewAll();
    if (error !== undefined && !error.is('contextCanceled')) this.#monitor.retrying(error, delayMs);
  }

  #renewAll(): void {
    for (const kept of this.#kept.values()) if (kept.state === 'waiting') this.#enter(kept, 'waiting', 0);
  }

  /** Ends all leases after a restore. A lease may survive in the backup, but without the keys attached to it later. */
  reset(cause: HistoryResetError): void {
    for (const { lease } of [...this.#kept.values()])
      this.release(lease, new LeaseEndedError('lost', cause.message, { cause }));
  }

  close(): void {
    for (const { lease } of this.#kept.values()) {
      this.release(lease, new LeaseEndedError('closed', 'the client was closed, so its leases are no longer renewed'));
    }
  }
}
