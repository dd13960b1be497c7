/**
 * Optimistic writes: read, write on condition that nothing has changed, and start over after a conflict.
 *
 * `update`, `stm`, counters, and transactions with derived operations all run in this loop. It repeats only an attempt
 * that the cluster has answered with a failed condition, so no write takes effect twice.
 */
import type { Init } from '../../base/message-table.js';
import { type KeyValue, kvService, type TxnRequest, type TxnResponse } from '../../gen/api.js';
import type { CallOptions } from '../caller.js';
import { Deadline } from '../deadline.js';
import type { Comparison } from '../kv/comparison.js';
import { operationsOf, sendTxn } from '../kv/expiring-put.js';
import { idOf } from '../kv/keys.js';
import type { KeyRef } from '../kv/operation.js';
import type { Pair } from '../kv/pair.js';
import type { ClientParts } from '../parts.js';
import { Contender } from './contender.js';

export const conflict = Symbol('conflict');
export type OrConflict<Result> = Result | typeof conflict;

export class Attempt {
  /** The conditions under which what the attempt has read is still true. */
  readonly guards: Comparison[] = [];
  readonly #reads = new Map<string, Promise<KeyValue | undefined>>();

  constructor(
    readonly parts: ClientParts,
    readonly deadline: Deadline,
    readonly contender: Contender,
    readonly isFirst: boolean,
  ) {}

  /** Returns an attempt that has not read anything yet. */
  anew(): Attempt {
    return new Attempt(this.parts, this.deadline, this.contender, this.isFirst);
  }

  /** Runs the caller's function. Its first run is not a retry, so it may take longer than the default timeout. */
  async callBack<Result>(callback: () => Result | Promise<Result>): Promise<Result> {
    return this.isFirst ? this.deadline.excluding(callback) : callback();
  }

  /** Reads a key once, and guards the write against its change. */
  async read<Read>(ref: KeyRef<never, Read>): Promise<Pair<Read> | undefined> {
    const { id } = ref;
    const reading = this.#reads.get(id) ?? this.#read(ref);
    this.#reads.set(id, reading);
    const stored = await reading;
    return stored && ref.pairOf(stored);
  }

  async #read(ref: KeyRef<never, unknown>): Promise<KeyValue | undefined> {
    this.contender.beforeRead(ref.id);
    const { kvs } = await this.parts.caller.call(kvService.range, { key: ref.fullKey }, this.deadline.remaining());
    const modRevision = kvs[0]?.modRevision ?? 0;
    this.guards.push(ref.modRevision.equals(modRevision));
    this.contender.observe(ref.id, modRevision);
    return kvs[0];
  }

  async send(txn: Init<TxnRequest>): Promise<TxnResponse> {
    const written = operationsOf(txn).flatMap(({ requestDeleteRange, requestPut = requestDeleteRange }) =>
      requestPut?.key ? idOf(requestPut.key) : [],
    );
    await this.contender.yieldToClaims(written);
    const response = await sendTxn(this.parts, txn, this.deadline.remaining());
    this.contender.afterWrite(written, response.header?.revision ?? 0);
    return response;
  }
}

/** Repeats `run` until it has no conflict. All attempts share the call's deadline. */
export async function untilCommitted<Result>(
  parts: ClientParts,
  options: CallOptions,
  run: (attempt: Attempt) => Promise<OrConflict<Result>>,
  yieldMsMax?: number,
): Promise<Result> {
  const deadline = new Deadline(options, parts.requestTimeoutMs);
  using contender = new Contender(parts, deadline, yieldMsMax);
  try {
    const first = await run(new Attempt(parts, deadline, contender, true));
    if (first !== conflict) return first;
    await contender.beforeRetries();
    for (;;) {
      const startMs = performance.now();
      const result = await run(new Attempt(parts, deadline, contender, false));
      if (result !== conflict) return result;
      await contender.afterConflict(performance.now() - startMs);
    }
  } catch (cause) {
    contender.afterError(cause);
    throw cause;
  }
}
