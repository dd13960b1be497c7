/** Takes items from a queue, using one lease. */
import { randomInt } from 'node:crypto';
import { anySignal } from '../../base/timers/any-signal.js';
import {
  abortable,
  EtcdError,
  LockEndedError,
  type LockOptions,
  type Pair,
  QuotaExceededError,
} from '../../client/index.js';
import { awaitCleanup } from '../cleanup.js';
import { retryOverQuota } from '../retry-over-quota.js';
import { IdleTurn } from './idle-turn.js';
import type { IdRecords } from './ids.js';
import { type Claim, Item, type ItemContext, type ItemOutcome } from './item.js';
import type { QueueLayout } from './layout.js';
import type { QueueMonitor, Window } from './monitor.js';
import type { StartGate } from './start-gate.js';
import { WorkerLease } from './worker-lease.js';

/** The parts of a queue that its workers use. */
export interface WorkerContext<Value> extends ItemContext<Value> {
  readonly name: string;
  readonly layout: QueueLayout;
  readonly monitor: QueueMonitor;
  readonly start: StartGate;
  readonly ids: IdRecords;
  /** Called if the cluster has rejected an item's release. The item then stays taken for as long as its lease lives. */
  onStuck?(cause: unknown): void;
  /** Called each time that a quota has let the worker claim nothing. The worker keeps trying. */
  onOverQuota?(error: EtcdError): void;
}

/** Under contention, a worker picks from up to this many items. */
const candidatesMax = 32;
/** The most items that a worker claims at once. */
const claimsMax = 32;
/** The interval between full scans. Until the next one, a busy worker may miss returned or higher-priority items. */
const fullScanIntervalMs = 1_000;
/** The largest fraction of time to spend on full scans. */
const fullScanShare = 1 / 20;

export class Worker<Value> {
  readonly #context: WorkerContext<Value>;
  readonly #workerLease: WorkerLease;
  /** Aborts with the lease or the caller's signal. It is reused, because Node leaks memory for each derived signal. */
  readonly #signal: AbortSignal;
  /** Whether the queue has started. Caching this is safe, because a restore also ends this worker's lease. */
  #hasStarted = false;
  #window: Window | undefined;
  /** When the next full scan is due. */
  #nextFullScanMs = 0;
  /** The number of items to pick from. It is 1 without contention, and grows as this worker loses races. */
  #candidateCount = 1;
  /** The claims in flight, including the release of those that nobody waits for any more. */
  readonly #claims = new Set<Promise<unknown>>();

  private constructor(context: WorkerContext<Value>, workerLease: WorkerLease, signal: AbortSignal | undefined) {
    this.#context = context;
    this.#workerLease = workerLease;
    this.#signal = anySignal(workerLease.lease.signal, signal);
  }

  static async create<Value>(context: WorkerContext<Value>, options: LockOptions): Promise<Worker<Value>> {
    return new Worker(context, await WorkerLease.create(context.keys, options), options.signal);
  }

  /** Whether a call has failed because the lease has ended. The cluster may know that before this process does. */
  hasLostLease(cause: unknown): boolean {
    const { signal } = this.#workerLease.lease;
    if (signal.aborted && cause === signal.reason) return true;
    return cause instanceof LockEndedError || (cause instanceof EtcdError && cause.is('leaseNotFound'));
  }

  /** Stops the worker. Its lease is kept until its last item is settled. */
  async leave(): Promise<void> {
    // Revoking the lease under a claim would cost the item an attempt.
    if (this.#claims.size > 0) await awaitCleanup(Promise.all(this.#claims), AbortSignal.abort());
    return this.#workerLease.release();
  }

  /** Takes the next item, waiting if the queue is empty. */
  async take(): Promise<Item<Value>> {
    return (await this.takeUpTo(1))[0] as Item<Value>;
  }

  /** Takes at least one item, waiting if the queue is empty. */
  async takeUpTo(countMax: number): Promise<Item<Value>[]> {
    const count = Math.min(countMax, claimsMax);
    const { start } = this.#context;
    const signal = this.#signal;
    signal.throwIfAborted();
    this.#hasStarted ||= await start.isOpen(signal);
    const found = this.#hasStarted ? await this.#takeFirst(count, signal) : undefined;
    return Array.isArray(found) ? found : this.#waitAndTake(count, signal);
  }

  /** Waits for an item, and lets the workers that have been idle for longer go first. */
  async #waitAndTake(count: number, signal: AbortSignal): Promise<Item<Value>[]> {
    const { keys, name, monitor, start } = this.#context;
    using turn = new IdleTurn(keys, name, this.#workerLease.lease);
    for (;;) {
      await turn.wait(signal);
      if (!this.#hasStarted) await start.waitUntilOpen(signal);
      this.#hasStarted = true;
      const found = await this.#takeFirst(count, signal);
      if (Array.isArray(found)) return found;
      await monitor.untilAvailable(found, signal);
    }
  }

  /** Takes up to `count` items without waiting. If the queue is empty, resolves to the revision of that read. */
  #takeFirst(count: number, signal: AbortSignal): Promise<Item<Value>[] | number> {
    const report = (cause: unknown): never => {
      if (cause instanceof QuotaExceededError) this.#context.onOverQuota?.(cause);
      throw cause;
    };
    return retryOverQuota(() => this.#scanAndClaim(count, signal).catch(report), signal);
  }

  async #scanAndClaim(count: number, signal: AbortSignal): Promise<Item<Value>[] | number> {
    for (;;) {
      const limit = count + this.#candidateCount - 1;
      const { ready, revision } = (await this.#scanWindow(limit, signal)) ?? (await this.#scanAll(limit, signal));
      if (ready.length === 0) return revision;
      const picked = [...ready];
      while (picked.length > count) picked.splice(randomInt(picked.length), 1);
      const results = await Promise.allSettled(picked.map((pair) => this.#claim(pair, signal)));
      const items = results.flatMap((result) => (result.status === 'fulfilled' ? (result.value ?? []) : []));
      if (items.length > 0) return items;
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    }
  }

  /** Scans only the current window. Resolves to undefined if a full scan is needed. */
  async #scanWindow(limit: number, signal: AbortSignal) {
    if (this.#window === undefined || performance.now() > this.#nextFullScanMs) return undefined;
    const scan = await this.#context.monitor.scanWindow(this.#window, limit, signal);
    if (scan.ready.length > 0) return scan;
    this.#window = undefined;
    return undefined;
  }

  async #scanAll(limit: number, signal: AbortSignal) {
    const { layout, monitor } = this.#context;
    // Move only what is due now, because items may keep becoming due, and none is taken until this loop ends.
    const nowMs = Date.now();
    for (;;) {
      const startedMs = performance.now();
      const end = this.#window?.to;
      const scan = await monitor.scanAll(limit, nowMs, signal, end);
      const tookMs = performance.now() - startedMs;
      this.#nextFullScanMs = startedMs + Math.max(fullScanIntervalMs, tookMs / fullScanShare);
      this.#window = scan.window;
      if (scan.mayHaveOrphans && (await layout.moveOrphans(signal))) continue;
      if (scan.due.length > 0) await layout.moveDue(scan.due, signal);
      else if (scan.ready.length > 0 || end === undefined) return scan;
    }
  }

  async #claim(pair: Pair, signal: AbortSignal): Promise<Item<Value> | undefined> {
    const { layout } = this.#context;
    const workerLease = this.#workerLease;
    signal.throwIfAborted();
    const claiming = layout.take(pair, workerLease.lease);
    const delivered = abortable(claiming, signal);
    // Release an item that was claimed after the caller aborted, because the lease may be long-lived.
    const release = (claim: Claim | undefined) => claim && layout.settle(claim, { isUndelivered: true });
    const finished: Promise<unknown> = delivered
      .catch(() => claiming.then(release))
      .catch(() => {})
      .then(() => this.#claims.delete(finished));
    this.#claims.add(finished);
    const taken = await delivered;
    this.#candidateCount =
      taken === undefined ? Math.min(this.#candidateCount * 2, candidatesMax) : Math.max(this.#candidateCount - 1, 1);
    if (taken === undefined) return undefined;
    const leave = workerLease.retain();
    const item: Item<Value> = new Item(taken, this.#context, (outcome) =>
      this.#settle(item, taken, outcome).finally(leave),
    );
    return item;
  }

  async #settle(item: Item<Value>, claim: Claim, outcome: ItemOutcome): Promise<void> {
    const context = this.#context;
    try {
      await context.layout.settle(claim, outcome);
    } catch (cause) {
      if (cause instanceof LockEndedError || !claim.entry.lease.isAlive) throw cause;
      // Give up the item if the client or the cluster rejected the caller's operations, which may be invalid or too large.
      if ('also' in outcome) await this.#settle(item, claim, context.afterFailure(item, cause)).catch(() => {});
      else context.onStuck?.(cause);
      throw cause;
    }
  }
}
