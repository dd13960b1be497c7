/** Work queues that redeliver an item if its worker dies. */

import { plainBytes, utf8 } from '../../base/bytes.js';
import { checkLimits } from '../../base/call-options.js';
import { anySignal } from '../../base/timers/any-signal.js';
import {
  AbortableIterator,
  type CallOptions,
  type Codec,
  jsonCodec,
  type Limits,
  type LockOptions,
  type Namespace,
  type Operation,
  type StandardSchema,
  signalOf,
} from '../../client/index.js';
import { awaitCleanup } from '../cleanup.js';
import { markTimeoutAmbiguous, withErrorContext } from '../error-context.js';
import { checkedName } from '../names.js';
import { restartableTimeout } from '../time-limit.js';
import { encodeFailure } from './attempt-record.js';
import { dueAfter, redeliveryDelayMs } from './delay.js';
import type { FailedItem } from './failed-item.js';
import { Finder } from './finder.js';
import { IdRecords } from './ids.js';
import type { Item } from './item.js';
import { checkedId } from './item-id.js';
import { batchSizeMax, batchSizeOf, priorityMax, priorityMin, QueueLayout } from './layout.js';
import { type QueueCounts, QueueMonitor } from './monitor.js';
import {
  checkAddAllOptions,
  checkAddingOptions,
  checkAddOptions,
  checkCancelOptions,
  checkCountsOptions,
  checkFailedOptions,
  checkGetOptions,
  checkQueueOptions,
  checkTakeOptions,
  checkWorkOptions,
  rejectMisplacedForAdding,
} from './options.js';
import { type Addition, Producer } from './producer.js';
import { type ItemHandler, QueueWorker, type QueueWorkOptions } from './queue-worker.js';
import { type StartCondition, StartGate } from './start-gate.js';
import type { StoredItem } from './stored-item.js';
import { Worker, type WorkerContext } from './worker.js';

/** Options for adding items to a `Queue`. */
export interface AddOptions extends Limits {
  /** How long to try before rejecting. 0 means no timeout. Default: the client's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /**
   * Items with a lower priority number come first. Items with equal priority keep their insertion order. Default: 0.
   */
  readonly priority?: number | undefined;
  /**
   * Delays delivery of the item. The producer computes the due time from its own clock, and each worker compares that
   * time with its own clock, so clock skew changes the delay.
   */
  readonly delayMs?: number | undefined;
  /**
   * Prevents duplicates: nothing is added while the queue has an item with this ID, whether it is waiting, running or
   * failed. The ID is free again once that item is done, canceled or removed. It can have up to 256 bytes. `addAll` takes no ID.
   */
  readonly id?: string | undefined;
}

/** Options for `queue`. */
export interface QueueOptions {
  /**
   * Keeps workers from taking items until this condition is met. The queue then starts, and stays started even if the
   * condition no longer holds. Default: the queue starts immediately.
   */
  readonly startsWhen?: StartCondition | undefined;
}

/** Options for a queue of JSON values. */
export type JsonQueueOptions<Written, Read = Written> = QueueOptions &
  ({ readonly schema: StandardSchema<Written, Read> } | { readonly json: true });

/**
 * A work queue, as returned by `queue`. `Written` is the type that `add` accepts, and `Read` is the type of an item's
 * `value`.
 */
export class Queue<Written = string | Uint8Array, Read = Uint8Array> {
  readonly #context: WorkerContext<Read>;
  readonly #codec: Codec<Written, Read>;
  readonly #producer: Producer;

  constructor(keys: Namespace, name: string, codec: Codec<Written, Read>, { startsWhen }: QueueOptions) {
    const layout = new QueueLayout(keys, name);
    const monitor = new QueueMonitor(keys, layout);
    const ids = new IdRecords(keys, name, layout);
    const start = new StartGate(keys, name, layout, startsWhen);
    const afterFailure = ({ attempt }: Item<unknown>, cause: unknown, isFinal = false) =>
      isFinal ? { failure: encodeFailure(cause, attempt) } : { dueMs: dueAfter(redeliveryDelayMs(attempt)) };
    this.#context = { keys, name, codec, layout, monitor, ids, start, afterFailure };
    this.#codec = codec;
    this.#producer = new Producer(keys, layout, ids);
  }

  /**
   * Adds an item. With `id`, resolves to false if the queue already has an item with that ID, and otherwise to true.
   *
   * If the connection fails during the call, the call tries again. That adds the item twice only if the first copy
   * was finished or canceled meanwhile. After an `outcomeUnknown`, only an `id` makes it as safe to repeat the call.
   */
  add(value: Written, options: AddOptions & { readonly id: string }): Promise<boolean>;
  add(value: Written, options?: AddOptions): Promise<void>;
  async add(value: Written, options: AddOptions = {}): Promise<unknown> {
    checkAddOptions(options);
    const addition = { ...this.#placementOf(options), values: [this.#codec.encode(value)] };
    const isAdded = await this.#withErrorContext(this.#producer.add(addition, this.#signalOf(options)));
    return addition.id === undefined ? undefined : isAdded;
  }

  /**
   * Returns an operation that adds an item if, and only if, its branch of a transaction runs:
   *
   *     await etcd.txn().if(order.version.equals(0)).then(order.put('paid'), mails.adding('receipt')).commit();
   *
   * Its result is false if the `id` is in use. The other operations are applied even then. It can also be passed to
   * `item.done`, and may then reuse the ID of that item. The commit reads from the queue before it sends the transaction, and its timeout covers both.
   */
  adding(value: Written, options: Omit<AddOptions, keyof Limits> = {}): Operation<boolean> {
    checkAddingOptions(options);
    const addition = { ...this.#placementOf(options), values: [this.#codec.encode(value)] };
    const given = { ...options };
    const operation = this.#producer.operation(addition, options.delayMs);
    operation.rejectMisplaced = (commitOptions) => rejectMisplacedForAdding(given, commitOptions);
    return operation;
  }

  /**
   * Adds several items in order. A long list is split over several transactions, so if the call fails or is aborted,
   * the items at the start of the list may already be in the queue. If the failure is an `EtcdError`, its message says
   * how many items had been added, if any.
   */
  async addAll(values: Iterable<Written>, options: Omit<AddOptions, 'id'> = {}): Promise<void> {
    checkAddAllOptions(options);
    if (typeof values === 'string')
      throw new TypeError('addAll takes a list of items, not a string: use add for a single item');
    const placement = this.#placementOf(options);
    // The default timeout applies to each batch, so that it does not limit the length of the list.
    const deadline = options.timeoutMs === undefined ? undefined : signalOf(options);
    // Encode all values first, so that nothing is added if one is invalid.
    const all = Array.from(values, (value) => this.#codec.encode(value));
    for (let added = 0; added < all.length;) {
      const progress = added === 0 ? '' : `, after the first ${added} of ${all.length} items were added`;
      const batch = all.slice(added, added + batchSizeOf(all.slice(added, added + batchSizeMax)));
      const addition = { ...placement, values: batch };
      const adding =
        added > 0 && options.timeoutMs === undefined
          ? this.#addPaced(addition, options.signal)
          : this.#producer.add(addition, deadline ?? this.#signalOf(options));
      await withErrorContext(`queue '${this.#context.name}'${progress}`, adding);
      added += batch.length;
    }
  }

  /** Waits out rate limits, which the earlier batches of a long list may have caused. */
  #addPaced(addition: Addition, signal: AbortSignal | undefined): Promise<boolean> {
    const timeout = restartableTimeout({ signal, timeoutMs: this.#context.keys.requestTimeoutMs });
    return this.#producer.add(addition, timeout.signal, timeout.restart);
  }

  #placementOf({ priority = 0, delayMs, id }: AddOptions) {
    if (!Number.isInteger(priority) || priority < priorityMin || priority > priorityMax)
      throw new RangeError(
        `queue '${this.#context.name}': the priority must be a whole number from ${priorityMin} to ${priorityMax}, not ${priority}`,
      );
    const dueMs = delayMs === undefined ? undefined : dueAfter(delayMs);
    return { priority, dueMs, id: id === undefined ? undefined : checkedId(id) };
  }

  #signalOf({ signal, timeoutMs = this.#context.keys.requestTimeoutMs }: Limits): AbortSignal | undefined {
    return signalOf({ signal, timeoutMs });
  }

  /**
   * Starts a worker that calls `handler` for each item, until it is closed. It outlives outages and lost leases.
   *
   *     await using worker = mails.work((mail) => send(mail.value), { concurrency: 8, attempts: 5 });
   *
   * If the handler returns, the item is done. If it throws, the item is retried after a delay, and after its last
   * attempt it is kept for `failed`. To store a result atomically with the item's removal, call `item.done` with
   * operations in the handler. What the handler does after that no longer affects the item, and is not reported.
   * The same holds for `item.fail` and `item.postpone`.
   *
   * Each item is processed at least once. `item.signal` aborts if the worker loses the item, as described for `take`.
   */
  work(handler: ItemHandler<Read>, options: QueueWorkOptions<Read> = {}): QueueWorker<Read> {
    checkWorkOptions(options);
    return new QueueWorker(this.#context, handler as ItemHandler<unknown>, options as QueueWorkOptions);
  }

  /**
   * Takes the first item, waiting if the queue is empty. No other worker receives the item while this process holds it:
   *
   *     await using item = await jobs.take();
   *     await work(item.text(), { signal: item.signal });
   *     await item.done();
   *
   * Unless you call `done`, the item returns to its position when it is disposed or released, or when this process
   * dies. Each item is therefore processed at least once. A worker that is paused or disconnected can also lose the
   * item, and may still be working on it when another worker takes it. To guard against that, use `item.signal`,
   * `item.held` and `item.fencingToken`, as you would with a lock.
   */
  async take(options: LockOptions = {}): Promise<Item<Read>> {
    checkTakeOptions(options);
    const signal = signalOf(options);
    for (;;) {
      const worker = await this.#withErrorContext(Worker.create(this.#context, { ...options, signal }));
      try {
        return await this.#withErrorContext(worker.take());
      } catch (cause) {
        if (options.lease !== undefined || !worker.hasLostLease(cause)) throw cause;
      } finally {
        await awaitCleanup(worker.leave(), signal);
      }
    }
  }

  /**
   * Iterates over items as they become available. This sends fewer requests than calling `take` repeatedly, because all
   * items share one lease.
   *
   *     for await (const item of jobs.items({ signal })) {
   *       await work(item.text());
   *       await item.done();
   *     }
   *
   * An item on which you do not call `done` returns to the queue. If you exit the loop, normally or by an error, the
   * item is available again immediately. If you continue with the next iteration, the item is delivered again after a
   * delay. That delay is one second after the item's first attempt, and doubles with each further attempt, up to a
   * minute. Call `release` to choose a different delay. The loop throws when `signal` aborts, or when `timeoutMs` has
   * passed since you called `items`.
   */
  items(options: LockOptions = {}): AsyncGenerator<Item<Read>, void, undefined> {
    checkTakeOptions(options);
    const abort = new AbortController();
    return new AbortableIterator(
      abort,
      this.#items({ ...options, signal: anySignal(abort.signal, signalOf(options)) }),
    );
  }

  async *#items(options: LockOptions): AsyncGenerator<Item<Read>, void, undefined> {
    const { signal } = options;
    for (;;) {
      const worker = await this.#withErrorContext(Worker.create(this.#context, options));
      try {
        yield* this.#itemsOf(worker, signal);
      } catch (cause) {
        // If the lease expired during a disconnection, continue with a new one.
        if (options.lease !== undefined || !worker.hasLostLease(cause)) throw cause;
      } finally {
        await awaitCleanup(worker.leave(), signal);
      }
    }
  }

  async *#itemsOf(worker: Worker<Read>, signal: AbortSignal | undefined): AsyncGenerator<Item<Read>, void, undefined> {
    for (;;) {
      const item = await this.#withErrorContext(worker.take());
      let delayMs: number | undefined;
      try {
        yield item;
        delayMs = redeliveryDelayMs(item.attempt);
      } finally {
        // Ignore errors, because an explicit `done` or `release` has already reported its own.
        await awaitCleanup(item.release({ delayMs }), signal);
      }
    }
  }

  /** Lets workers begin to take items from a queue that is being held back by the option `startsWhen`. */
  start(limits: Limits = {}): Promise<void> {
    checkLimits(limits);
    return this.#withErrorContext(markTimeoutAmbiguous(this.#context.start.open(signalOf(limits))));
  }

  /** Returns the number of waiting items, excluding those that are delayed or in progress. */
  size(options: CallOptions = {}): Promise<number> {
    return this.#withErrorContext(this.#context.monitor.size(options));
  }

  /** Counts the items that are ready, delayed, running and failed, at one revision. */
  async counts(options: CallOptions = {}): Promise<QueueCounts> {
    checkCountsOptions(options);
    return this.#withErrorContext(this.#context.monitor.counts(options));
  }

  /**
   * Returns the item with this ID, or undefined if there is none, for example because it is done.
   *
   *     const item = await jobs.get('order-17');
   *     if (item?.state === 'failed') console.warn(item.error);
   */
  async get(id: string, options: CallOptions = {}): Promise<StoredItem<Read> | FailedItem<Read> | undefined> {
    checkGetOptions(options);
    return this.#withErrorContext(this.finder.get(checkedId(id), { ...options, signal: this.#signalOf(options) }));
  }

  /**
   * Deletes the item with this ID if it is ready or delayed, and frees the ID. Resolves to false, and changes nothing,
   * if the item is running or has failed, or if there is none. After an `outcomeUnknown`, `get` shows what happened.
   */
  async cancel(id: string, options: CallOptions = {}): Promise<boolean> {
    checkCancelOptions(options);
    return this.#withErrorContext(this.finder.cancel(checkedId(id), { ...options, signal: this.#signalOf(options) }));
  }

  /** `quoratectl` lists items with this. @internal */
  get finder(): Finder<Read> {
    return new Finder(this.#context);
  }

  /**
   * Iterates over the items that have failed for good, in the order of the queue. It visits an item at
   * most once, even if that is retried and fails again meanwhile.
   *
   *     for await (const item of jobs.failed()) await item.retry();
   */
  failed(options: CallOptions = {}): AsyncGenerator<FailedItem<Read>, void, undefined> {
    checkFailedOptions(options);
    return this.finder.list('failed', { ...options, signal: signalOf(options) });
  }

  #withErrorContext<Result>(call: Promise<Result>): Promise<Result> {
    return withErrorContext(`queue '${this.#context.name}'`, call);
  }
}

const bytesCodec: Codec<string | Uint8Array, Uint8Array> = {
  encode(value) {
    if (typeof value === 'string') return utf8(value);
    if (ArrayBuffer.isView(value)) return plainBytes(value);
    throw new TypeError(
      `an item must be a string or bytes, not ${typeof value}: for JSON values, give the queue a schema`,
    );
  },
  decode: (bytes) => bytes,
};

/**
 * Returns the work queue with this name. Items are delivered by priority, and then in insertion order.
 *
 *     await queue(etcd, 'thumbnails').add('42.png');
 *
 * With `schema` (Zod, Valibot, ArkType or any other Standard Schema), items are JSON values that are validated when
 * they are added and read. With `json: true`, they are JSON values without validation.
 *
 *     const mails = queue(etcd, 'mails', { schema: z.object({ to: z.string() }) });
 *     await mails.add({ to: 'ada' });
 *     (await mails.take()).value.to;
 */
export function queue<Written, Read = Written>(
  etcd: Namespace,
  name: string,
  options: JsonQueueOptions<Written, Read>,
): Queue<Written, Read>;
export function queue(etcd: Namespace, name: string, options?: QueueOptions): Queue;
export function queue(
  etcd: Namespace,
  name: string,
  options: QueueOptions & { readonly schema?: StandardSchema; readonly json?: boolean } = {},
): Queue<never, unknown> {
  checkQueueOptions(options);
  const { schema, json } = options;
  if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
    throw new TypeError('schema must be a Standard Schema, such as a Zod, Valibot or ArkType schema');
  const codec: Codec<never, unknown> = json || schema !== undefined ? jsonCodec(schema) : bytesCodec;
  return new Queue(etcd, checkedName(name, 'the name of a queue'), codec, options);
}
