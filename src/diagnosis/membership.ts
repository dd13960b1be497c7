/** Rules about membership: the quorum, unresponsive members, the leader and versions. */
import { shellCommand } from '../base/text/shell-word.js';
import { broken, type Finding, risky } from './finding.js';
import { memberValues } from './member-values.js';
import { type ClusterState, type MemberState, type Members, namesOf, quorumOf } from './state.js';
import { thresholds } from './thresholds.js';
import { isReplica } from './vitals.js';

type Quorum = { readonly up: number; readonly voters: number; readonly needed: number };

/** Whether our TLS handshake with the member failed. It is running, and its peers may still reach it. */
export const failsHandshake = ({ error = '' }: Pick<MemberState, 'error'>): boolean => /\b(tls|x509): /.test(error);

/**
 * Whether a member counts toward the quorum. A member under repair responds, but may be unable to vote. Membership
 * changes and repairs use the same rule, and `/readyz` fails for the same members.
 */
export const isHealthy = ({ responds, repair }: Pick<MemberState, 'responds' | 'repair'>): boolean =>
  responds && repair === undefined;

/** Whether a quorum of voters is healthy, has a leader and can store entries. */
export function canCommit(members: Members): boolean {
  const canStore = ({ vitals = {}, hasLeader }: MemberState) =>
    hasLeader !== false && vitals.waitsForSpace !== 1 && (vitals.diskWaitSeconds ?? 0) <= thresholds.diskWaitSeconds;
  const { up, needed } = quorumAmong(members, members.filter(canStore));
  return up >= needed;
}

/** Counts the voters in `members`, and how many are up. Only those in `eligible` can count as up. */
export function quorumAmong(members: Members, eligible: Members): Quorum {
  const voters = members.filter(({ isLearner }) => !isLearner).length;
  const isUp = (member: MemberState) =>
    isHealthy({ ...member, responds: member.responds || member.isLoginSlow === true || failsHandshake(member) });
  const up = eligible.filter((member) => !member.isLearner && isUp(member)).length;
  return { up, voters, needed: quorumOf(voters) };
}

export function quorumFindings(quorum: Quorum, members: Members): Finding[] {
  const { up, voters, needed } = quorum;
  const values = { up, all: voters, needed };
  // A voter under repair runs, and has a finding of its own.
  const missing = voters - up - members.filter(({ isLearner, repair }) => !isLearner && repair !== undefined).length;
  if (up < needed) return [broken('noQuorum', { ...values, missing })];
  // Skip the warnings below if a history conflict already blocks writes.
  if (members.some(({ repair, isLearner }) => repair?.conflict && !isLearner)) return [];
  // Skip them too if the quorum depends on a voter with a stalled disk.
  if (up === needed && members.some(({ stuckWrites = 0, isLearner }) => stuckWrites > 0 && !isLearner)) return [];
  if (up === needed && up < voters) return [risky('noSpare', values)];
  return voters === 2 && members.filter((member) => !isReplica(member)).length === 2 ? [risky('twoMembers')] : [];
}

/** Reports members whose `--max-learners` leaves no slot beyond the replicas. Replacing a voter needs one. */
export function learnerLimitFindings(members: Members): Finding[] {
  const replicas = members.filter(isReplica).length;
  const low = members.filter(({ vitals }) => replicas > 0 && (vitals?.learnersMax ?? Infinity) <= replicas);
  return low.length === 0 ? [] : [risky('learnerLimit', { name: namesOf(low), n: replicas + 1 })];
}

/** Reports voters that run with `--replica`. A promotion or a restore turns a replica into a voter. */
export function votingReplicaFindings(members: Members): Finding[] {
  const voters = members.filter(({ isLearner }) => !isLearner);
  return voters
    .filter(({ vitals }) => vitals?.replicaVotes === 1)
    .map(({ id, name, fullName = name, peerUrls }) =>
      risky('replicaVotes', {
        name,
        otherVoters: voters.length - 1,
        remove: shellCommand('quoratectl member remove', id),
        add: shellCommand('quoratectl member add', fullName, { 'peer-urls': peerUrls.join(), replica: true }),
      }),
    );
}

const isLocalUrl = (url: string): boolean => /^unix|\/\/(localhost:|127\.|0\.0\.0\.0:|\[::1?\])/.test(url);

/** Reports members whose client URLs are all shared with another member, or local while their peer URLs are not. */
export function clientUrlFindings(members: Members): Finding[] {
  const lacksOwnUrl = (member: MemberState) => {
    const { clientUrls = [], peerUrls } = member;
    const isShared = (url: string) => members.some((other) => other !== member && other.clientUrls?.includes(url));
    const isUnreachable = (url: string) => isLocalUrl(url) && !peerUrls.every(isLocalUrl);
    return clientUrls.length > 0 && clientUrls.every((url) => isShared(url) || isUnreachable(url));
  };
  const found = members.length > 1 ? members.filter(lacksOwnUrl) : [];
  const urls = [...new Set(found.flatMap(({ clientUrls = [] }) => clientUrls))].join(', ');
  return found.length === 0 ? [] : [risky('noOwnClientUrl', { name: namesOf(found), urls })];
}

export function absenceFindings(member: MemberState, hasQuorum: boolean): Finding[] {
  // Members that are under repair or waiting for disk space have their own findings.
  if (member.responds || member.repair !== undefined || member.vitals?.waitsForSpace === 1) return [];
  const values = memberValues(member);
  if (!member.isStarted) return [risky('neverStarted', values)];
  if (member.isLoginSlow) return [risky('slowLogin', values)];
  if (failsHandshake(member)) return [broken('handshakeFails', values)];
  if (member.clusterId !== undefined) return [broken('notServing', values)];
  const { name, endpoint, error } = member;
  // `error` is set only if this program has called the endpoint directly.
  const names = error === undefined ? name : `${name}${endpoint && ` at ${endpoint}`}${error && `: ${error}`}`;
  const conditions = { isDown: error ? 1 : 0, isMute: error ? 0 : 1, hasQuorum: Number(hasQuorum) };
  return [broken('silent', { ...values, names, ...conditions })];
}

/** Reports why a member is cut off from its peers. If a certificate is rejected, reports only that, for its holder. */
export function peeringFindings(member: MemberState, members: Members, hasQuorum: boolean): Finding[] {
  const rejects = (verifier: MemberState, holder: MemberState) =>
    verifier.vitals?.rejectedCertificates?.[holder.id] === 'peer' ||
    holder.vitals?.rejectedCertificates?.[verifier.id] === 'own';
  const { id, name, peerUrls, vitals } = member;
  const verifiers = members.filter((other) => rejects(other, member));
  if (verifiers.length > 0) return [broken('peerCertificateRejected', { name, others: namesOf(verifiers) })];
  if (members.some((other) => rejects(member, other))) return [];
  const urls = vitals?.unlistedPeerUrls;
  if (urls === undefined) return absenceFindings(member, hasQuorum);
  const command = shellCommand('quoratectl member update', id, { 'peer-urls': urls });
  return [risky('peerUrlsDiffer', { name, listed: peerUrls.join(), command })];
}

export function leaderFindings({ members, leaderChanges = 0 }: ClusterState): Finding[] {
  const lost = members.filter(({ hasLeader }) => hasLeader === false);
  return [
    ...(lost.length === 0 ? [] : [broken('noLeader', { names: namesOf(lost) })]),
    ...(leaderChanges > thresholds.leaderChanges ? [risky('leaderChanges', { n: leaderChanges })] : []),
  ];
}

export function versionFindings({ members, downgradeTo, keptVersion }: ClusterState): Finding[] {
  const versions = [...new Set(members.flatMap(({ version }) => version ?? []))].sort();
  const findings: Finding[] = [];
  if (versions.length > 1) findings.push(risky('mixedVersions', { versions: versions.join(', ') }));
  if (downgradeTo !== undefined) findings.push(risky('downgrade', { version: downgradeTo }));
  if (keptVersion !== undefined && versions.length <= 1) findings.push(risky('moveNotFinal', { version: keptVersion }));
  return findings;
}
