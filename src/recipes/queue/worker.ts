/** Takes items from a queue one at a time, using one lease. */
import { randomInt } from 'node:crypto';
import { anySignal } from '../../base/timers/any-signal.js';
import {
  abortable,
  type Codec,
  EtcdError,
  LockEndedError,
  type LockOptions,
  type Namespace,
  type Pair,
} from '../../client/index.js';
import { IdleTurn } from './idle-turn.js';
import { type Claim, Item } from './item.js';
import type { QueueLayout } from './layout.js';
import type { QueueMonitor, Window } from './monitor.js';
import type { StartGate } from './start-gate.js';
import { WorkerLease } from './worker-lease.js';

/** The parts of a queue that its workers use. */
export interface WorkerContext<Value> {
  readonly codec: Codec<never, Value>;
  readonly keys: Namespace;
  readonly name: string;
  readonly layout: QueueLayout;
  readonly monitor: QueueMonitor;
  readonly start: StartGate;
}

/** Under contention, a worker picks from up to this many items. */
const candidatesMax = 32;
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
  leave(): Promise<void> {
    return this.#workerLease.release();
  }

  /** Takes the next item, waiting if the queue is empty. */
  async take(): Promise<Item<Value>> {
    const { start } = this.#context;
    const signal = this.#signal;
    signal.throwIfAborted();
    this.#hasStarted ||= await start.isOpen(signal);
    const found = this.#hasStarted ? await this.#takeFirst(signal) : undefined;
    return found instanceof Item ? found : this.#waitAndTake(signal);
  }

  /** Waits for an item, and lets the workers that have been idle for longer go first. */
  async #waitAndTake(signal: AbortSignal): Promise<Item<Value>> {
    const { keys, name, monitor, start } = this.#context;
    using turn = new IdleTurn(keys, name, this.#workerLease.lease);
    for (;;) {
      await turn.wait(signal);
      if (!this.#hasStarted) await start.waitUntilOpen(signal);
      this.#hasStarted = true;
      const found = await this.#takeFirst(signal);
      if (found instanceof Item) return found;
      await monitor.untilAvailable(found, signal);
    }
  }

  /** Takes an item without waiting. If the queue is empty, resolves to the revision of that read. */
  async #takeFirst(signal: AbortSignal): Promise<Item<Value> | number> {
    for (;;) {
      const { ready, revision } = (await this.#scanWindow(signal)) ?? (await this.#scanAll(signal));
      if (ready.length === 0) return revision;
      const item = await this.#claim(ready[randomInt(ready.length)] as Pair, signal);
      if (item !== undefined) return item;
    }
  }

  /** Scans only the current window. Resolves to undefined if a full scan is needed. */
  async #scanWindow(signal: AbortSignal) {
    if (this.#window === undefined || performance.now() > this.#nextFullScanMs) return undefined;
    const scan = await this.#context.monitor.scanWindow(this.#window, this.#candidateCount, signal);
    if (scan.ready.length > 0) return scan;
    this.#window = undefined;
    return undefined;
  }

  async #scanAll(signal: AbortSignal) {
    const { layout, monitor } = this.#context;
    for (;;) {
      const startedMs = performance.now();
      const end = this.#window?.to;
      const scan = await monitor.scanAll(this.#candidateCount, Date.now(), signal, end);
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
    // Release an item that was claimed after the caller aborted, because the lease may be long-lived.
    const release = (claim: Claim | undefined) => claim && layout.settle(claim, {});
    const taken = await abortable(layout.take(pair, workerLease.lease), signal, release);
    this.#candidateCount =
      taken === undefined ? Math.min(this.#candidateCount * 2, candidatesMax) : Math.max(this.#candidateCount - 1, 1);
    if (taken === undefined) return undefined;
    const leave = workerLease.retain();
    return new Item(taken, this.#context, (outcome) => layout.settle(taken, outcome).finally(leave));
  }
}
