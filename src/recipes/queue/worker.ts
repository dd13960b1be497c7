/** Takes items from a queue one at a time, using one lease. */
import { randomInt, randomUUID } from 'node:crypto';
import { anyOf } from '../../base/any-of.js';
import { childOf } from '../../base/lock-keys.js';
import {
  abortable,
  type Codec,
  EtcdError,
  LockEndedError,
  type LockOptions,
  type Namespace,
  type Pair,
  QuotaExceededError,
  WaitQueue,
} from '../../client/index.js';
import { Item, type Taken } from './item.js';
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
const choiceMax = 32;
/** The interval between full scans. Until the next one, a busy worker may miss returned or higher-priority items. */
const overlookedMs = 1_000;
/** The largest fraction of time to spend on full scans. */
const lookingShare = 1 / 20;

export class Worker<Value> {
  readonly #place: WorkerContext<Value>;
  readonly #workerLease: WorkerLease;
  /** Shared by all items, because Node leaks a little memory for each signal derived from a long-lived one. */
  readonly #ended: AbortSignal;
  /** Whether the queue has started. Caching this is safe, because a restore also ends this worker's lease. */
  #hasStarted = false;
  #window: Window | undefined;
  /** When the next full scan is due. */
  #lookMs = 0;
  /** The number of items to pick from. It is 1 without contention, and grows as this worker loses races. */
  #choice = 1;

  private constructor(place: WorkerContext<Value>, workerLease: WorkerLease, signal: AbortSignal | undefined) {
    this.#place = place;
    this.#workerLease = workerLease;
    this.#ended = anyOf(workerLease.lease.signal, signal);
  }

  static async begin<Value>(place: WorkerContext<Value>, options: LockOptions): Promise<Worker<Value>> {
    return new Worker(place, await WorkerLease.begin(place.keys, options), options.signal);
  }

  /** Whether a call has failed because the lease has ended. The cluster may know that before this process does. */
  hasLostLease(cause: unknown): boolean {
    const { signal } = this.#workerLease.lease;
    if (signal.aborted && cause === signal.reason) return true;
    return cause instanceof LockEndedError || (cause instanceof EtcdError && cause.is('leaseNotFound'));
  }

  /** Stops the worker. Its lease is kept until its last item is settled. */
  leave(): Promise<void> {
    return this.#workerLease.leave();
  }

  /** Waits for an item if there is none. */
  async take(): Promise<Item<Value>> {
    const { start } = this.#place;
    const ended = this.#ended;
    ended.throwIfAborted();
    this.#hasStarted ||= await start.isOpen(ended);
    const found = this.#hasStarted ? await this.#takeFirst(ended) : undefined;
    return found instanceof Item ? found : this.#waitInLine(ended);
  }

  /** Waits behind the other idle workers, so that only the first of them watches the queue. */
  async #waitInLine(signal: AbortSignal): Promise<Item<Value>> {
    const { keys, name, monitor, start } = this.#place;
    const { lease } = this.#workerLease;
    const idle = `${name}/idle`;
    const line = new WaitQueue(keys, idle, { key: `${idle}/${randomUUID()}`, filter: childOf(`${idle}/`) });
    const turn = await line.wait('', { lease, signal }).catch((cause: unknown) => {
      // Without room for a place in the line, the worker watches the queue by itself.
      if (!(cause instanceof QuotaExceededError)) throw cause;
    });
    try {
      if (!this.#hasStarted) await start.waitUntilOpen(signal);
      this.#hasStarted = true;
      for (;;) {
        const found = await this.#takeFirst(signal);
        if (found instanceof Item) return found;
        await monitor.untilNews(found, signal);
      }
    } finally {
      turn?.leave().catch(() => {});
    }
  }

  /** Takes an item without waiting. If the queue is empty, resolves to the revision of that read. */
  async #takeFirst(signal: AbortSignal): Promise<Item<Value> | number> {
    for (;;) {
      const { ready, revision } = (await this.#lookAhead(signal)) ?? (await this.#lookAround(signal));
      if (ready.length === 0) return revision;
      const item = await this.#take(ready[randomInt(ready.length)] as Pair, signal);
      if (item !== undefined) return item;
    }
  }

  /** Scans only the current window. Resolves to undefined if a full scan is needed. */
  async #lookAhead(signal: AbortSignal) {
    if (this.#window === undefined || performance.now() > this.#lookMs) return undefined;
    const ahead = await this.#place.monitor.lookAhead(this.#window, this.#choice, signal);
    if (ahead.ready.length > 0) return ahead;
    this.#window = undefined;
    return undefined;
  }

  async #lookAround(signal: AbortSignal) {
    const { layout, monitor } = this.#place;
    for (;;) {
      const beganMs = performance.now();
      const end = this.#window?.to;
      const look = await monitor.lookAround(this.#choice, Date.now(), signal, end);
      const tookMs = performance.now() - beganMs;
      this.#lookMs = beganMs + Math.max(overlookedMs, tookMs / lookingShare);
      this.#window = look.window;
      if (look.mayHaveOrphans && (await layout.moveOrphans(signal))) continue;
      if (look.due.length > 0) await layout.moveDue(look.due, signal);
      else if (look.ready.length > 0 || end === undefined) return look;
    }
  }

  async #take(pair: Pair, signal: AbortSignal): Promise<Item<Value> | undefined> {
    const { layout } = this.#place;
    const workerLease = this.#workerLease;
    // Release an item that was claimed after the caller aborted, because the lease may be long-lived.
    const giveBack = (unwanted: Taken | undefined) => unwanted && layout.settle(unwanted, {});
    const taken = await abortable(layout.take(pair, workerLease.lease), signal, giveBack);
    this.#choice = taken === undefined ? Math.min(this.#choice * 2, choiceMax) : Math.max(this.#choice - 1, 1);
    if (taken === undefined) return undefined;
    const leave = workerLease.join();
    return new Item(taken, this.#place, (ending) => layout.settle(taken, ending).finally(leave));
  }
}
