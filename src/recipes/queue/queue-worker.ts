/** Runs a handler for the items of a queue, with retries, until it is closed. */

import { EventEmitter } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { checkLimits } from '../../base/call-options.js';
import { anySignal } from '../../base/timers/any-signal.js';
import { abortable, EtcdError, HistoryResetError, isClientClosed, type Limits } from '../../client/index.js';
import { awaitCleanup } from '../cleanup.js';
import { withErrorContext } from '../error-context.js';
import { failureText } from '../failure-text.js';
import { onNoSpace, throttled } from '../no-space.js';
import { firstSuspectAttempt, isolationMs } from '../suspects.js';
import { timeoutSignalOf } from '../time-limit.js';
import { encodeFailure } from './attempt-record.js';
import { dueAfter, redeliveryDelayMs } from './delay.js';
import type { Item, ItemOutcome } from './item.js';
import { Slots } from './slots.js';
import { Worker, type WorkerContext } from './worker.js';

/** The function that `Queue.work` calls for each item. The item is done if it returns, and retried if it throws. */
export type ItemHandler<Value> = (item: Item<Value>) => unknown;

/** Options for `Queue.work`. */
export interface QueueWorkOptions<Value = unknown> {
  /** The number of items that this worker handles concurrently. Default: 1. */
  readonly concurrency?: number | undefined;
  /**
   * How many attempts an item gets before it is kept as failed. An attempt also counts if its worker dies or loses its
   * lease, so an item that crashes its workers fails too. After such an attempt, an item starts alone if the next one
   * is its third or a later one, or its last. `Infinity` retries without limit. Default: 5.
   */
  readonly attempts?: number | undefined;
  /**
   * Returns the milliseconds to wait after an attempt has thrown `error`. The first attempt is 1. Default: one second,
   * doubling with each attempt, up to a minute.
   */
  readonly backoff?: ((attempt: number, error: unknown) => number) | undefined;
  /**
   * How long each attempt may take, or a function that returns that for an item. After that time, the attempt fails with
   * a `TimeoutError`, `item.signal` aborts, and `item.done` rejects. The next item gets the slot, even if the handler
   * ignores its signal and keeps running. Default: `Infinity`.
   */
  readonly timeLimitMs?: number | ((item: Item<Value>) => number) | undefined;
  /** How long the items of a worker that has died or is disconnected stay with it. Default: 15 seconds. */
  readonly ttlSeconds?: number | undefined;
  /** Closes the worker when it aborts. */
  readonly signal?: AbortSignal | undefined;
}

/** An attempt that has failed, as a `QueueWorker` reports it. */
export interface FailedAttempt<Value = unknown> {
  readonly item: Item<Value>;
  /** The number of the attempt, starting at 1. */
  readonly attempt: number;
  /** What the handler has thrown or passed to `item.fail`, with its causes, or the worker's own error. */
  readonly error: unknown;
  /** True if the item is kept as failed, and false if it is retried. */
  readonly isFinal: boolean;
}

/** The events that a `QueueWorker` emits. */
export interface QueueWorkerEvents<Value = unknown> {
  /**
   * The handler has thrown, called `item.fail` or exceeded its time limit, or its `done` was rejected. The event does not
   * wait until that is stored. An attempt whose worker has died or lost its lease is reported by the item's next worker.
   */
  attemptFailed: [failure: FailedAttempt<Value>];
  /**
   * The cluster has rejected the worker, for example because its user lacks a permission, or `backoff` has failed. The
   * worker keeps trying. Without a listener, the error ends the process, unless it is a `NOSPACE` or `CORRUPT` alarm or
   * a full quota. Outages and failed attempts are not reported here.
   */
  error: [cause: unknown];
}

const defaultAttempts = 5;
/** The pause after an error that an immediate retry cannot fix. */
const errorPauseMs = 1_000;
const staleIdsIntervalMs = 60_000;

function checkCount(name: string, value: number): void {
  if (!(value >= 1 && (Number.isInteger(value) || value === Number.POSITIVE_INFINITY)))
    throw new RangeError(
      `${name} must be a whole number from 1, not ${typeof value === 'string' ? `'${value}'` : value}`,
    );
}

function checkedTimeLimit(limitMs: number): number {
  if (typeof limitMs === 'number' && limitMs > 0) return limitMs;
  throw new RangeError(`timeLimitMs must be a positive number, not ${inspect(limitMs)}`);
}

/** Ignores errors: the item is lost, or `onStuck` has the error. Either way, it returns to the queue. */
const settle = (item: Item<unknown>, outcome: ItemOutcome) => item.settle(outcome).catch(() => {});

/** A worker that handles the items of a queue in this process, as returned by `Queue.work`. */
export class QueueWorker<Value = unknown> extends EventEmitter<QueueWorkerEvents<Value>> implements AsyncDisposable {
  readonly #context: WorkerContext<unknown>;
  readonly #handler: ItemHandler<unknown>;
  readonly #slots: Slots;
  readonly #attempts: number;
  readonly #backoff: NonNullable<QueueWorkOptions['backoff']>;
  readonly #timeLimitMs: NonNullable<QueueWorkOptions['timeLimitMs']>;
  readonly #ttlSeconds: number | undefined;
  readonly #closing = new AbortController();
  /** Aborts when the worker must take no more items. */
  readonly #signal: AbortSignal;
  readonly #closed: Promise<void>;

  /** @internal */
  constructor(context: WorkerContext<unknown>, handler: ItemHandler<unknown>, options: QueueWorkOptions) {
    super();
    const { concurrency = 1, attempts = defaultAttempts, backoff = redeliveryDelayMs, ttlSeconds, signal } = options;
    if (typeof handler !== 'function') throw new TypeError('work takes a function, which it calls for each item');
    if (typeof backoff !== 'function')
      throw new TypeError('backoff must be a function that returns milliseconds, such as (attempt) => attempt * 1000');
    checkCount('concurrency', concurrency);
    checkCount('attempts', attempts);
    const { timeLimitMs = Number.POSITIVE_INFINITY } = options;
    this.#timeLimitMs = typeof timeLimitMs === 'function' ? timeLimitMs : checkedTimeLimit(timeLimitMs);
    if (ttlSeconds !== undefined && !(Number.isFinite(ttlSeconds) && ttlSeconds > 0))
      throw new RangeError(`ttlSeconds must be a positive number, not ${ttlSeconds}`);
    this.#context = context;
    this.#handler = handler;
    this.#slots = new Slots(context.keys, concurrency);
    this.#attempts = attempts;
    this.#backoff = backoff;
    this.#ttlSeconds = ttlSeconds;
    this.#signal = anySignal(this.#closing.signal, signal);
    this.#closed = this.#run();
  }

  /**
   * Stops taking items, and resolves when the running ones have finished or reached their time limit. An abort or a timeout only stops the wait. Do
   * not await this in the handler, which would then wait for itself.
   */
  close(limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    this.#closing.abort();
    return abortable(this.#closed, timeoutSignalOf(this.#context.keys, limits));
  }

  /** Closes the worker. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #run(): Promise<void> {
    const signal = this.#signal;
    void this.#deleteStaleIds();
    const stopped = new AbortController();
    onNoSpace(this.#context.keys, stopped.signal, (error) => this.#report(error.here({ purpose: this.#label })));
    while (!signal.aborted) {
      try {
        await withErrorContext(this.#label, this.#workWithOneLease());
      } catch (cause) {
        if (signal.aborted || isClientClosed(cause)) break;
        this.#report(cause);
        await sleep(errorPauseMs, undefined, { signal }).catch(() => {});
      }
    }
    this.#closing.abort();
    await this.#slots.untilEmpty();
    stopped.abort();
  }

  get #label(): string {
    return `queue '${this.#context.name}'`;
  }

  /** Takes and starts items. Resolves if the lease is lost. */
  async #workWithOneLease(): Promise<void> {
    // An item that cannot be settled returns to the queue only when its lease ends, so stop using that lease.
    const stuck = new AbortController();
    const signal = anySignal(this.#signal, stuck.signal);
    const context: WorkerContext<unknown> = {
      ...this.#context,
      afterFailure: (item, cause, isFinal) => this.#afterFailure(item, cause, isFinal),
      onOverQuota: throttled((error) => this.#report(error.here({ purpose: this.#label }))),
      onStuck: (cause) => stuck.abort(cause),
    };
    const worker = await Worker.create(context, { ttlSeconds: this.#ttlSeconds, signal });
    try {
      // Suspects come in groups, and only one can start, so claim a single item after one.
      for (let suspect: Item<unknown> | undefined; ;) {
        // Handlers that outlive their lease still occupy their slots.
        const free = await this.#slots.untilFree(signal);
        const items = await worker.takeUpTo(suspect === undefined ? free : 1);
        suspect = items.find((item) => this.#isSuspect(item));
        if (suspect === undefined) for (const item of items) this.#slots.occupy(this.#process(item));
        else await this.#isolate(suspect, items, signal);
      }
    } catch (cause) {
      if (!worker.hasLostLease(cause) && !(cause instanceof HistoryResetError)) throw cause;
    } finally {
      await awaitCleanup(worker.leave(), this.#signal);
    }
  }

  #isSuspect({ wasOrphaned, attempt }: Item<unknown>): boolean {
    return wasOrphaned && attempt >= firstSuspectAttempt(this.#attempts) && attempt <= this.#attempts;
  }

  /**
   * Starts a suspect if it can run alone, and resolves when the worker may claim again. All claimed items that do not
   * start return to the queue first, because a crash would cost them an attempt.
   */
  async #isolate(suspect: Item<unknown>, claimed: readonly Item<unknown>[], signal: AbortSignal): Promise<void> {
    const slots = this.#slots;
    const others = claimed.filter((item) => item !== suspect);
    const returned = Promise.all(others.map((item) => settle(item, { isUndelivered: true })));
    if (!slots.isQuiet) await settle(suspect, { isUndelivered: true });
    // Another suspect has been running for long. Delay this one, which would block the items behind it.
    else if (slots.hasSuspect)
      await settle(suspect, { dueMs: dueAfter(isolationMs), isUncounted: true, isOrphaned: true });
    else
      slots.occupy(
        returned.then(() => this.#process(suspect)),
        { isSuspect: true },
      );
    await returned;
    await slots.untilQuiet(signal);
  }

  async #process(item: Item<unknown>): Promise<void> {
    await settle(item, await this.#outcomeOf(item));
  }

  async #outcomeOf(item: Item<unknown>): Promise<ItemOutcome> {
    if (!item.isHeld) return {};
    const isSpent = item.attempt > this.#attempts;
    if (isSpent || item.wasOrphaned) {
      const reason = item.wasOrphaned ? 'died or lost its lease' : 'died, lost its lease or released the item';
      const error = new Error(`the last attempt did not finish: its worker ${reason}`);
      this.#reportFailure({ item, attempt: item.attempt - 1, error, isFinal: isSpent });
      if (isSpent) return { failure: encodeFailure(error, item.attempt - 1) };
    }
    try {
      const limit = this.#timeLimitMs;
      await item.runWithin(typeof limit === 'function' ? checkedTimeLimit(limit(item)) : limit, () =>
        this.#handler(item),
      );
      return { also: [] };
    } catch (cause) {
      return item.isHeld ? this.#afterFailure(item, cause) : {};
    }
  }

  #afterFailure(item: Item<unknown>, cause: unknown, isFinal = item.attempt >= this.#attempts): ItemOutcome {
    const { attempt } = item;
    this.#reportFailure({ item, attempt, error: cause, isFinal });
    if (isFinal) return { failure: encodeFailure(cause, attempt) };
    try {
      return { dueMs: dueAfter(this.#backoff(attempt, cause)) };
    } catch (error) {
      this.#report(new Error(`${this.#label}: backoff failed: ${failureText(error)}`, { cause: error }));
      return { dueMs: dueAfter(redeliveryDelayMs(attempt)) };
    }
  }

  async #deleteStaleIds(): Promise<void> {
    const [{ ids, monitor }, signal] = [this.#context, this.#signal];
    while (!signal.aborted) {
      // A stale record only takes space, so a failure can wait for the next round.
      await ids.deleteStale(monitor, signal).catch(() => {});
      await sleep(staleIdsIntervalMs, undefined, { signal, ref: false }).catch(() => {});
    }
  }

  #reportFailure(failure: FailedAttempt): void {
    queueMicrotask(() => this.emit('attemptFailed', failure as FailedAttempt<Value>));
  }

  /** Emits outside the caller, so that a listener which throws cannot end the worker's loop. */
  #report(cause: unknown): void {
    // An alarm or a full quota is no mistake of this program, so it must not end the process.
    const isTemporary = cause instanceof EtcdError && cause.is('noSpace', 'corrupt', 'quotaExceeded');
    queueMicrotask(() => (!isTemporary || this.listenerCount('error') > 0) && this.emit('error', cause));
  }
}
