/** An item that a worker has taken from a queue and holds exclusively. */
import { type Bytes, text } from '../../base/bytes.js';
import { checkLimits } from '../../base/call-options.js';
import { timerMsMax } from '../../base/timers/timer-limit.js';
import {
  abortable,
  type CallOptions,
  type Codec,
  LeaseEndedError,
  type Limits,
  LockEndedError,
  LockHandle,
  type Namespace,
  type Operation,
  type Pair,
  type WaitQueueEntry,
} from '../../client/index.js';
import { markTimeoutAmbiguous } from '../error-context.js';
import { timeoutSignalOf } from '../time-limit.js';
import { dueAfter } from './delay.js';
import { idOf } from './item-id.js';
import { checkFailOptions, checkPostponeOptions, checkReleaseOptions } from './options.js';

export interface Claim {
  readonly entry: WaitQueueEntry;
  readonly pair: Pair;
  readonly attempt: number;
  /** True if the previous attempt ended with its worker's lease. */
  readonly wasOrphaned: boolean;
}

export type ItemOutcome =
  /** Complete the item, and apply these operations with it. */
  | { readonly also: readonly Operation<unknown>[] }
  /** Requeue it, immediately or at `dueMs`. This counts as an attempt, unless `isUncounted`. */
  | { readonly dueMs?: number | undefined; readonly isUncounted?: boolean; readonly isOrphaned?: boolean }
  /** Requeue it without counting an attempt, because no caller has seen it. */
  | { readonly isUndelivered: true }
  /** Keep it as failed, with this description. */
  | { readonly failure: string };

/** Options for returning an item to its queue. */
export interface ReleaseOptions extends CallOptions {
  /** How long to wait before the item is delivered again. Default: no delay. */
  readonly delayMs?: number | undefined;
}

/** Options for postponing an item. */
export interface PostponeOptions extends Limits {
  /** How long to wait before the item is delivered again. */
  readonly delayMs: number;
}

export interface ItemContext<Value> {
  readonly keys: Namespace;
  readonly codec: Codec<never, Value>;
  /** Decides what becomes of an item whose attempt has failed. With `isFinal`, it gets no other attempt. */
  afterFailure(item: Item<unknown>, cause: unknown, isFinal?: boolean): ItemOutcome;
}

/**
 * Completes or releases an item. The operation continues if its caller aborts, and later callers wait for the same
 * result.
 */
class Settlement {
  /** The initial outcome applies if the lease ends first. */
  outcome: ItemOutcome = { isOrphaned: true };
  readonly #keys: Namespace;
  readonly #entry: WaitQueueEntry;
  readonly #settle: (outcome: ItemOutcome) => Promise<void>;
  #settled: Promise<void> | undefined;
  /** True if settling has failed, and the item is no longer this worker's. */
  isLost = false;

  constructor(keys: Namespace, entry: WaitQueueEntry, settle: (outcome: ItemOutcome) => Promise<void>) {
    this.#keys = keys;
    this.#entry = entry;
    this.#settle = settle;
  }

  wait(limits: Limits = {}): Promise<void> {
    this.#settled ??= this.#settle(this.outcome).catch((cause: unknown) => {
      const error = cause instanceof LeaseEndedError ? itemLostError(this.#entry.key, cause) : cause;
      this.isLost = 'also' in this.outcome || error instanceof LockEndedError;
      // A release that the cluster has rejected can be retried.
      if (!this.isLost && this.#entry.lease.isAlive) this.#settled = undefined;
      throw error;
    });
    return markTimeoutAmbiguous(abortable(this.#settled, timeoutSignalOf(this.#keys, limits)));
  }
}

/**
 * An item that this worker has taken from a `Queue`. The worker holds it like a lock, until it calls `done`,
 * `fail`, `postpone` or `release`.
 */
export class Item<Value = Uint8Array> extends LockHandle {
  /** The ID that the item was added with, if any. */
  readonly id: string | undefined;
  /** The raw value. */
  readonly valueBytes: Uint8Array;
  /** The delivery attempt, starting at 1. It is higher if an earlier worker took the item and did not finish it. */
  readonly attempt: number;
  /** True if the previous attempt ended with its worker's lease. @internal */
  readonly wasOrphaned: boolean;
  readonly #context: ItemContext<Value>;
  readonly #settlement: Settlement;
  #value: { readonly decoded: Value } | undefined;
  /** The call that has begun to settle the item, and has not seen the result yet. */
  #unconfirmed: 'done' | 'fail' | 'postpone' | undefined;
  #timeLimit: { readonly endMs: number; expire(): void } | undefined;
  /** Resolves when the item has left its worker because of its time limit. */
  #expiry: Promise<void> | undefined;

  constructor(
    { entry, pair, attempt, wasOrphaned }: Claim,
    context: ItemContext<Value>,
    settle: (outcome: ItemOutcome) => Promise<void>,
  ) {
    const settlement = new Settlement(context.keys, entry, settle);
    super({ entry, leave: (limits) => settlement.wait(limits) });
    this.id = idOf(pair.key);
    this.valueBytes = pair.valueBytes;
    this.attempt = attempt;
    this.wasOrphaned = wasOrphaned;
    this.#context = context;
    this.#settlement = settlement;
  }

  /**
   * Aborts when the item is settled or lost, or when its `timeLimitMs` has passed. The reason is a `LockEndedError`. The
   * signal is up to date even if the event loop has been blocked.
   */
  override get signal(): AbortSignal {
    this.#checkTimeLimit();
    return super.signal;
  }

  #checkTimeLimit(): void {
    if (this.#timeLimit !== undefined && performance.now() >= this.#timeLimit.endMs) this.#timeLimit.expire();
  }

  /** Waits for `run`, but for at most `limitMs`. If the item is still held then, its attempt fails. @internal */
  async runWithin(limitMs: number, run: () => unknown): Promise<void> {
    if (limitMs > timerMsMax) return void (await run());
    let timer: NodeJS.Timeout | undefined;
    const expired = new Promise<void>((resolve) => {
      const expire = () => resolve(this.#expire(limitMs));
      this.#timeLimit = { endMs: performance.now() + limitMs, expire };
      timer = setTimeout(expire, limitMs);
    });
    try {
      await Promise.race([run(), expired]);
    } finally {
      clearTimeout(timer);
      this.#checkTimeLimit();
      this.#timeLimit = undefined;
    }
  }

  #expire(limitMs: number): void {
    this.#timeLimit = undefined;
    if (!this.isHeld) return;
    const error = new DOMException(`the time limit of ${limitMs} ms has passed`, 'TimeoutError');
    this.#settlement.outcome = this.#context.afterFailure(this, error);
    this.lost(error.message, error);
    this.#expiry = this.#settlement.wait().catch(() => {});
  }

  /**
   * The value: raw bytes, or the decoded value in a JSON queue. In a JSON queue, reading this property throws if the
   * value is not JSON, and throws `InvalidValueError` if it fails schema validation. The value is decoded only when you
   * first read this property. `items()` therefore delivers a bad item like any other, and you can catch the error
   * inside your loop and carry on.
   */
  get value(): Value {
    this.#value ??= { decoded: this.#context.codec.decode(this.valueBytes as Bytes) };
    return this.#value.decoded;
  }

  /** Returns the value as a string. */
  text(): string {
    return text(this.valueBytes as Bytes);
  }

  /** Parses the value as JSON. */
  json<T = unknown>(): T {
    return JSON.parse(this.text()) as T;
  }

  /**
   * Marks the item as done and removes it permanently. Rejects with `LockEndedError` if this worker has lost the item,
   * for example because its lease expired or its time limit has passed. Another worker then processes the item again.
   *
   * Any operations that you pass are applied in the same transaction, and only if the item was not lost. Their writes
   * to etcd therefore happen exactly once:
   *
   *     await item.done(etcd.at('thumbnails/42').put(result));
   *
   * The last argument may be `{ signal, timeoutMs }`. An abort or a timeout only stops the wait for the response, so
   * the transaction may still be applied. Call `done` again to learn the outcome.
   */
  async done(...also: Operation<unknown>[] | [...Operation<unknown>[], Limits]): Promise<void> {
    const last = also.at(-1);
    const limits = last !== undefined && isLimits(last) ? last : undefined;
    const operations = limits === undefined ? also : also.slice(0, -1);
    if (!operations.every(isOperation)) throw new TypeError('done takes operations, such as etcd.at(key).put(value)');
    // Nest them even if the item is lost, or a transaction among them would count as an unused step of its start.
    const txn = this.#context.keys.txn().then(...operations);
    if (limits !== undefined) {
      checkLimits(limits);
      txn.checkOptions(limits);
    }
    await this.#finish('done', () => ({ also: operations }), limits);
  }

  /**
   * Keeps the item as failed, with this error, however many attempts it has left. Use it for errors that a retry cannot
   * fix. Like `done`, it rejects with `LockEndedError` if this worker has lost the item.
   *
   *     if (response.status === 404) return item.fail(new Error('no such address'));
   */
  async fail(error: unknown, limits: Limits = {}): Promise<void> {
    checkFailOptions(limits);
    if (error === undefined) throw new TypeError('fail takes the error to keep with the item');
    await this.#finish('fail', () => this.#context.afterFailure(this, error, true), limits);
  }

  /**
   * Returns the item to the queue after a delay, without using an attempt. It keeps its ID and its priority. Like
   * `done`, it rejects with `LockEndedError` if this worker has lost the item.
   *
   *     if (response.status === 429) return item.postpone({ delayMs: 30_000 });
   */
  async postpone(options: PostponeOptions): Promise<void> {
    if (typeof options !== 'object' || options === null) throw new TypeError('postpone takes { delayMs }');
    checkPostponeOptions(options);
    const { delayMs, ...limits } = options;
    const dueMs = dueAfter(delayMs);
    await this.#finish('postpone', () => ({ dueMs, isUncounted: true }), limits);
  }

  /** Settles an item that is still held. If the same call has timed out before, this only waits for its result. */
  async #finish(call: 'done' | 'fail' | 'postpone', outcome: () => ItemOutcome, limits?: Limits): Promise<void> {
    if (this.#unconfirmed === call) await this.#settlement.wait(limits);
    else {
      if (this.signal.aborted) throw this.signal.reason;
      this.#settlement.outcome = outcome();
      this.#unconfirmed = call;
      await super.release(limits);
    }
    this.#unconfirmed = undefined;
  }

  /**
   * Returns the item to its position in the queue. If processing failed, add a delay, so that workers take other items
   * before they try this one again:
   *
   *     await item.release({ delayMs: 60_000 });
   *
   * This uses an attempt, unlike `postpone`. Does nothing if the item is settled, or this worker has lost it.
   */
  override async release({ delayMs, ...options }: ReleaseOptions = {}): Promise<void> {
    checkReleaseOptions(options);
    const dueMs = delayMs === undefined ? undefined : dueAfter(delayMs);
    await this.settle({ dueMs }, options);
  }

  /** Settles the item, unless that has begun or the item is lost. Then it only waits for the result. @internal */
  async settle(outcome: ItemOutcome, options?: CallOptions): Promise<void> {
    if (!this.signal.aborted) this.#settlement.outcome = outcome;
    if (this.#expiry !== undefined) return abortable(this.#expiry, timeoutSignalOf(this.#context.keys, options ?? {}));
    await super.release(options).catch((cause: unknown) => {
      if (!this.#settlement.isLost) throw cause;
    });
  }
}

const isOperation = (argument: Operation<unknown> | Limits): argument is Operation<unknown> =>
  typeof argument === 'object' && argument !== null && 'request' in argument;

/**
 * Accepts only plain objects. Mistaking a promise or an array for limits would complete the item without writing its
 * result.
 */
const isLimits = (argument: Operation<unknown> | Limits): argument is Limits =>
  argument?.constructor?.name === 'Object' && !isOperation(argument);

export const itemLostError = (key: string, cause?: Error): LockEndedError =>
  new LockEndedError('lost', `'${key}' was lost, so another worker may process it`, cause && { cause });
