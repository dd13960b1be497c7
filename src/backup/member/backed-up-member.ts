/** The parts of a member that its backups read. */

import type { Logger } from '../../base/logger.js';
import type { Counters } from '../../base/metrics/counters.js';
import type { BetweenEntries } from '../../member/applying/between-entries.js';
import type { MemberOptions } from '../../member/config/options.js';
import type { LocalMember } from '../../member/local/local-member.js';
import type { DatabaseDump } from '../../member/ports/database-dump.js';
import type { ErrorBoundary } from '../../member/ports/error-boundary.js';
import type { Mode } from '../../member/ports/mode.js';
import type { Peers } from '../../member/ports/peers.js';
import type { ReplicatedState } from '../../member/state/replicated-state.js';
import type { ClockCheck } from '../../member/time/clock-check.js';
import type { ConfirmingRead } from '../../member/time/confirming-read.js';
import type { MemoryStorage } from '../../raft/memory-storage.js';
import type { Repair } from '../../repair/repair.js';

export interface BackedUpMember
  extends Pick<ReplicatedState, 'store' | 'leases' | 'auth' | 'v2' | 'alarms' | 'members'> {
  readonly member: Pick<LocalMember, 'memberId' | 'clusterId' | 'applied' | 'revision'>;
  readonly peers: Pick<Peers, 'activeSinceMs'>;
  readonly confirmingRead: ConfirmingRead;
  readonly clockCheck: ClockCheck;
  readonly storage: Pick<MemoryStorage, 'term'>;
  readonly boundary: ErrorBoundary;
  readonly mode: Pick<Mode, 'current'>;
  readonly repair: Pick<Repair, 'status'>;
  readonly options: MemberOptions;
  readonly counters: Pick<Counters, 'backup'>;
  readonly log: Logger;
  readonly betweenEntries: Pick<BetweenEntries, 'run'>;
  beginDump(): DatabaseDump | undefined;
}
