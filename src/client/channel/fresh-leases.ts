/**
 * Remembers the leases whose IDs the cluster chose, because their revocations can be hedged.
 *
 * The first attempt at a hedged revocation can be applied late. That does no harm if the ID is never granted again, but
 * a caller that chooses its own IDs is likely to reuse them.
 */
import type { Bytes } from '../../base/bytes.js';
import type { Table } from '../../base/message-table.js';
import { leaseService } from '../../gen/api.js';
import { decode } from '../../wire/proto/table-codec.js';

const { leaseGrant, leaseRevoke } = leaseService;
/** At this size, the older half of the IDs is evicted. The client is not told when a lease expires. */
const leasesMax = 20_000;

export class FreshLeases {
  #ids = new Set<bigint>();

  /** Called with the response to each unary call. */
  observe(path: string, request: Bytes, response: Bytes): void {
    if (path === leaseGrant.path) this.#granted(idOf(leaseGrant.request, request), idOf(leaseGrant.response, response));
    else if (path === leaseRevoke.path) this.#ids.delete(idOf(leaseRevoke.request, request) ?? 0n);
  }

  /** Whether the call revokes one of these leases. */
  isRevocation(path: string, request: Bytes): boolean {
    return path === leaseRevoke.path && this.#ids.has(idOf(leaseRevoke.request, request) ?? 0n);
  }

  #granted(requestedId: bigint | undefined, id: bigint | undefined): void {
    if (id === undefined) return;
    if (requestedId === 0n) this.#ids.add(id);
    else this.#ids.delete(id);
    if (this.#ids.size === leasesMax) this.#ids = new Set([...this.#ids].slice(leasesMax / 2));
  }
}

function idOf<Message extends { readonly ID: bigint }>(table: Table<Message>, message: Bytes): bigint | undefined {
  try {
    return decode(table, message).ID;
  } catch {
    // The proxy forwards messages without checking them.
    return undefined;
  }
}
