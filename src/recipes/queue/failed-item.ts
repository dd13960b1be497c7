/** Items that have failed for good. They stay until somebody retries or removes them. */
import type { CallOptions, Operation } from '../../client/index.js';
import { checkRetryOptions } from './options.js';
import { type ItemKeys, StoredItem } from './stored-item.js';
import type { WorkerContext } from './worker.js';

/** An item that has failed for good, as listed by `Queue.failed`. */
export class FailedItem<Value = Uint8Array> extends StoredItem<Value, 'failed'> {
  /** The message of the last error and those of its causes, truncated to about 1,000 bytes. */
  readonly error: string;
  /** When the item failed, by its worker's clock. Undefined if the item is too large for the cluster to store that. */
  readonly failedAt: Date | undefined;
  readonly #context: WorkerContext<Value>;

  /** @internal */
  constructor(context: WorkerContext<Value>, found: ItemKeys) {
    super(context.codec, 'failed', found);
    const { error, failedMs } = found.record;
    this.#context = context;
    this.error = error ?? "the item is too close to the cluster's request limit";
    this.failedAt = failedMs === undefined ? undefined : new Date(failedMs);
  }

  /**
   * Returns the item to its position in the queue, with all its attempts. Resolves to false, and changes nothing, if it
   * has been retried or removed since it was listed.
   */
  async retry(options: CallOptions = {}): Promise<boolean> {
    checkRetryOptions(options);
    const { keys, layout } = this.#context;
    const item = layout.itemNameOf(this.pair.key);
    return this.#leave([layout.attempts(item).delete(), keys.at(layout.ready(item)).put(this.valueBytes)], options);
  }

  /** Deletes the item, and frees its ID. Resolves to false if it has been retried or removed since it was listed. */
  remove(options?: CallOptions): Promise<boolean> {
    const { layout } = this.#context;
    return this.#leave(layout.deleteRecords(layout.itemNameOf(this.pair.key)), options);
  }

  async #leave(operations: readonly Operation<unknown>[], options: CallOptions | undefined): Promise<boolean> {
    const { keys } = this.#context;
    const ref = keys.at(this.pair.key);
    const txn = keys
      .txn()
      .if(ref.modRevision.equals(this.pair.modRevision))
      .then(ref.delete(), ...operations);
    return (await txn.commit(options)).succeeded;
  }
}
