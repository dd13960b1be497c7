/** What a worker has taken from a queue, as long as nobody else may have it. */
import { type Bytes, text } from '../../base/bytes.js';
import {
  type CallOptions,
  LockEndedError,
  LockHandle,
  type Operation,
  type Pair,
  type WaitQueueEntry,
} from '../../client/index.js';
import { dueAfter } from './delay.js';

/** An item that was taken. */
export interface Taken {
  readonly place: WaitQueueEntry;
  readonly pair: Pair;
  readonly attempt: number;
}

/** With `also`, the item is finished. Without, it goes back to its place in the queue, at once or when it is due. */
export type Ending = { readonly also: readonly Operation<unknown>[] } | { readonly dueMs?: number | undefined };

export interface ReleaseOptions extends CallOptions {
  /** Nobody gets the item again before this time has passed. Default: somebody may get it at once. */
  readonly delayMs?: number | undefined;
}

export class Item extends LockHandle {
  /** The value as it was added. */
  readonly value: Uint8Array;
  /** 1, unless somebody has had the item before and did not finish it. */
  readonly attempt: number;
  readonly #outcome: { ending: Ending };

  constructor({ place, pair, attempt }: Taken, settle: (ending: Ending) => Promise<void>) {
    const outcome: { ending: Ending } = { ending: {} };
    super({ place, leave: () => settle(outcome.ending) });
    this.value = pair.valueBytes;
    this.attempt = attempt;
    this.#outcome = outcome;
  }

  /** The value as text. */
  text(): string {
    return text(this.value as Bytes);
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
   */
  async done(...also: Operation<unknown>[]): Promise<void> {
    if (this.signal.aborted) throw this.signal.reason;
    this.#outcome.ending = { also };
    await super.release();
  }

  /**
   * Gives the item back to its place in the queue. If its work has failed, let it rest, so that others have their turn:
   *
   *     await item.release({ delayMs: 60_000 });
   */
  override async release({ delayMs, ...options }: ReleaseOptions = {}): Promise<void> {
    const dueMs = delayMs === undefined ? undefined : dueAfter(delayMs);
    if (!this.signal.aborted) this.#outcome.ending = { dueMs };
    await super.release(options);
  }
}

export const itemLost = (key: string): LockEndedError =>
  new LockEndedError('lost', `'${key}' was lost, so somebody else does the work`);
