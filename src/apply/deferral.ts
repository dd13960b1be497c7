/**
 * Defers reading the values that a write returns, because a small request can ask for gigabytes. The values remain in
 * the store, at the revision before or after the write, so they can be read while the response is sent. That is
 * impossible only for keys that a transaction changes both before and after it reads them.
 */
import { type Bytes, compareBytes, concatBytes, noBytes } from '../base/bytes.js';
import { endOfKey } from '../base/keys/range-ends.js';
import { type DeleteRangeRequest, type PutRequest, RangeRequest } from '../wire/messages/kv-requests.js';
import type { RequestOp } from '../wire/messages/txn-request.js';
import { toIndexEnd } from './compare.js';
import type { DeferredRange } from './response-body.js';

export interface ResponseLimits {
  /** Values beyond this size are read while the response is sent, instead of being buffered. */
  readonly bufferedBytesMax: number;
  /** A response is dropped if the part that cannot be deferred exceeds this. */
  readonly responseBytes: number;
}

export const noResponseLimits: ResponseLimits = {
  bufferedBytesMax: Number.POSITIVE_INFINITY,
  responseBytes: Number.POSITIVE_INFINITY,
};

type Write = PutRequest | DeleteRangeRequest;
export type KeyedOp = Write | RangeRequest;

const prevKvTags = { put: 0x12, deleteRange: 0x1a } as const;
const rangeEndOf = (op: KeyedOp): Bytes => (op.kind === 'put' ? noBytes : op.rangeEnd);

/** Builds a deferred read of the values that `op` returns at `revision`. Copies the keys out of the request. */
export function deferOp(op: KeyedOp, revision: number, length: number): DeferredRange {
  const request = Object.assign(new RangeRequest(), op.kind === 'range' ? op : {});
  request.bytes = concatBytes([op.key, rangeEndOf(op)]);
  request.keyStart = 0;
  request.keyEnd = request.rangeEndStart = op.key.length;
  request.rangeEndEnd = request.bytes.length;
  return { request, revision, length, ...(op.kind !== 'range' && { prevKvTag: prevKvTags[op.kind] }) };
}

/** Whether any of `ops` may change a key of `op`. */
export function changesKeysOf(op: KeyedOp, ops: readonly (RequestOp | 'end')[]): boolean {
  return ops.some((other) => isWrite(other) && endsAfter(other, op.key) && endsAfter(op, other.key));
}

const isWrite = (op: RequestOp | 'end'): op is Write =>
  op !== 'end' && (op.kind === 'put' || op.kind === 'deleteRange');

function endsAfter(op: KeyedOp, key: Bytes): boolean {
  const rangeEnd = rangeEndOf(op);
  const end = rangeEnd.length === 0 ? endOfKey(op.key) : toIndexEnd(rangeEnd);
  return end === undefined || compareBytes(end, key) > 0;
}
