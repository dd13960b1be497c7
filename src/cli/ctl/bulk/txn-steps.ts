/** Runs decisions that are written as generators, which yield transactions and are given their results. */
import type { Bytes } from '../../../base/bytes.js';
import type { Init } from '../../../base/message-table.js';
import {
  type Compare,
  CompareCompareResult,
  CompareCompareTarget,
  type KeyValue,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
  type TxnResponse,
} from '../../../gen/api.js';

/** Rejects with the server's error. */
export type SendTxn = (txn: Init<TxnRequest>) => Promise<TxnResponse>;

/** The errors after which a transaction is known to have changed nothing, and a different one may succeed. */
export type TxnError = 'tooLarge' | 'leaseEnded';
export type Steps<T> = Generator<Init<TxnRequest>, T, TxnResponse | TxnError>;

/** A server accepts 128 operations by default. This leaves room for nesting, and for the index guard's comparisons. */
export const batchKeysMax = 100;

/**
 * A comparison that always holds. etcd's gRPC proxy overlooks nested writes, and would serve their old values from its
 * cache for ever, but it drops the keys that the outer transaction compares.
 */
export const uncaching = (range: Pick<Init<Compare>, 'key' | 'rangeEnd'>): Init<Compare> => ({
  ...range,
  target: CompareCompareTarget.MOD,
  result: CompareCompareResult.GREATER,
  modRevision: -1,
});

export async function runSteps<T>(steps: Steps<T>, send: SendTxn): Promise<T> {
  let step = steps.next();
  while (!step.done) step = steps.next(await send(step.value).catch(txnErrorOf));
  return step.value;
}

/** Goes by the text, because the dashboard's errors have nothing else. */
export const exceedsLimits = (cause: unknown): boolean =>
  cause instanceof Error && /too many operations|request is too large|larger than max/.test(cause.message);

function txnErrorOf(cause: unknown): TxnError {
  if (exceedsLimits(cause)) return 'tooLarge';
  if (cause instanceof Error && cause.message.includes('requested lease not found')) return 'leaseEnded';
  throw cause;
}

export function* lookUp(keys: readonly Bytes[], fields: Init<RangeRequest> = {}): Steps<(KeyValue | undefined)[]> {
  if (keys.length === 0) return [];
  const ranges = keys.map((key) => ({ requestRange: { ...fields, key } }));
  const result = keys.length === 1 ? yield* read(ranges) : yield { success: ranges };
  if (typeof result !== 'string') return result.responses.map(({ responseRange }) => responseRange?.kvs[0]);
  const half = keys.length >> 1;
  return [...(yield* lookUp(keys.slice(0, half), fields)), ...(yield* lookUp(keys.slice(half), fields))];
}

export function* read(success: readonly Init<RequestOp>[]): Steps<TxnResponse> {
  const result = yield { success };
  if (typeof result === 'string')
    throw Object.assign(new Error('a key or value is too large to read'), { code: 'E2BIG' });
  return result;
}
