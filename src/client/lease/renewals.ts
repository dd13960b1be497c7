/**
 * Decides on which stream each lease renewal is sent, and when it is sent again. It reads no clock and does no I/O.
 *
 *     trial ──► main ──► previous
 *
 * 1. A waiter gets only the response to a request that was sent after its own call of `renew`.
 * 2. A renewal is retried until it gets a response, is rejected, or all its waiters cancel. No timeout ends it.
 * 3. If responses are overdue, a trial stream resends one renewal, however many leases wait.
 * 4. Other renewals are resent only if their stream ends, or if the trial stream responds first and is much faster.
 */
import type { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '../../gen/api.js';
import type { Stream } from '../caller.js';
import type { EtcdError } from '../errors.js';
import { isTransient } from '../retry.js';

/** The longest wait for a response before another member is tried. */
const overdueMsMax = 2_000;
/** Timeouts for an unknown TTL. They are short enough to fail over before the shortest lease (2 seconds) expires. */
const unknownTtl = { promptMs: 400, backlogMs: overdueMsMax };

export interface RenewalWaiter {
  /** True once the waiter no longer wants the lease to be renewed. */
  readonly isCanceled: boolean;
  /** `sentMs` is when the request was sent. */
  renewed(response: LeaseKeepAliveResponse, sentMs: number): void;
  /** Called with a non-retryable error. */
  failed(error: EtcdError): void;
}

type KeepAliveStream = Stream<LeaseKeepAliveRequest>;

export interface RenewalPorts {
  /** Opens a stream. Its events arrive through `received`, `stalled` and `ended`. */
  open(): KeepAliveStream;
  /** Schedules a call of `tick`. */
  requestTick(): void;
  /** Schedules `reopen`, and returns the delay. `failures` counts earlier failures since the last response. */
  backOff(failures: number): number;
  lost(error: EtcdError | undefined, delayMs: number): void;
}

interface Renewal {
  readonly id: bigint;
  waiters: RenewalWaiter[];
  /** Waiters that arrived after the request was sent. They share the next request. */
  nextWaiters: RenewalWaiter[];
}

interface RenewalStream {
  readonly stream: KeepAliveStream;
  /** The pending requests for each lease, oldest first. A proxy responds for different leases in any order. */
  readonly sent: Map<bigint, { readonly renewal: Renewal; readonly sentMs: number }[]>;
  /** When the stream last received a response, or started to wait for one. */
  activeMs: number;
}

export class Renewals {
  readonly #ports: RenewalPorts;
  /** One renewal for each lease, oldest first. */
  readonly #pending = new Map<bigint, Renewal>();
  #main: RenewalStream | undefined;
  /** The second stream, while it competes with the main one. */
  #trial: RenewalStream | undefined;
  /** The replaced main stream, kept while it may still respond to a pending renewal. */
  #previous: RenewalStream | undefined;
  /** When the main stream was last seen stalled. Renewals that pile up during a stall get time to drain. */
  #stalledMs = Number.NEGATIVE_INFINITY;
  /** Thresholds: the latency of a fast response, and the wait at which even a responsive stream is overdue. */
  #promptMs = overdueMsMax;
  #backlogMs = overdueMsMax;
  /** The latency of the last response. */
  #latencyMs = 0;
  /** When the last trial started, and how many have started since the last prompt response. */
  #trialMs = Number.NEGATIVE_INFINITY;
  #trials = 0;
  /** True if the trial started before a better endpoint was known. It is replaced once there is one. */
  #isSpeculative = false;
  #failures = 0;
  #isBackingOff = false;

  constructor(ports: RenewalPorts) {
    this.#ports = ports;
  }

  /** A stream is overdue after this long without a response. */
  get #overdueMs(): number {
    return Math.min(this.#backlogMs, Math.max(this.#promptMs, 1.5 * this.#latencyMs));
  }

  renew(id: bigint, waiter: RenewalWaiter, ttlSeconds: number | undefined, nowMs: number): void {
    if (this.#pending.size === 0) this.#promptMs = this.#backlogMs = overdueMsMax;
    const sixthMs = ttlSeconds === undefined ? undefined : (ttlSeconds * 1000) / 6;
    this.#promptMs = Math.min(this.#promptMs, sixthMs ?? unknownTtl.promptMs);
    this.#backlogMs = Math.min(this.#backlogMs, sixthMs ?? unknownTtl.backlogMs);
    const existing = this.#pending.get(id);
    if (existing?.waiters.some((each) => each !== waiter && isActive(each)))
      return void existing.nextWaiters.push(waiter);
    this.#pending.delete(id);
    this.#start({ id, waiters: [...(existing?.nextWaiters ?? []), waiter], nextWaiters: [] }, nowMs);
  }

  #start(renewal: Renewal, nowMs: number): void {
    this.#pending.set(renewal.id, renewal);
    if (this.#isBackingOff) return;
    this.#main ??= this.#open();
    this.#ports.requestTick();
    send(this.#main, renewal, nowMs);
  }

  #open(): RenewalStream {
    return { stream: this.#ports.open(), sent: new Map(), activeMs: 0 };
  }

  #find(stream: KeepAliveStream): RenewalStream | undefined {
    return [this.#main, this.#trial, this.#previous].find((each) => each?.stream === stream);
  }

  received(stream: KeepAliveStream, response: LeaseKeepAliveResponse, nowMs: number): void {
    const from = this.#find(stream);
    if (from === undefined) return;
    const { ID } = response;
    const request = from.sent.get(ID)?.shift();
    if (request === undefined) return;
    if (from.sent.get(ID)?.length === 0) from.sent.delete(ID);
    from.activeMs = nowMs;
    this.#latencyMs = from.activeMs - request.sentMs;
    if (this.#latencyMs < this.#promptMs) this.#trials = 0;
    this.#failures = 0;
    const { renewal, sentMs } = request;
    const hasWon = from === this.#trial && 2 * this.#latencyMs < from.activeMs - this.#waitingSinceMs();
    const isLatest = this.#pending.get(ID) === renewal && this.#pending.delete(ID);
    if (hasWon) this.#promote(from, nowMs);
    else if (from === this.#trial || this.#trial?.sent.get(ID)?.[0]?.renewal === renewal) this.#cancel(this.#trial);
    if (from.sent.size === 0) from.stream.overdue?.(false);
    const nextWaiters = isLatest ? renewal.nextWaiters.filter(isActive) : [];
    if (nextWaiters.length > 0) this.#start({ id: ID, waiters: nextWaiters, nextWaiters: [] }, nowMs);
    for (const waiter of renewal.waiters.splice(0)) if (isActive(waiter)) waiter.renewed(response, sentMs);
  }

  /** When the oldest request on the main stream was sent. */
  #waitingSinceMs(): number {
    const [oldest] = this.#main?.sent.values() ?? [];
    return oldest?.[0]?.sentMs ?? Number.POSITIVE_INFINITY;
  }

  #promote(trial: RenewalStream, nowMs: number): void {
    this.#cancel(this.#previous);
    [this.#previous, this.#main, this.#trial] = [this.#main, trial, undefined];
    this.#previous?.stream.overdue?.(false);
    this.#dropCanceled();
    for (const renewal of this.#pending.values()) send(trial, renewal, nowMs);
  }

  #dropCanceled(): void {
    for (const renewal of this.#pending.values()) {
      [renewal.waiters, renewal.nextWaiters] = [renewal.waiters.filter(isActive), renewal.nextWaiters.filter(isActive)];
      if (renewal.waiters.length + renewal.nextWaiters.length === 0) this.#pending.delete(renewal.id);
    }
  }

  tick(nowMs: number): void {
    const [oldest] = this.#pending.values();
    const isIdle = oldest === undefined;
    if (isIdle || this.#previous?.sent.get(oldest.id)?.at(-1)?.renewal !== oldest) this.#cancel(this.#previous);
    if (!isIdle) this.#ports.requestTick();
    const main = this.#main;
    if (main === undefined) return;
    const stallMs = isIdle ? 0 : nowMs - main.activeMs;
    if (stallMs >= this.#overdueMs) this.#stalledMs = nowMs;
    const hasBacklog = !isIdle && nowMs - Math.max(this.#waitingSinceMs(), this.#stalledMs) >= this.#backlogMs;
    main.stream.overdue?.(stallMs >= this.#overdueMs || hasBacklog);
    this.#trial?.stream.overdue?.(nowMs - this.#trialMs >= this.#overdueMs);
    // Start a trial even though no better endpoint is known: a load balancer may route it to another member. An etcd
    // stream can also be stuck on a former leader, so back off only after an election has had time to finish.
    const pauseMs = this.#overdueMs * (this.#trials < 3 ? 1.5 : 16);
    if (stallMs >= 2 * this.#overdueMs && Math.min(stallMs, nowMs - this.#trialMs) >= pauseMs)
      this.#startTrial(nowMs, true);
  }

  /** Called repeatedly while the stream's member is marked as failed and a healthy member is available. */
  stalled(stream: KeepAliveStream, nowMs: number): void {
    const from = this.#find(stream);
    if (from === undefined) return;
    if (this.#pending.size === 0) this.#cancel(from);
    else if (from === this.#main && this.#trial !== undefined && this.#isSpeculative) this.#startTrial(nowMs);
    else if (from === (this.#trial ?? this.#main) && nowMs - this.#trialMs >= this.#overdueMs) this.#startTrial(nowMs);
  }

  #startTrial(nowMs: number, isSpeculative = false): void {
    this.#isSpeculative = isSpeculative;
    this.#cancel(this.#trial);
    this.#dropCanceled();
    // If the main stream is stalled, try the oldest renewal. If it has a backlog, try the newest, which waits longest.
    const isStalled = nowMs - (this.#main?.activeMs ?? 0) >= this.#overdueMs;
    const renewal = [...this.#pending.values()].at(isStalled ? 0 : -1);
    if (renewal === undefined) return this.#cancel(this.#main);
    this.#trialMs = nowMs;
    this.#trials++;
    this.#trial = this.#open();
    send(this.#trial, renewal, nowMs);
  }

  ended(stream: KeepAliveStream, error: EtcdError | undefined): void {
    const from = this.#find(stream);
    if (from === undefined) return;
    const isRejection = error !== undefined && !isTransient(error) && !error.is('contextCanceled');
    // A rejection on the trial stream counts too: its member may need another token, which only the waiters can get.
    if (from !== this.#main && !(from === this.#trial && isRejection)) return this.#cancel(from);
    const [oldest] = [...from.sent.values()].flat().sort((a, b) => a.sentMs - b.sentMs);
    this.#cancelAll();
    this.#isBackingOff = true;
    const delayMs = this.#ports.backOff(this.#failures++);
    if (isRejection) this.#reject(error, oldest?.renewal.id);
    this.#ports.lost(error, delayMs);
  }

  /** Fails the oldest renewal, because a member responds in order. Errors about the shared token fail all renewals. */
  #reject(error: EtcdError, oldestId: bigint | undefined): void {
    const affectsAll = error.is('invalidAuthToken', 'authOldRevision', 'userEmpty', 'clientClosed');
    for (const { id, waiters, nextWaiters } of [...this.#pending.values()]) {
      if (!affectsAll && id !== oldestId) continue;
      this.#pending.delete(id);
      for (const waiter of [...waiters, ...nextWaiters]) if (isActive(waiter)) waiter.failed(error);
    }
  }

  reopen(nowMs: number): void {
    this.#isBackingOff = false;
    this.#dropCanceled();
    for (const { id, waiters, nextWaiters } of this.#pending.values())
      this.#start({ id, waiters: [...waiters, ...nextWaiters], nextWaiters: [] }, nowMs);
  }

  #cancel(target: RenewalStream | undefined): void {
    if (target === undefined) return;
    if (target === this.#main) this.#main = undefined;
    else if (target === this.#trial) this.#trial = undefined;
    else if (target === this.#previous) this.#previous = undefined;
    else return;
    target.sent.clear();
    target.stream.cancel();
  }

  #cancelAll(): void {
    for (const each of [this.#main, this.#trial, this.#previous]) this.#cancel(each);
  }

  /** Drops all renewals and streams. The next renewal starts afresh. */
  close(): void {
    this.#pending.clear();
    this.#cancelAll();
    this.#isBackingOff = false;
  }
}

const isActive = ({ isCanceled }: RenewalWaiter): boolean => !isCanceled;

function send(target: RenewalStream, renewal: Renewal, sentMs: number): void {
  if (target.sent.size === 0) target.activeMs = sentMs;
  target.sent.set(renewal.id, [...(target.sent.get(renewal.id) ?? []), { renewal, sentMs }]);
  target.stream.send({ ID: renewal.id });
}
