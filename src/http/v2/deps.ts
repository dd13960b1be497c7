import type { Guard } from '../../auth/guard.js';
import type { Passwords } from '../../auth/passwords.js';
import type { Logger } from '../../base/logger.js';
import type { TaskQueue } from '../../base/tasks/task-queue.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { LeaseStore } from '../../lease/store.js';
import type { LocalMember } from '../../member/local/local-member.js';
import type { Reconfiguration } from '../../member/membership/reconfiguration.js';
import type { MemberApi } from '../../member/ports/member-api.js';
import type { Mode } from '../../member/ports/mode.js';
import type { Admission } from '../../member/proposals/admission.js';
import type { Meter } from '../../rpc/clients/meter.js';
import type { V2Store } from '../../v2/store.js';
import type { KeyRequestMetrics } from './metrics.js';

/** What the v2 API needs of its member. */
export interface V2Deps {
  readonly member: MemberApi & Pick<LocalMember, 'committed' | 'requestTimeoutMs' | 'leaderSinceMs'>;
  readonly v2: V2Store;
  readonly guard: Guard;
  readonly members: MembershipStore;
  readonly leases: LeaseStore;
  readonly changes: Reconfiguration;
  readonly log: Logger;
  /** Runs large listings in slices. */
  readonly taskQueue: TaskQueue;
  readonly passwords: Passwords;
  readonly meter: Meter;
  readonly requests: KeyRequestMetrics;
  /** `--client-cert-auth` */
  readonly usersByCertificate: boolean;
  readonly admission: Admission;
  readonly mode: Pick<Mode, 'current'>;
  wallMs(): number;
}
