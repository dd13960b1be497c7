import type { Guard } from '../auth/guard.js';
import type { AuthStore } from '../auth/store.js';
import type { Tokens } from '../auth/tokens.js';
import type { Logger } from '../base/logger.js';
import type { MembershipStore } from '../cluster/store.js';
import type { LeaseStore } from '../lease/store.js';
import type { Store } from '../mvcc/store.js';
import type { V2Store } from '../v2/store.js';
import type { AlarmStore } from './alarm-store.js';
import type { KvApplier } from './kv-applier.js';

/** The state that requests are applied to. */
export interface ApplyDeps {
  readonly guard: Guard;
  readonly auth: AuthStore;
  readonly tokens: Tokens;
  readonly store: Store;
  readonly kv: KvApplier;
  readonly leases: LeaseStore;
  readonly alarms: AlarmStore;
  readonly members: MembershipStore;
  readonly v2: V2Store;
  readonly log: Logger;
  /** Writes the remaining TTL of leases to disk, whatever the cluster's version is. */
  readonly persistCheckpoints?: boolean;
}
