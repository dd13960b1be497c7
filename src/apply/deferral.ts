/**
 * Defers reading the values that a write returns, because a small request can ask for gigabytes. The values remain in
 * the store, at the revision before or after the write, so they can be read while the response is sent. That is
 * impossible only for keys that a transaction changes both before and after it reads them.
 */
import { type Bytes, concatBytes, noBytes } from '../base/bytes.js';
import { endOfKey } from '../base/keys/range-ends.js';
import { type KeyInterval, RangeSet } from '../base/keys/range-set.js';
import { type Budget, cost, type Work } from '../base/tasks/work.js';
import { type DeleteRangeRequest, type PutRequest, RangeRequest } from '../wire/messages/kv-requests.js';
import type { RequestOp } from '../wire/messages/txn-request.js';
import { toIndexEnd } from './compare.js';
import type { DeferredRange } from './response-body.js';

export interface ResponseLimits {
  /** Values beyond this size are read while the response is sent, instead of being buffered. */
  readonly bufferedBytesMax: number;
  /** A response is dropped if the part that cannot be deferred exceeds this. */
  readonly responseBytes: number;
  /** The member's budget for bytes in transit. */
  transit?: { readonly isTight: boolean };
}

/** One turn may apply thousands of writes before any response leaves. In a tight budget, their values stay in the store. */
export const bufferedBytesOf = ({ bufferedBytesMax, transit }: ResponseLimits): number =>
  transit?.isTight === true ? Math.min(bufferedBytesMax, 512) : bufferedBytesMax;

export const noResponseLimits: ResponseLimits = {
  bufferedBytesMax: Number.POSITIVE_INFINITY,
  responseBytes: Number.POSITIVE_INFINITY,
};

export type KeyedOp = PutRequest | DeleteRangeRequest | RangeRequest;

const prevKvTags = { put: 0x12, deleteRange: 0x1a } as const;
const rangeEndOf = (op: KeyedOp): Bytes => (op.kind === 'put' ? noBytes : op.rangeEnd);

/**
 * A deferred read takes about 512 bytes itself. Under a small memory limit, smaller results are deferred too, so that
 * those of the widest transaction still fit into `responseBytes`.
 */
export const isWorthDeferring = (bytes: number, { bufferedBytesMax }: ResponseLimits): boolean =>
  bytes >= Math.min(512, bufferedBytesMax / 256);

/** Builds a deferred read of the values that `op` returns at `revision`. Copies the keys out of the request. */
export function deferOp(op: KeyedOp, revision: number, length: number): DeferredRange {
  const request = Object.assign(new RangeRequest(), op.kind === 'range' ? op : {});
  request.bytes = concatBytes([op.key, rangeEndOf(op)]);
  request.keyStart = 0;
  request.keyEnd = request.rangeEndStart = op.key.length;
  request.rangeEndEnd = request.bytes.length;
  return { request, revision, length, ...(op.kind !== 'range' && { prevKvTag: prevKvTags[op.kind] }) };
}

/** For each operation of a transaction, 1 if its keys may be changed before it, and 1 if by itself or after it. */
export interface Overlaps {
  readonly before: Uint8Array;
  readonly after: Uint8Array;
}

/** What looking up or adding one range costs in a large set. */
const rangeSetCost = 32 * cost.comparison;

export function* findOverlaps(ops: readonly (RequestOp | 'end')[], budget: Budget): Work<Overlaps> {
  const [before, after] = [new Uint8Array(ops.length), new Uint8Array(ops.length)];
  for (const isForward of [true, false]) {
    const written = new RangeSet();
    for (let step = 0; step < ops.length; step++) {
      const at = isForward ? step : ops.length - 1 - step;
      const op = ops[at] as RequestOp | 'end';
      if (op === 'end' || op.kind === 'txn' || op.kind === 'empty') continue;
      const interval = intervalOf(op);
      const isWrite = op.kind !== 'range';
      if (isForward) before[at] = Number(written.overlaps(interval));
      else after[at] = Number(isWrite || written.overlaps(interval));
      if (isWrite) written.add([interval]);
      budget.left -= rangeSetCost;
      if (budget.left <= 0) yield;
    }
  }
  return { before, after };
}

function intervalOf(op: KeyedOp): KeyInterval {
  const [begin, rangeEnd] = [op.key, rangeEndOf(op)];
  return { begin, end: rangeEnd.length === 0 ? endOfKey(begin) : toIndexEnd(rangeEnd) };
}
