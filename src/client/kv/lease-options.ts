/** The lease of a key that is rewritten. */
import type { PutOptions, TtlOptions } from './requests.js';

/** The options that choose the lease of a key that is rewritten. */
export type LeaseOptions = Pick<PutOptions, 'lease' | 'ignoreLease'> & TtlOptions;

export function checkLeaseOptions({ ttlSeconds, lease, ignoreLease }: LeaseOptions): void {
  if (ttlSeconds !== undefined && !(Number.isFinite(ttlSeconds) && ttlSeconds > 0))
    throw new TypeError(`ttlSeconds must be a positive number, not ${ttlSeconds}`);
  if (Number(ttlSeconds !== undefined) + Number(lease !== undefined) + Number(ignoreLease === true) > 1)
    throw new TypeError('only one of ttlSeconds, lease and ignoreLease can be set');
}

/** Whether a rewrite keeps the key's lease. It does unless the options say otherwise. */
export const keepsLease = (exists: boolean, options: LeaseOptions): boolean =>
  exists && (options.ignoreLease ?? (options.lease === undefined && options.ttlSeconds === undefined));
