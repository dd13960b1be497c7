/** A put with a TTL. It takes two calls, because keys in etcd expire only through leases. */
import { inspect } from 'node:util';
import type { Init } from '../../base/message-table.js';
import { kvService, leaseService, type PutRequest, type PutResponse } from '../../gen/api.js';
import type { Caller, CallOptions } from '../caller.js';
import { EtcdError } from '../errors.js';
import { disposalMsMax } from '../lease/lease.js';
import { sharedDeadline } from '../time-limit.js';

export async function expiringPut(
  caller: Caller,
  request: Init<PutRequest>,
  ttlSeconds: number,
  options: CallOptions,
): Promise<PutResponse> {
  if (!(Number.isFinite(ttlSeconds) && ttlSeconds > 0))
    throw new TypeError(`ttlSeconds must be a positive number, not ${inspect(ttlSeconds)}`);
  if (request.lease !== undefined || request.ignoreLease)
    throw new TypeError('ttlSeconds cannot be combined with lease or ignoreLease');
  const nextOptions = sharedDeadline(options);
  const { ID } = await caller.call(leaseService.leaseGrant, { TTL: Math.ceil(ttlSeconds) }, nextOptions());
  try {
    return await caller.call(kvService.put, { ...request, lease: ID }, nextOptions());
  } catch (cause) {
    // Revoke the unused lease, unless the put may have been applied. Revoking would then delete the key.
    if (cause instanceof EtcdError && cause !== options.signal?.reason && !cause.is('outcomeUnknown'))
      caller.call(leaseService.leaseRevoke, { ID }, { ...options, timeoutMs: disposalMsMax }).catch(() => {});
    throw cause;
  }
}
