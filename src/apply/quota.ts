/**
 * The space quota: the cost of a request, and whether it fits into the store.
 *
 * It is checked twice. When a request arrives, it is rejected if it does not fit. When an entry is applied, it is
 * applied even if it does not fit, because members may differ in size but not in state. Then only the response is an
 * error, and an alarm is raised.
 */
import type { PutRequest } from '../wire/messages/kv-requests.js';
import { type RequestOp, type TxnRequest, txnDepthMax } from '../wire/messages/txn-request.js';

/** What a key costs in addition to its bytes. */
export const keyOverheadBytes = 256;
export const leaseGrantCost = 64;

export const quotaBytesDefault = 2 * 1024 ** 3;

/** The peer endpoint that reports whether the cluster was bootstrapped without a quota. */
export const noQuotaPath = '/members/no-quota';

/** Interprets `--quota-backend-bytes`: 0 is the default of 2 GiB, and a negative number means no quota. */
export function quotaBytesOf(configured: number): number {
  if (configured < 0) return Number.POSITIVE_INFINITY;
  return configured === 0 ? quotaBytesDefault : configured;
}

/** Advice for loading a database of this size into a program with the default quota. Empty if that quota suffices. */
export function quotaAdvice(sizeBytes: number): string {
  const gibibytes = Math.ceil((1.5 * sizeBytes) / 1024 ** 3);
  if (gibibytes * 1024 ** 3 <= quotaBytesDefault) return '';
  return `The default quota of 2 GiB is too small for this database. Start the other program with --quota-backend-bytes=${gibibytes * 1024 ** 3} (${gibibytes} GiB) or more.\n`;
}

/** Whether a request with this cost fits. A request that costs nothing always does. */
export function fitsQuota(cost: number, sizeBytes: number, quotaBytes: number): boolean {
  return cost === 0 || sizeBytes + cost < quotaBytes;
}

export function putCost(request: PutRequest): number {
  return keyOverheadBytes + (request.keyEnd - request.keyStart) + (request.valueEnd - request.valueStart);
}

/**
 * The cost of the more expensive branch, whichever will be chosen. It runs before validation, so it must limit the
 * recursion depth itself.
 */
export function txnCost(request: TxnRequest, depth = 1): number {
  if (depth > txnDepthMax) return 0;
  return Math.max(opsCost(request.success, depth), opsCost(request.failure, depth));
}

function opsCost(ops: readonly RequestOp[], depth: number): number {
  let cost = 0;
  for (const op of ops) {
    if (op.kind === 'put') cost += putCost(op);
    else if (op.kind === 'txn') cost += txnCost(op, depth + 1);
  }
  return cost;
}
