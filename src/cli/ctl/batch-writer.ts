/** Writes many keys, in order, in as few transactions as the server's limits allow. */
import type { Bytes } from '../../base/bytes.js';
import type { Init } from '../../base/message-table.js';
import { visibleText } from '../../base/text/visible-text.js';
import type { Caller } from '../../client/caller.js';
import { EtcdError, isTooLarge } from '../../client/errors.js';
import { CompareCompareTarget, kvService, type RequestOp, type TxnRequest } from '../../gen/api.js';
import { batchKeysMax, uncaching } from './bulk/txn-steps.js';
import { exitCode, Failure, goErrorText } from './failure.js';

export interface Write {
  readonly key: Bytes;
  /** If set, the write is skipped unless the key has this mod revision. 0 means that the key must not exist. */
  readonly modRevision?: number | undefined;
  /** If set, the write is also skipped while this other key exists. It needs `modRevision` and `isStrict`. */
  readonly unless?: Bytes | undefined;
  /** If true, the write is skipped if the key has a lease. A value that fits no transaction is written regardless. */
  readonly sparesLeased?: boolean;
  /** The new value, or undefined to delete the key. */
  readonly put: { readonly value: Bytes; readonly lease?: bigint } | undefined;
  /** If the value fits no transaction, the outcome is `tooLarge`. By default, `modRevision` is then checked by a read. */
  readonly isStrict?: boolean;
}

export type WriteOutcome = 'written' | 'conflict' | 'leaseEnded' | 'tooLarge';

export class BatchWriter {
  readonly #caller: Pick<Caller, 'call'>;
  readonly #onResult: (write: Write, outcome: WriteOutcome) => void;
  #batch: Write[] = [];
  #bytes = 0;
  /** Both batch limits shrink when the server rejects a batch for its size. */
  #writesMax: number;
  #bytesMax: number;

  constructor(
    caller: Pick<Caller, 'call'>,
    onResult: (write: Write, outcome: WriteOutcome) => void,
    writesMax = batchKeysMax,
    bytesMax = 1 << 20,
  ) {
    this.#bytesMax = bytesMax;
    this.#caller = caller;
    this.#onResult = onResult;
    this.#writesMax = writesMax;
  }

  /** Queues a write, after flushing the queue if it is full. Each key may be queued only once. */
  async add(write: Write): Promise<void> {
    if (this.#batch.length >= this.#writesMax || this.#bytes + bytesOf(write) > this.#bytesMax) await this.flush();
    this.#batch.push(write);
    this.#bytes += bytesOf(write);
  }

  async flush(): Promise<void> {
    const batch = this.#batch;
    this.#batch = [];
    this.#bytes = 0;
    await this.send(batch);
  }

  /** Sends a batch as one transaction, bypassing the queue. If it exceeds the server's limits, it is split. */
  async send(batch: readonly Write[]): Promise<void> {
    const [first] = batch;
    if (first === undefined) return;
    if (batch.length === 1) return this.#onResult(first, await this.#sendOne(first));
    try {
      const compare = batch.filter(isConditional).map(({ key }) => uncaching({ key }));
      const success = batch.map((write) => (isConditional(write) ? { requestTxn: txnOf(write) } : opOf(write)));
      const { responses } = await this.#caller.call(kvService.txn, { compare, success });
      for (const [i, write] of batch.entries())
        this.#onResult(write, responses[i]?.responseTxn?.succeeded === false ? 'conflict' : 'written');
    } catch (cause) {
      if (!(cause instanceof EtcdError)) throw cause;
      const half = Math.ceil(batch.length / 2);
      if (cause.is('tooManyOps')) this.#writesMax = Math.min(this.#writesMax, half);
      else if (isTooLarge(cause)) this.#bytesMax = batch.reduce((bytes, write) => bytes + bytesOf(write), 0) / 2;
      else if (!cause.is('leaseNotFound')) throw cause;
      // These errors guarantee that nothing was written, so retrying is safe.
      await this.send(batch.slice(0, half));
      await this.send(batch.slice(half));
    }
  }

  async #sendOne(write: Write): Promise<WriteOutcome> {
    try {
      const isWritten = await this.#caller.call(kvService.txn, txnOf(write)).then(
        ({ succeeded }) => succeeded,
        (cause: unknown) =>
          isTooLarge(cause) && !write.isStrict ? this.#sendWithoutTxn(write) : Promise.reject(cause),
      );
      return isWritten ? 'written' : 'conflict';
    } catch (cause) {
      if (cause instanceof EtcdError && cause.is('leaseNotFound')) return 'leaseEnded';
      if (isTooLarge(cause) && write.isStrict) return 'tooLarge';
      throw isTooLarge(cause) ? new Failure(`${visibleText(write.key)}: ${goErrorText(cause)}`, exitCode.error) : cause;
    }
  }

  /**
   * Writes a value that is so close to the request size limit that it does not fit in a transaction. The mod revision
   * is checked by a separate read, so a concurrent write between the two requests is overwritten.
   */
  async #sendWithoutTxn({ key, modRevision, put }: Write): Promise<boolean> {
    if (modRevision !== undefined) {
      const { kvs } = await this.#caller.call(kvService.range, { key, keysOnly: true });
      if ((kvs[0]?.modRevision ?? 0) !== modRevision) return false;
    }
    if (put === undefined) await this.#caller.call(kvService.deleteRange, { key });
    else await this.#caller.call(kvService.put, { key, ...put });
    return true;
  }
}

const bytesOf = ({ key, put, unless }: Write): number =>
  48 + 3 * key.length + (unless?.length ?? 0) + (put?.value.length ?? 0);

const isConditional = ({ modRevision, sparesLeased = false }: Write): boolean =>
  modRevision !== undefined || sparesLeased;

const opOf = ({ key, put }: Write): Init<RequestOp> =>
  put === undefined ? { requestDeleteRange: { key } } : { requestPut: { key, ...put } };

function txnOf(write: Write): Init<TxnRequest> {
  const { key, modRevision, unless } = write;
  const compare = modRevision === undefined ? [] : [{ key, target: CompareCompareTarget.MOD, modRevision }];
  if (unless !== undefined) compare.push({ key: unless, target: CompareCompareTarget.MOD, modRevision: 0 });
  const unleased = write.sparesLeased ? [{ key, target: CompareCompareTarget.LEASE, lease: 0n }] : [];
  return { compare: [...compare, ...unleased], success: [opOf(write)] };
}
