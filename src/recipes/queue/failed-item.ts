/** Items that have used their attempts. They stay until somebody retries or removes them. */
import { type Bytes, text } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { type CallOptions, type Operation, type Pair, signalOf } from '../../client/index.js';
import { numericRange } from '../names.js';
import { decodeRecord } from './attempt-record.js';
import { idOf } from './item-id.js';
import { checkRetryOptions } from './options.js';
import type { WorkerContext } from './worker.js';

const pageSize = 128;

/** An item that has used its attempts, as listed by `Queue.failed`. */
export class FailedItem<Value = Uint8Array> {
  /** The ID that the item was added with. It stays in use until the item is done or removed. */
  readonly id: string | undefined;
  /** The raw value. */
  readonly valueBytes: Uint8Array;
  /** The message of the last error and those of its causes, truncated to about 1,000 bytes. */
  readonly error: string;
  /** How many attempts the item has had. */
  readonly attempts: number;
  /** When the item failed, by its worker's clock. Undefined if the item is too large for the cluster to store that. */
  readonly failedAt: Date | undefined;
  readonly #context: WorkerContext<Value>;
  readonly #pair: Pair;

  /** @internal */
  constructor(context: WorkerContext<Value>, pair: Pair, attempts: Pair | undefined) {
    const failure = decodeRecord(attempts);
    this.#context = context;
    this.#pair = pair;
    this.id = idOf(pair.key);
    this.valueBytes = pair.valueBytes;
    this.error = failure.error ?? "the item is too close to the cluster's request limit";
    this.attempts = failure.attempts;
    this.failedAt = failure.failedMs === undefined ? undefined : new Date(failure.failedMs);
  }

  /** The value, as in `Item.value`. In a JSON queue, reading this property throws if the value is invalid. */
  get value(): Value {
    return this.#context.codec.decode(this.valueBytes as Bytes);
  }

  /** Returns the value as a string. */
  text(): string {
    return text(this.valueBytes as Bytes);
  }

  /**
   * Returns the item to its position in the queue, with all its attempts. Resolves to false, and changes nothing, if it
   * has been retried or removed since it was listed.
   */
  async retry(options: CallOptions = {}): Promise<boolean> {
    checkRetryOptions(options);
    const { keys, layout } = this.#context;
    const item = layout.itemNameOf(this.#pair.key);
    return this.#leave([layout.attempts(item).delete(), keys.at(layout.ready(item)).put(this.valueBytes)], options);
  }

  /** Deletes the item, and frees its ID. Resolves to false if it has been retried or removed since it was listed. */
  remove(options?: CallOptions): Promise<boolean> {
    const { layout } = this.#context;
    return this.#leave(layout.deleteRecords(layout.itemNameOf(this.#pair.key)), options);
  }

  async #leave(operations: readonly Operation<unknown>[], options: CallOptions | undefined): Promise<boolean> {
    const { keys } = this.#context;
    const ref = keys.at(this.#pair.key);
    const txn = keys
      .txn()
      .if(ref.modRevision.equals(this.#pair.modRevision))
      .then(ref.delete(), ...operations);
    return (await txn.commit(options)).succeeded;
  }
}

/** Lists the failed items by key. It pins no revision, so a slow caller is not interrupted by a compaction. */
export async function* failedItems<Value>(
  context: WorkerContext<Value>,
  given: CallOptions,
): AsyncGenerator<FailedItem<Value>, void, undefined> {
  const { keys, layout } = context;
  const options = { ...given, signal: signalOf(given) };
  const { from: first, to } = numericRange(layout.failed());
  for (let from: string | Uint8Array = first; ;) {
    const page = await keys.list({ from, to }, { ...options, limit: pageSize, keysOnly: true });
    for (const { key } of page.pairs.filter((pair) => layout.isOwn(pair.key))) {
      const done = await keys
        .txn()
        .then(keys.at(key).get(), layout.attempts(layout.itemNameOf(key)).get())
        .commit(options);
      check(done.succeeded, 'a transaction without conditions succeeds');
      const [pair, attempts] = done.results;
      if (pair !== undefined) yield new FailedItem(context, pair, attempts);
    }
    const last: Pair | undefined = page.pairs.at(-1);
    if (!page.more || last === undefined) return;
    from = Buffer.concat([last.keyBytes, new Uint8Array(1)]);
  }
}
