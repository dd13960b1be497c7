/** The parts of a member that the dashboard's routes read. */

import type { Counters } from '../../base/metrics/counters.js';
import type { LiveSettings } from '../../member/config/live-settings.js';
import type { MemberOptions } from '../../member/config/options.js';
import type { LocalMember } from '../../member/local/local-member.js';
import type { Publication } from '../../member/membership/publication.js';
import type { AppendTimes } from '../../member/peers/append-times.js';
import type { MemberApi } from '../../member/ports/member-api.js';
import type { Mode } from '../../member/ports/mode.js';
import type { Peers } from '../../member/ports/peers.js';
import type { ReplicatedState } from '../../member/state/replicated-state.js';
import type { StateSummary } from '../../member/state/state-summary.js';
import type { WatchHub } from '../../mvcc/watch/hub.js';
import type { RawNode } from '../../raft/raw-node.js';
import type { Repair } from '../../repair/repair.js';

export interface ViewDeps extends Pick<ReplicatedState, 'guard' | 'store' | 'leases' | 'alarms' | 'members' | 'auth'> {
  readonly member: MemberApi & Pick<LocalMember, 'applied' | 'committed' | 'failedProposals'>;
  readonly node: Pick<RawNode, 'status'>;
  readonly appendTimes: Pick<AppendTimes, 'commits' | 'of'>;
  readonly peers: Peers;
  readonly summary: StateSummary;
  readonly hub: WatchHub;
  readonly repair: Pick<Repair, 'status'>;
  readonly background: { readonly publication: Pick<Publication, 'done'> };
  readonly mode: Pick<Mode, 'current'>;
  readonly options: MemberOptions;
  readonly liveSettings: LiveSettings;
  readonly counters: Counters;
}
