/** Checks a member's list of leases. Listing may take several turns, during which leases are granted and revoked. */
import type { LeaseLeasesResponse } from '../../gen/etcdserverpb/rpc_pb.js';
import { markerBits } from '../../v2/marker-leases.js';
import { assert } from './checker.js';
import type { Model } from './model.js';

/** `applied` is the member's applied index when the request was sent. */
export function checkLeaseList(model: Model, applied: number, { leases }: LeaseLeasesResponse): void {
  const listed = new Set(leases.map(({ ID }) => ID));
  assert(listed.size === leases.length, () => 'leases: one is listed twice');
  for (const id of listed) {
    const wasAlive = model.leases.has(id) || (model.leaseChanges.get(id) ?? 0) > applied;
    assert(wasAlive && !isInternalLease(id), () => `leases: ${id} is listed, and did not exist`);
  }
  for (const id of model.leases.keys()) {
    const mustBeListed = (model.leaseChanges.get(id) ?? 0) <= applied && !isInternalLease(id);
    assert(listed.has(id) || !mustBeListed, () => `leases: ${id} existed throughout, and is not listed`);
  }
}

/** Whether members granted the lease for the v2 store. Such leases are hidden from clients. */
export const isInternalLease = (id: bigint): boolean => id >> 48n === BigInt(markerBits);
