/** Rules about members that are too slow to take over from a failed one. */
import { workClasses } from '../base/tasks/thread-time.js';
import { broken, type Finding, risky } from './finding.js';
import { type ClusterState, type MemberState, namesOf } from './state.js';
import { thresholds } from './thresholds.js';
import { isReplica, threadUseOf } from './vitals.js';

export function speedFindings({ members, failedWrites = 0 }: ClusterState): Finding[] {
  const findings = members.flatMap(memberFindings);
  const slow = members.filter(({ syncMs = 0 }) => syncMs > thresholds.syncMs);
  const syncMs = Math.max(...slow.map((member) => member.syncMs ?? 0));
  if (slow.length > 0) findings.push({ ...risky('slowDisk', { name: namesOf(slow), n: syncMs }), members: slow });
  if (failedWrites > thresholds.failedWrites) findings.push(risky('failedWrites', { n: failedWrites }));
  return findings;
}

export const isLagging = (member: Pick<MemberState, 'behindEntries' | 'receivesSnapshot'>): boolean =>
  (member.behindEntries ?? 0) > thresholds.lagEntries || member.receivesSnapshot === true;

function memberFindings(member: MemberState): Finding[] {
  const { name, responseMs = 0, followerAckMs = 0, stuckWrites = 0, repair } = member;
  // A repair and a full disk have findings of their own.
  if (!member.responds || repair !== undefined || member.vitals?.waitsForSpace === 1) return [];
  // A stalled disk explains all other symptoms.
  const waitSeconds = member.vitals?.diskWaitSeconds ?? 0;
  if (waitSeconds > thresholds.diskWaitSeconds) return [broken('diskStalled', { name, waitSeconds })];
  const findings: Finding[] = [];
  if (isLagging(member)) findings.push(laggingFinding(member));
  if (responseMs > thresholds.responseMs) findings.push(risky('slowAnswer', { name, n: responseMs }));
  // No write waits for a replica, which may be far away.
  if (followerAckMs > thresholds.followerAckMs && !isReplica(member))
    findings.push(risky('slowFollower', { name, n: followerAckMs }));
  findings.push(...saturationFindings(member));
  // Blame the disk only if there is a leader, because writes also stall without one.
  if (stuckWrites > 0 && member.hasLeader !== false)
    findings.push({
      ...broken('stuckDisk', { name, n: stuckWrites }),
      variant: stuckWrites === 1 ? 'oneWrite' : undefined,
    });
  return findings;
}

function laggingFinding(member: MemberState): Finding {
  const { name, behindEntries, isLearner, receivesSnapshot } = member;
  const values = { name, n: String(behindEntries), isVoter: Number(!isLearner) };
  return {
    ...risky('lagging', values),
    members: [member],
    variant: receivesSnapshot ? 'receivingSnapshot' : undefined,
  };
}

function saturationFindings({ name, vitals }: MemberState): Finding[] {
  const { share = 0, classes: [largest] = [] } = threadUseOf(vitals) ?? {};
  if (share < thresholds.threadShare || largest === undefined) return [];
  // Enable only the advice step for the busiest work class.
  const steps = Object.fromEntries(workClasses.map((each) => [each, Number(each === largest.name)]));
  return [risky('threadSaturated', { name, class: largest.name, n: Math.round(100 * largest.share), ...steps })];
}
