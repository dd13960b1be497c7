/** A member's response at `/quorate/repair`, which `member/peers/survey.ts` reads. */
import { type ClusterId, idToHex, type MemberId, noMember } from '../base/ids.js';
import type { JsonOut } from '../base/text/json.js';
import { type Member, memberJson } from '../cluster/member.js';
import type { WalMetadata } from '../formats/wal/records.js';
import type { HistoryMatch } from './damage/history.js';
import type { StoredIdentity } from './damage/identity-file.js';
import type { RepairStatus } from './damage/status.js';

/** The state that a member reports about itself. */
export interface RepairReport extends WalMetadata {
  readonly enabled: boolean;
  /** Both are 0 while raft does not run. */
  readonly applied: number;
  readonly revision: number;
  readonly hasLeader: boolean;
  readonly isLeader: boolean;
  readonly members: readonly Member[];
  readonly repair: RepairStatus | undefined;
  /** See `StoredIdentity`. */
  readonly isCopy: boolean;
  /** The member is serving, but has detected damage in its value files. */
  readonly hasLatentDamage: boolean;
  /** Whether a CORRUPT alarm is active. */
  readonly isCorrupt: boolean;
  /** The member has lost its v2 store, which hash checks cannot detect. */
  readonly lacksV2?: boolean;
  /** Its disk is full or has stalled, so that it cannot store entries. */
  readonly isStalled?: boolean;
  /** Its memory or its disk is full. */
  readonly isFull?: boolean;
  /** An operator has drained it, so it should not lead. */
  readonly isDrained?: boolean;
  /** The member is still catching up after startup, or installing a snapshot. The data may yet overflow its disk. */
  readonly isStarting?: boolean;
  /** On a leader, the followers that need a snapshot. */
  readonly needingSnapshot?: readonly MemberId[];
  /** The members that it is connected to. */
  readonly connected?: readonly MemberId[];
  /** Its `--max-learners`. */
  readonly learnersMax?: number;
  /** Whether it has the history that the request asked about. */
  readonly history?: HistoryMatch;
  /** It has halted, but has not proven that its data is damaged. */
  readonly mayBeIntact?: boolean;
}

export function stoppedReport(identity: StoredIdentity | undefined): RepairReport {
  const { memberId = noMember, clusterId = 0n as ClusterId, isCopy = false } = identity ?? {};
  const raft = { applied: 0, revision: 0, hasLeader: false, isLeader: false, members: [], isCorrupt: false };
  return { memberId, clusterId, enabled: true, ...raft, isCopy, hasLatentDamage: false, repair: undefined };
}

export function reportJson(report: RepairReport): JsonOut {
  const { memberId, clusterId, members, repair, needingSnapshot = [], connected = [] } = report;
  const ids = {
    memberId: idToHex(memberId),
    clusterId: idToHex(clusterId),
    needingSnapshot: needingSnapshot.map(idToHex),
    connected: connected.map(idToHex),
  };
  return { ...report, ...ids, members: members.map(memberJson), repair: repair ?? null, offersRevisions: true };
}
