/** How the store attaches keys to leases. `lease/` implements this interface. */
import type { Bytes } from '../base/bytes.js';
import type { LeaseId } from '../base/ids.js';

export interface LeaseAttachments {
  /** True when the lease exists, so that a key may be put with it. */
  has(lease: LeaseId): boolean;
  /** Attaches `key` to `lease` and detaches it from any other lease. Ignores a lease that the store does not know. */
  attach(lease: LeaseId, key: Bytes): void;
  /** Detaches `key` from its lease, because it was deleted or put without one. Does nothing if it had no lease. */
  detach(key: Bytes): void;
}
