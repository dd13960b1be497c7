/** What a worker has taken from a queue, as long as nobody else may have it. */
import { type Bytes, text } from '../../base/bytes.js';
import {
  abortable,
  type CallOptions,
  type Codec,
  type Limits,
  LockEndedError,
  LockHandle,
  type Namespace,
  type Operation,
  type Pair,
  type WaitQueueEntry,
} from '../../client/index.js';
import { checkReleaseOptions } from '../mistyped-options.js';
import { limitOf } from '../time-limit.js';
import { dueAfter } from './delay.js';

/** An item that was taken. */
export interface Taken {
  readonly entry: WaitQueueEntry;
  readonly pair: Pair;
  readonly attempt: number;
}

/** With `also`, the item is finished. Without, it goes back to its place in the queue, at once or when it is due. */
export type ItemOutcome = { readonly also: readonly Operation<unknown>[] } | { readonly dueMs?: number | undefined };

export interface ReleaseOptions extends CallOptions {
  /** Nobody gets the item again before this time has passed. Default: somebody may get it at once. */
  readonly delayMs?: number | undefined;
}

/** Carries out the end of an item. That goes on when a caller stops waiting, and the next caller waits for the same. */
class Settlement {
  ending: ItemOutcome = {};
  readonly #keys: Namespace;
  readonly #entry: WaitQueueEntry;
  readonly #settle: (ending: ItemOutcome) => Promise<void>;
  #settled: Promise<void> | undefined;

  constructor(keys: Namespace, entry: WaitQueueEntry, settle: (ending: ItemOutcome) => Promise<void>) {
    this.#keys = keys;
    this.#entry = entry;
    this.#settle = settle;
  }

  wait(limits: Limits = {}): Promise<void> {
    this.#settled ??= this.#settle(this.ending).catch((cause: unknown) => {
      // A release that the cluster has refused can be repeated.
      if (!('also' in this.ending) && this.#entry.lease.isAlive) this.#settled = undefined;
      throw cause;
    });
    return abortable(this.#settled, limitOf(this.#keys, limits));
  }
}

export class Item<Value = Uint8Array> extends LockHandle {
  /** The value as it is stored. */
  readonly valueBytes: Uint8Array;
  /** 1, unless somebody has had the item before and did not finish it. */
  readonly attempt: number;
  readonly #codec: Codec<never, Value>;
  readonly #settlement: Settlement;
  #value: { readonly decoded: Value } | undefined;
  #isDoneUnconfirmed = false;

  constructor(
    { entry, pair, attempt }: Taken,
    { keys, codec }: { readonly keys: Namespace; readonly codec: Codec<never, Value> },
    settle: (ending: ItemOutcome) => Promise<void>,
  ) {
    const settlement = new Settlement(keys, entry, settle);
    super({ entry, leave: (limits) => settlement.wait(limits) });
    this.valueBytes = pair.valueBytes;
    this.attempt = attempt;
    this.#codec = codec;
    this.#settlement = settlement;
  }

  /**
   * The value: its bytes, or in a queue of JSON values what they stand for. It is decoded when it is first used, so that
   * one bad item does not end a loop. Throws if it is not JSON, or `InvalidValueError` if the schema refuses it.
   */
  get value(): Value {
    this.#value ??= { decoded: this.#codec.decode(this.valueBytes as Bytes) };
    return this.#value.decoded;
  }

  /** The value as text. */
  text(): string {
    return text(this.valueBytes as Bytes);
  }

  /** The value as JSON. */
  json<T = unknown>(): T {
    return JSON.parse(this.text()) as T;
  }

  /**
   * Removes the item for good, because its work is done. Rejects with `LockEndedError` if it was lost before: then somebody
   * else does the work again.
   *
   * Operations that are given happen in the same moment, and only if the item was not lost. So what they write to etcd is
   * written exactly once:
   *
   *     await item.done(etcd.at('thumbnails/42').put(result));
   *
   * The last argument may be `{ signal, timeoutMs }`. It limits only the wait: call `done` again to learn the outcome.
   */
  async done(...also: Operation<unknown>[] | [...Operation<unknown>[], Limits]): Promise<void> {
    const last = also.at(-1);
    const limits = last !== undefined && isLimits(last) ? last : undefined;
    if (this.#isDoneUnconfirmed) await this.#settlement.wait(limits);
    else {
      if (this.signal.aborted) throw this.signal.reason;
      const operations = limits === undefined ? also : also.slice(0, -1);
      if (!operations.every(isOperation)) throw new TypeError('done takes operations, such as etcd.at(key).put(value)');
      this.#settlement.ending = { also: operations };
      this.#isDoneUnconfirmed = true;
      await super.release(limits);
    }
    this.#isDoneUnconfirmed = false;
  }

  /**
   * Gives the item back to its place in the queue. If its work has failed, let it rest, so that others have their turn:
   *
   *     await item.release({ delayMs: 60_000 });
   */
  override async release({ delayMs, ...options }: ReleaseOptions = {}): Promise<void> {
    checkReleaseOptions(options);
    const dueMs = delayMs === undefined ? undefined : dueAfter(delayMs);
    if (!this.signal.aborted) this.#settlement.ending = { dueMs };
    await super.release(options);
  }
}

const isOperation = (argument: Operation<unknown> | Limits): argument is Operation<unknown> =>
  typeof argument === 'object' && argument !== null && 'request' in argument;

/** A promise or an array is not taken for limits, because then the item would be done without its result. */
const isLimits = (argument: Operation<unknown> | Limits): argument is Limits =>
  argument?.constructor?.name === 'Object' && !isOperation(argument);

export const itemLost = (key: string): LockEndedError =>
  new LockEndedError('lost', `'${key}' was lost, so somebody else does the work`);
