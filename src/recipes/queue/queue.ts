/** Work queues that redeliver an item if its worker dies. */

import { plainBytes, utf8 } from '../../base/bytes.js';
import { anySignal } from '../../base/timers/any-signal.js';
import {
  AbortableIterator,
  type CallOptions,
  type Codec,
  jsonCodec,
  type Limits,
  type LockOptions,
  type Namespace,
  retry,
  type StandardSchema,
  signalOf,
} from '../../client/index.js';
import { awaitCleanup } from '../cleanup.js';
import { markTimeoutAmbiguous, withErrorContext } from '../error-context.js';
import { checkAddOptions } from '../mistyped-options.js';
import { checkedName } from '../names.js';
import { dueAfter, redeliveryDelayMs } from './delay.js';
import type { Item } from './item.js';
import { batchSizeOf, priorityMax, priorityMin, QueueLayout } from './layout.js';
import { QueueMonitor } from './monitor.js';
import { type StartCondition, StartGate } from './start-gate.js';
import { Worker, type WorkerContext } from './worker.js';

/** Options for adding items to a `Queue`. */
export interface AddOptions extends Limits {
  /** How long to try before rejecting. 0 means no timeout. Default: the client's `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /**
   * Items with a lower priority number come first. Items with equal priority keep their insertion order. Default: 0.
   */
  readonly priority?: number;
  /**
   * Delays delivery of the item. The producer computes the due time from its own clock, and each worker compares that
   * time with its own clock, so clock skew changes the delay.
   */
  readonly delayMs?: number;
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

  constructor(keys: Namespace, name: string, codec: Codec<Written, Read>, { startsWhen }: QueueOptions) {
    const layout = new QueueLayout(keys, name);
    const monitor = new QueueMonitor(keys, layout);
    this.#context = { keys, name, codec, layout, monitor, start: new StartGate(keys, name, layout, startsWhen) };
    this.#codec = codec;
  }

  /**
   * Adds an item. If the connection fails during the call, the call tries again, which may add the item twice. Once the
   * call has resolved, the item has been added at least once.
   */
  add(value: Written, options: AddOptions = {}): Promise<void> {
    return this.addAll([value], options);
  }

  /**
   * Adds several items in order. A long list is split over several transactions, so if the call fails or is aborted,
   * the items at the start of the list may already be in the queue. If the failure is an `EtcdError`, its message says
   * how many items had been added, if any.
   */
  async addAll(values: Iterable<Written>, options: AddOptions = {}): Promise<void> {
    checkAddOptions(options);
    if (typeof values === 'string')
      throw new TypeError('addAll takes a list of items, not a string: use add for a single item');
    const { priority = 0, delayMs } = options;
    const limit = signalOf(options);
    const { keys, name, layout } = this.#context;
    if (!Number.isInteger(priority) || priority < priorityMin || priority > priorityMax)
      throw new RangeError(
        `queue '${name}': the priority must be a whole number from ${priorityMin} to ${priorityMax}, not ${priority}`,
      );
    const dueMs = delayMs === undefined ? undefined : dueAfter(delayMs);
    // Encode all values first, so that nothing is added if one is invalid.
    const all = Array.from(values, (value) => this.#codec.encode(value));
    const addBatch = async (rest: typeof all) => {
      // The default timeout applies to each batch, so that it does not limit the length of the list.
      const timeoutMs = options.timeoutMs === undefined ? keys.requestTimeoutMs : 0;
      const signal = signalOf({ signal: limit, timeoutMs });
      // Order items by the current revision, which every earlier addition has raised. This needs no clock or counter.
      const { revision } = await retry(() => keys.list(`${name}/`, { keysOnly: true, signal }), signal);
      const count = batchSizeOf(rest);
      const items = rest.slice(0, count).map((value, i) => [layout.newItemName(priority, revision, i), value] as const);
      await layout.add(new Map(items), dueMs, signal);
      return count;
    };
    for (let added = 0; added < all.length; ) {
      const progress = added === 0 ? '' : `, after the first ${added} of ${all.length} items were added`;
      added += await withErrorContext(`queue '${name}'${progress}`, addBatch(all.slice(added)));
    }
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
    return this.#withErrorContext(markTimeoutAmbiguous(this.#context.start.open(signalOf(limits))));
  }

  /** Returns the number of waiting items, excluding those that are delayed or in progress. */
  size(options: CallOptions = {}): Promise<number> {
    return this.#withErrorContext(this.#context.monitor.size(options));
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
  const { schema, json } = options;
  if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function')
    throw new TypeError('schema must be a Standard Schema, such as a Zod, Valibot or ArkType schema');
  const codec: Codec<never, unknown> = json || schema !== undefined ? jsonCodec(schema) : bytesCodec;
  return new Queue(etcd, checkedName(name, 'the name of a queue'), codec, options);
}
