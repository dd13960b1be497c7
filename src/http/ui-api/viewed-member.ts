/** The parts of a member that the dashboard's routes read. */

import type { AlarmStore } from '../../apply/alarm-store.js';
import type { Guard } from '../../auth/guard.js';
import type { Counters } from '../../base/counters.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { LeaseStore } from '../../lease/store.js';
import type { MemberOptions } from '../../member/config/options.js';
import type { Mode } from '../../member/ports/mode.js';
import type { Peers } from '../../member/ports/peers.js';
import type { Repair } from '../../member/repair/repair.js';
import type { Replica } from '../../member/replica/replica.js';
import type { StateSummary } from '../../member/state/state-summary.js';
import type { Store } from '../../mvcc/store.js';
import type { WatchHub } from '../../mvcc/watch/hub.js';

export interface ViewedMember {
  readonly member: Replica;
  readonly members: MembershipStore;
  readonly peers: Peers;
  readonly guard: Guard;
  readonly store: Store;
  readonly summary: StateSummary;
  readonly hub: WatchHub;
  readonly leases: LeaseStore;
  readonly alarms: AlarmStore;
  readonly repair: Pick<Repair, 'status'>;
  readonly mode: Pick<Mode, 'current'>;
  readonly options: MemberOptions;
  readonly counters: Counters;
}
