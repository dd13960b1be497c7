/**
 * Hides the leases of `marker-leases.ts` from clients. Revoking one would delete the v2 store.
 *
 * Requests are checked before they are proposed, never when they are applied: a Go member applies every entry, and all
 * members must agree. Only the exact ids are reserved, because clients may choose any other id.
 */
import { type LeaseId, noLease } from '../base/ids.js';
import type { MembershipStore } from '../cluster/store.js';
import { type LeaseStore, ttlSecondsMax } from '../lease/store.js';
import { memberMarker, storeLease } from './marker-leases.js';
import type { V2Store } from './store.js';

export interface InternalLeases {
  has(id: LeaseId): boolean;
  /** The id to look up for a client. For an internal lease, it is `noLease`. */
  maskInternal(id: LeaseId): LeaseId;
  /** Whether a grant would create a lease that counts as internal. */
  isReserved(id: LeaseId, ttlSeconds: bigint): boolean;
  /** Whether this is the lease of a v2 store that no member has any more. Revoking it allows a new store. */
  isAbandoned(id: LeaseId): boolean;
}

export const noInternalLeases: InternalLeases = {
  has: () => false,
  maskInternal: (id) => id,
  isReserved: () => false,
  isAbandoned: () => false,
};

interface Stores {
  readonly members: Pick<MembershipStore, 'list'>;
  readonly leases: LeaseStore;
  readonly v2: Pick<V2Store, 'state'>;
}

const lastMarkerId = storeLease + (1n << 48n) - 1n;
const isMarker = (id: LeaseId): boolean => id >= storeLease && id <= lastMarkerId;

export function internalLeases({ members, leases, v2 }: Stores): InternalLeases {
  const isInUse = (id: LeaseId) => id === storeLease || members.list().some((each) => memberMarker(each.id) === id);
  // A removed member's marker lease remains, and is recognizable only by its ID prefix and maximum TTL.
  const hasMaxTtl = (id: LeaseId) => leases.has(id) && leases.ttlSecondsOf(leases.slotOf(id)) === ttlSecondsMax;
  const anyMemberHasStore = () => members.list().some(({ id }) => leases.has(memberMarker(id)));
  const has = (id: LeaseId) => isMarker(id) && (isInUse(id) || hasMaxTtl(id));
  return {
    has,
    maskInternal: (id) => (has(id) ? noLease : id),
    isReserved: (id, ttlSeconds) => isMarker(id) && (isInUse(id) || ttlSeconds === BigInt(ttlSecondsMax)),
    isAbandoned: (id) => id === storeLease && v2.state === 'lost' && !anyMemberHasStore(),
  };
}
