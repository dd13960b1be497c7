/** Queues of work that is not lost when a worker dies. */
import { anyOf } from '../../base/any-of.js';
import { plainBytes, utf8 } from '../../base/bytes.js';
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
import { withErrorContext } from '../error-context.js';
import { checkAddOptions } from '../mistyped-options.js';
import { checkedName } from '../names.js';
import { dueAfter, restMs } from './delay.js';
import type { Item } from './item.js';
import { fitting, priorityMax, priorityMin, QueueLayout } from './layout.js';
import { QueueMonitor } from './monitor.js';
import { type StartCondition, StartGate } from './start-gate.js';
import { Worker, type WorkerContext } from './worker.js';

export interface AddOptions extends Limits {
  /** Items with a smaller number come first, those with the same in the order in which they were added. Default: 0. */
  readonly priority?: number;
  /** Nobody gets the item before this time has passed. The clocks of this machine and of the workers judge. */
  readonly delayMs?: number;
}

export interface QueueOptions {
  /** Workers wait until this holds. Then the queue has started for good. Default: it has. */
  readonly startsWhen?: StartCondition | undefined;
}

/** For a queue of JSON values. */
export type JsonQueueOptions<Written, Read = Written> = QueueOptions &
  ({ readonly schema: StandardSchema<Written, Read> } | { readonly json: true });

/** `Written` is what `add` takes, and `Read` is the `value` of an item. */
export class Queue<Written = string | Uint8Array, Read = Uint8Array> {
  readonly #place: WorkerContext<Read>;
  readonly #codec: Codec<Written, Read>;

  constructor(keys: Namespace, name: string, codec: Codec<Written, Read>, { startsWhen }: QueueOptions) {
    const layout = new QueueLayout(keys, name);
    const monitor = new QueueMonitor(keys, layout);
    this.#place = { keys, name, codec, layout, monitor, start: new StartGate(keys, name, layout, startsWhen) };
    this.#codec = codec;
  }

  /** Adds an item. If the connection breaks meanwhile, it may be added twice, but it is not lost. */
  add(value: Written, options: AddOptions = {}): Promise<void> {
    return this.addAll([value], options);
  }

  /**
   * Adds many items, in the order in which they are given. They do not all fit into one transaction, so if this fails or is
   * aborted, the first of them may be in the queue. Errors of the cluster say how many.
   */
  async addAll(values: Iterable<Written>, options: AddOptions = {}): Promise<void> {
    checkAddOptions(options);
    if (typeof values === 'string') throw new TypeError('addAll takes a list of items, not a string: use add for one');
    const { priority = 0, delayMs } = options;
    const signal = signalOf(options);
    const { keys, name, layout } = this.#place;
    if (!Number.isInteger(priority) || priority < priorityMin || priority > priorityMax)
      throw new RangeError(
        `queue '${name}': the priority must be a whole number from ${priorityMin} to ${priorityMax}, not ${priority}`,
      );
    const dueMs = delayMs === undefined ? undefined : dueAfter(delayMs);
    // One invalid value keeps all of them out.
    const all = Array.from(values, (value) => this.#codec.encode(value));
    const addSome = async (rest: typeof all) => {
      // Whatever was added before has made an earlier revision, so the order needs no clock and no counter.
      const { revision } = await retry(() => keys.list(`${name}/`, { keysOnly: true, signal }), signal);
      const count = fitting(rest);
      const items = rest.slice(0, count).map((value, i) => [layout.itemAt(priority, revision, i), value] as const);
      await layout.add(new Map(items), dueMs, signal);
      return count;
    };
    for (let added = 0; added < all.length; ) {
      const progress = added === 0 ? '' : `, after the first ${added} of ${all.length} items were added`;
      added += await withErrorContext(`queue '${name}'${progress}`, addSome(all.slice(added)));
    }
  }

  /**
   * Takes the first item, and waits if there is none. Nobody else gets it while this process lives:
   *
   *     await using item = await jobs.take();
   *     await work(item.text(), { signal: item.signal });
   *     await item.done();
   *
   * Unless `done` was called, it goes back to its place when it is disposed or released, or when this process dies. So
   * each item is worked on at least once. If it must not be twice at the same time, use `item.signal`, `item.held` and
   * `item.fencingToken`.
   */
  async take(options: LockOptions = {}): Promise<Item<Read>> {
    const signal = signalOf(options);
    for (;;) {
      const worker = await this.#explained(Worker.begin(this.#place, { ...options, signal }));
      try {
        return await this.#explained(worker.take());
      } catch (cause) {
        if (options.lease !== undefined || !worker.hasLostLease(cause)) throw cause;
      } finally {
        await awaitCleanup(worker.leave(), signal);
      }
    }
  }

  /**
   * Takes one item after the other, for as long as you read. This needs fewer calls than `take`, because all items share a
   * lease.
   *
   *     for await (const item of jobs.items({ signal })) {
   *       await work(item.text());
   *       await item.done();
   *     }
   *
   * An item that is not done when you leave the loop, also because of an error, goes back to its place at once. If you ask
   * for the next one instead, nobody gets the item for a second, and longer after each further attempt, up to a minute. Call
   * `release` to choose another time. After `timeoutMs`, the loop ends with an error, like one whose `signal` is aborted.
   */
  items(options: LockOptions = {}): AsyncGenerator<Item<Read>, void, undefined> {
    const left = new AbortController();
    return new AbortableIterator(left, this.#items({ ...options, signal: anyOf(left.signal, signalOf(options)) }));
  }

  async *#items(options: LockOptions): AsyncGenerator<Item<Read>, void, undefined> {
    const { signal } = options;
    for (;;) {
      const worker = await this.#explained(Worker.begin(this.#place, options));
      try {
        yield* this.#itemsOf(worker, signal);
      } catch (cause) {
        // A worker that was cut off for long can go on with another lease.
        if (options.lease !== undefined || !worker.hasLostLease(cause)) throw cause;
      } finally {
        await awaitCleanup(worker.leave(), signal);
      }
    }
  }

  async *#itemsOf(worker: Worker<Read>, signal: AbortSignal | undefined): AsyncGenerator<Item<Read>, void, undefined> {
    for (;;) {
      const item = await this.#explained(worker.take());
      let delayMs: number | undefined;
      try {
        yield item;
        delayMs = restMs(item.attempt);
      } finally {
        // Whoever has called `done` or `release` was told if it has failed.
        await awaitCleanup(item.release({ delayMs }), signal);
      }
    }
  }

  /** Lets the workers begin that wait for `startsWhen`. */
  start(limits: Limits = {}): Promise<void> {
    return this.#explained(this.#place.start.open(signalOf(limits)));
  }

  /** Returns the number of items that nobody works on, without those that are delayed. */
  size(options: CallOptions = {}): Promise<number> {
    return this.#explained(this.#place.monitor.size(options));
  }

  #explained<Result>(call: Promise<Result>): Promise<Result> {
    return withErrorContext(`queue '${this.#place.name}'`, call);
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
 * Names a queue. It hands out the items in the order in which they were added, or by their priority.
 *
 *     await queue(etcd, 'thumbnails').add('42.png');
 *
 * With `schema` (Zod, Valibot, ArkType or any other Standard Schema), items are JSON values, which are checked when they
 * are added and when they are read. With `json: true`, they are JSON values that nobody checks.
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
    throw new TypeError('schema must be a Standard Schema, such as one of Zod, Valibot or ArkType');
  const codec: Codec<never, unknown> = json || schema !== undefined ? jsonCodec(schema) : bytesCodec;
  return new Queue(etcd, checkedName(name, 'the name of a queue'), codec, options);
}
