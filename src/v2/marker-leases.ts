/**
 * Tracks which members keep the v2 store. A Go etcd member does not, so its snapshots lack the v2 data.
 *
 * Each member that keeps the store holds a marker lease, and one more lease marks that the cluster has a store. Go
 * members replicate leases too. So every member reaches the same decision, from its own state:
 *
 *     a write is applied       only while each member that has a name has its marker
 *     a store without records  is empty if there is no lease for it, and lost if there is
 */
import { idToHex, type LeaseId, type MemberId } from '../base/ids.js';
import type { MembershipStore } from '../cluster/store.js';
import type { LeaseStore } from '../lease/store.js';
import type { V2Store } from './store.js';

/** The ids of these leases begin with the letters "v2", where others have the id of a member. */
export const markerBits = 0x7632;
const markerPrefix = BigInt(markerBits) << 48n;

/** The lease that says that the cluster has a v2 store. */
export const storeLease = markerPrefix as LeaseId;
const memberMarkers = new Map<MemberId, LeaseId>();

/** The lease of a member that keeps the store. */
export function memberMarker(id: MemberId): LeaseId {
  let lease = memberMarkers.get(id);
  if (lease === undefined) {
    lease = (markerPrefix | BigInt.asUintN(48, id)) as LeaseId;
    memberMarkers.set(id, lease);
  }
  return lease;
}

const nobody: readonly MemberId[] = [];

export interface MarkerStores {
  readonly members: Pick<MembershipStore, 'list'>;
  readonly leases: Pick<LeaseStore, 'has'>;
}

/** The members that do not keep the store. Initial members always have names, and others once they publish. */
export function membersWithoutStore({ members, leases }: MarkerStores): readonly MemberId[] {
  let without: MemberId[] | undefined;
  for (const { id, name } of members.list()) {
    if (name === '' || leases.has(memberMarker(id))) continue;
    without ??= [];
    without.push(id);
  }
  return without ?? nobody;
}

/** Whether a member has lost the store while another still has it. */
export function isOnlyOnOthers(
  { members, leases, v2 }: MarkerStores & { readonly v2: Pick<V2Store, 'state'> },
  own: MemberId,
): boolean {
  if (v2.state !== 'lost') return false;
  return members.list().some(({ id, name }) => id !== own && name !== '' && leases.has(memberMarker(id)));
}

/** Returns the reason if the store cannot be written now. */
export function checkWritable(stores: MarkerStores): string | undefined {
  const without = membersWithoutStore(stores);
  if (without.length > 0) return `etcdserver: not all members keep the v2 store: ${without.map(idToHex).join(', ')}`;
  return stores.leases.has(storeLease) ? undefined : 'etcdserver: the v2 store is not open yet';
}
