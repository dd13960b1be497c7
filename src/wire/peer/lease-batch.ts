/**
 * The bodies of `/leases/batch`: signed 64-bit numbers, big-endian, one per lease. The request has the ids. The response
 * has their times to live in seconds, in the same order: 0 if the lease does not exist, or `renewAlone`.
 */
import type { Bytes } from '../../base/bytes.js';

export const leaseBatchPath = '/leases/batch';
export const leaseBatchMax = 4096;
/** Means "renew this lease in a separate request": it must wait for the log, which would delay the whole batch. */
export const renewAlone = -1n;

export function encodeLeaseBatch(numbers: readonly bigint[]): Bytes {
  const view = new DataView(new ArrayBuffer(8 * numbers.length));
  for (const [at, number] of numbers.entries()) view.setBigInt64(8 * at, number);
  return new Uint8Array(view.buffer);
}

export function decodeLeaseBatch(body: Bytes): bigint[] | undefined {
  if (body.length % 8 !== 0) return undefined;
  const view = new DataView(body.buffer, body.byteOffset, body.length);
  return Array.from({ length: body.length / 8 }, (_, at) => view.getBigInt64(8 * at));
}
