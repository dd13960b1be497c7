/** Writes keys in as few transactions as the server allows. A key that has changed since it was read is left alone. */
import type { Bytes } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import { visibleText } from '../../../base/visible-text.js';
import { EtcdError } from '../../../client/errors.js';
import { CompareCompareTarget, kvService, type TxnRequest } from '../../../gen/api.js';
import { grpcCode } from '../../../wire/grpc/service.js';
import { errorText, exitCode, Failure } from '../failure.js';
import type { Session } from '../session.js';

export interface GuardedWrite {
  readonly key: Bytes;
  /** When it was read; 0 if it did not exist. */
  readonly modRevision: number;
  /** Undefined to delete the key. */
  readonly put: { readonly value: Bytes; readonly lease: bigint } | undefined;
}

export type WriteOutcome = 'written' | 'changedMeanwhile' | 'leaseEnded';

export class GuardedWrites {
  readonly #session: Session;
  readonly #done: (write: GuardedWrite, outcome: WriteOutcome) => void;
  #batch: GuardedWrite[] = [];
  #bytes = 0;
  /** These fit etcd's defaults, and shrink if the server has lower limits. One operation is left for the nesting. */
  #writesMax = 127;
  #bytesMax = 1 << 20;

  constructor(session: Session, done: (write: GuardedWrite, outcome: WriteOutcome) => void) {
    this.#session = session;
    this.#done = done;
  }

  async add(write: GuardedWrite): Promise<void> {
    if (this.#batch.length >= this.#writesMax || this.#bytes + bytesOf(write) > this.#bytesMax) await this.flush();
    this.#batch.push(write);
    this.#bytes += bytesOf(write);
  }

  async flush(): Promise<void> {
    const batch = this.#batch;
    this.#batch = [];
    this.#bytes = 0;
    await this.#send(batch);
  }

  async #send(batch: readonly GuardedWrite[]): Promise<void> {
    const [first] = batch;
    if (first === undefined) return;
    if (batch.length === 1) return this.#sendAlone(first);
    try {
      const success = batch.map((write) => ({ requestTxn: txnOf(write) }));
      const { responses } = await this.#session.call(kvService.txn, { success });
      for (const [i, write] of batch.entries())
        this.#done(write, responses[i]?.responseTxn?.succeeded === true ? 'written' : 'changedMeanwhile');
    } catch (cause) {
      if (!(cause instanceof EtcdError)) throw cause;
      const half = Math.ceil(batch.length / 2);
      if (cause.is('tooManyOps')) this.#writesMax = Math.min(this.#writesMax, half);
      else if (isTooLarge(cause)) this.#bytesMax = batch.reduce((bytes, write) => bytes + bytesOf(write), 0) / 2;
      else if (!cause.is('leaseNotFound')) throw cause;
      // After each of these refusals, nothing was written.
      await this.#send(batch.slice(0, half));
      await this.#send(batch.slice(half));
    }
  }

  async #sendAlone(write: GuardedWrite): Promise<void> {
    try {
      const { succeeded } = await this.#session.call(kvService.txn, txnOf(write));
      this.#done(write, succeeded ? 'written' : 'changedMeanwhile');
    } catch (cause) {
      if (!(cause instanceof EtcdError)) throw cause;
      if (cause.is('leaseNotFound')) return this.#done(write, 'leaseEnded');
      throw isTooLarge(cause) ? new Failure(`${visibleText(write.key)}: ${errorText(cause)}`, exitCode.error) : cause;
    }
  }
}

const bytesOf = ({ key, put }: GuardedWrite): number => 32 + 2 * key.length + (put?.value.length ?? 0);

/** gRPC refuses a large message before the server sees it. */
const isTooLarge = (error: EtcdError): boolean =>
  error.is('requestTooLarge') || (error.code === grpcCode.resourceExhausted && error.text.includes('larger than max'));

function txnOf({ key, modRevision, put }: GuardedWrite): Init<TxnRequest> {
  return {
    compare: [{ key, target: CompareCompareTarget.MOD, modRevision }],
    success: [put === undefined ? { requestDeleteRange: { key } } : { requestPut: { key, ...put } }],
  };
}
