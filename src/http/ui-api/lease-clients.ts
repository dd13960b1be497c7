/** `/quorate/lease-clients?ids=694d9e63,...`: the clients that renew these leases. Each member knows only its own. */
import type { LeaseId } from '../../base/ids.js';
import type { Renewers } from '../../lease/renewers.js';
import type { LeaseClient } from './views.js';

const idsMax = 200;

/** The IDs in a query, in hex. Anything else is dropped, because the query is passed on to the other members. */
export const leaseIdsIn = (query: string): string[] =>
  (new URLSearchParams(query).get('ids') ?? '').split(',', idsMax).filter((id) => /^[\da-f]{1,16}$/.test(id));

export const leaseClients = (renewers: Renewers, query: string): LeaseClient[] =>
  leaseIdsIn(query).flatMap((lease) => {
    const found = renewers.find(BigInt.asIntN(64, BigInt(`0x${lease}`)) as LeaseId);
    return found === undefined ? [] : [{ lease, ...found }];
  });
