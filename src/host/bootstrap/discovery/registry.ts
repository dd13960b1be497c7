/** Where the members of a new cluster register: keys in another cluster, or a directory of the v2 API. */
import type { Registrant, Registry } from '../../../cluster/discovery.js';

export interface RegistryAtRevision extends Registry {
  readonly revision: number;
}

/** All methods reject if the registry does not respond. */
export interface JoinableRegistry {
  /** The key prefix of the member entries. */
  readonly members: string;
  read(): Promise<RegistryAtRevision>;
  register(own: Registrant): Promise<void>;
  /** Resolves when a member has registered, or has changed its entry, since the given revision. */
  waitForChange(since: number): Promise<void>;
}

/** A permanent error from the registry. It is not retried. */
export class RegistryError extends Error {
  override readonly name = 'RegistryRefusal'; // Released: embedding programs can see it.
}
