/**
 * Decides what a member with proven damage does next, from the evidence that it has gathered so far.
 *
 * A member that takes a peer's database becomes a copy: it shares any error in that peer's data, so its hash no longer
 * counts as independent. The plan therefore keeps as much of the member's own data as possible.
 *
 * Rule: a peer's data is accepted only if a quorum of independent voters has it, or if it matches all of this member's
 * readable data. An unresponsive peer is never evidence.
 */
import { type Bytes, equalBytes } from '../../base/bytes.js';
import { idToHex, type MemberId, noMember } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import { quorumOf } from '../../cluster/readiness.js';
import { compareHashes } from '../../diagnosis/hash-comparison.js';
import { canCommit } from '../../member/peers/survey.js';
import type { HistoryMatch } from '../damage/history.js';
import type { HistoryResult, HistorySurvey } from '../history/history-survey.js';
import type { BlockCandidate } from './examination.js';

/**
 * How a peer's revisions compare with those that the member can read. `forked`: the newest one that both have differs.
 * `disjoint`: they have none in common.
 */
export type Agreement = 'agrees' | 'differs' | 'forked' | 'disjoint' | 'unresponsive';

/** Each field is missing until a plan has requested it. */
export interface Evidence {
  readonly hasTriedBlocks?: boolean;
  /** The hashes of the running peers, as far as they can be compared. */
  readonly hashes?: ReadonlyMap<MemberId, number>;
  readonly agreements?: ReadonlyMap<MemberId, Agreement>;
}

export interface PlanInputs extends Evidence {
  readonly own: MemberId;
  readonly members: readonly Member[];
  readonly survey: HistorySurvey;
  /** The index of the snapshot at which the member's log begins. Undefined if the log is damaged. */
  readonly logStartIndex: number | undefined;
  /** The applied index at the value store's last commit. 0 if that is unknown. */
  readonly applied: number;
  /** The number of damaged value blocks. 0 if the damage is not limited to blocks. */
  readonly damagedBlockCount: number;
  /** The member's hash differs from a quorum's. Its data is then no evidence, and a replay may repeat the error. */
  readonly hashDiffers: boolean;
}

export type RepairPlan =
  /** Rewrites each damaged block for which `chooseBlock` finds bytes among these peers. */
  | { readonly kind: 'rewriteBlocks'; readonly peers: readonly MemberId[] }
  | { readonly kind: 'compareHashes' | 'compareRevisions'; readonly peers: readonly MemberId[] }
  /** Fetches a source's database, and keeps the log. `isRedundant`: a quorum has all the old files' data. */
  | { readonly kind: 'fetch'; readonly sources: readonly MemberId[]; readonly isRedundant: boolean }
  /** Applies its log again from the first entry. */
  | { readonly kind: 'replay' }
  /** Begins with an empty log, and abstains until a leader has filled it. */
  | { readonly kind: 'startOver'; readonly isRedundant: boolean }
  | { readonly kind: 'wait' | 'conflict'; readonly reason: string };

type Peer = Member & HistoryResult;
type Verified = { readonly kind: 'verified'; readonly peers: readonly Peer[]; readonly isRedundant: boolean };

/** Each block costs a request and a sync. With more damage, fetching a full database is faster. */
const rewriteBlocksMax = 1024;

const idsOf = (peers: readonly Peer[]) => peers.map(({ id }) => id);
const voterCount = (members: readonly Member[]) => members.filter(({ isLearner }) => !isLearner).length;
const isRunning = ({ state }: Peer) => state.kind === 'intact' || state.kind === 'etcd';
const isLeader = ({ state }: HistoryResult) => state.kind === 'intact' && state.isLeader;
const wait = (reason: string): RepairPlan => ({ kind: 'wait', reason });

/** Returns the peers to use. Omits learners, which may be distant or lag, if a quorum of voters can help. */
function peersOf({ own, members, survey }: PlanInputs): Peer[] {
  const peers = members
    .filter(({ id }) => id !== own)
    .map((member): Peer => ({ ...member, ...(survey.get(member.id) ?? { state: { kind: 'unresponsive' } }) }));
  const hasCompleteOwnData = ({ isCopy, lacksV2, hasLatentDamage }: Peer) => !isCopy && !lacksV2 && !hasLatentDamage;
  const canHelp = (peer: Peer) => peer.state.kind === 'intact' && peer.history !== 'behind' && hasCompleteOwnData(peer);
  const isEnough = voterCount(peers.filter(canHelp)) >= quorumOf(voterCount(members));
  return isEnough ? peers.filter(({ isLearner }) => !isLearner) : peers;
}

export function planRepair(inputs: PlanInputs): RepairPlan {
  const { logStartIndex, hashDiffers, damagedBlockCount, hasTriedBlocks } = inputs;
  const peers = peersOf(inputs);
  const historyPlan = checkHistory(inputs, peers);
  if (historyPlan !== undefined) return historyPlan;
  if (logStartIndex === undefined) return planStartOver(inputs, peers);
  const offering = peers.filter(({ offersRevisions }) => offersRevisions);
  const fullPlan = planValues(inputs, peers, logStartIndex);
  const isLimitedToBlocks = damagedBlockCount > 0 && !hashDiffers;
  const canTryBlocks = hasTriedBlocks !== true && offering.length > 0;
  const prefersBlocks = damagedBlockCount <= rewriteBlocksMax || fullPlan.kind === 'wait';
  const rewrites = isLimitedToBlocks && canTryBlocks && prefersBlocks;
  return rewrites ? { kind: 'rewriteBlocks', peers: idsOf(offering) } : fullPlan;
}

/** Returns undefined if the peers can be assumed to share this member's history, and otherwise the next step. */
function checkHistory(
  { members, hashDiffers, agreements }: PlanInputs,
  peers: readonly Peer[],
): RepairPlan | undefined {
  const conflict = ({ id }: Peer): RepairPlan => ({
    kind: 'conflict',
    reason: `member ${idToHex(id)} lacks what this member has committed`,
  });
  const peerWith = (result: HistoryMatch) => peers.find(({ history }) => history === result);
  const [conflicting, unknown] = [peerWith('conflict'), peerWith('unknown')];
  if (conflicting !== undefined) return conflict(conflicting);
  const isUndecided = unknown !== undefined && peerWith('same') === undefined;
  // After a hash mismatch, this member's revisions are expected to differ, so comparing them would prove nothing.
  if (!isUndecided || hashDiffers) return undefined;
  // The peers have compacted this member's last entries, so compare recent revisions instead.
  const offering = peers.filter((peer) => isRunning(peer) && peer.offersRevisions);
  if (agreements === undefined) return { kind: 'compareRevisions', peers: idsOf(offering) };
  const forked = offering.filter(({ id }) => agreements.get(id) === 'forked');
  return voterCount(forked) >= quorumOf(voterCount(members)) ? conflict(unknown) : undefined;
}

/** Plans the repair of damaged values. The log is intact, so a source must have applied it up to where it begins. */
function planValues(inputs: PlanInputs, peers: readonly Peer[], logStartIndex: number): RepairPlan {
  const { hashDiffers } = inputs;
  const mayReplay = logStartIndex === 0 && !hashDiffers;
  const reachesLog = ({ state }: Peer) => state.kind === 'intact' && state.applied >= Math.max(logStartIndex, 1);
  if (!peers.some(reachesLog)) {
    if (mayReplay) return { kind: 'replay' };
    if (peers.some(({ state }) => state.kind === 'intact')) return wait('waiting for another member to catch up');
    return peers.some(isRunning) ? planStartOver(inputs, peers) : wait('waiting for a member with intact data');
  }
  const verified = verifyPeers(inputs, peers);
  const isByQuorum = verified.kind === 'verified' || verified.kind === 'compareHashes';
  if (mayReplay && !isByQuorum) return { kind: 'replay' };
  if (verified.kind !== 'verified') return verified;
  // Prefer a follower to the leader as the source. A learner may be a read replica behind a slow link.
  const costOf = (peer: Peer) =>
    8 * Number(peer.lacksV2 === true) +
    4 * Number(peer.hasLatentDamage === true) +
    2 * Number(peer.isLearner) +
    Number(isLeader(peer));
  const sources = idsOf(verified.peers.filter(reachesLog).sort((a, b) => costOf(a) - costOf(b)));
  if (sources.length === 0) return wait('waiting for another member to catch up');
  return { kind: 'fetch', sources, isRedundant: verified.isRedundant };
}

/**
 * Plans a restart with an empty log, which only a leader can fill again. So it waits until the others can elect one
 * without this member, and until that leader's data is verified.
 */
function planStartOver(inputs: PlanInputs, peers: readonly Peer[]): RepairPlan {
  const voters = voterCount(inputs.members);
  const quorum = quorumOf(voters);
  const withLogs = voterCount(peers.filter(({ state }) => state.kind !== 'repairing' || state.hasLog));
  if (withLogs < quorum)
    return wait(
      `no leader can be elected without ${voters - withLogs} of ${voters} voting members, whose data is damaged`,
    );
  const running = peers.filter((peer) => isRunning(peer) && !peer.isLearner);
  if (running.length < quorum)
    return wait(`waiting for ${quorum} other voting members to answer, and has heard from ${running.length}`);
  if (running.every(({ history }) => history === 'behind'))
    return wait('waiting for a member that has all that this one has committed');
  const verified = verifyPeers(inputs, peers);
  if (verified.kind !== 'verified') return verified;
  if (running.some((peer) => isLeader(peer) && !verified.peers.includes(peer)))
    return wait('the data would come from the leader, and nothing vouches for it');
  return { kind: 'startOver', isRedundant: verified.isRedundant };
}

/** Returns the peers whose data may be taken, or what to do before that is known. */
function verifyPeers(inputs: PlanInputs, peers: readonly Peer[]): Verified | RepairPlan {
  const { members, hashes, hashDiffers, applied } = inputs;
  const running = peers.filter(isRunning);
  if (hashes === undefined && running.length > 1) return { kind: 'compareHashes', peers: idsOf(running) };
  const hashOf = (peer: Peer) => (running.length === 1 ? 0 : hashes?.get(peer.id));
  // A hash covers only what its member has applied, so a lagging peer cannot confirm this member's newest data.
  const hasAppliedEnough = ({ state }: Peer) => state.kind !== 'intact' || state.applied >= applied;
  const current = running.filter((peer) => peer.history !== 'behind' && hasAppliedEnough(peer));
  const result = compareHashes(
    members.map(({ id, isLearner }) => {
      const peer = current.find((each) => each.id === id);
      return { id, isLearner, isCopy: peer?.isCopy === true, hash: peer && hashOf(peer) };
    }),
  );
  const isRedundant = !hashDiffers && current.some(({ history, lacksV2 }) => history === 'same' && lacksV2 !== true);
  if (result.kind !== 'majority') return verifyByOwnData(inputs, peers, hashOf);
  const majority = current.filter((peer) => hashOf(peer) === result.hash);
  // After a hash mismatch, a quorum of independent voters has already confirmed the peers' data. One of them may have
  // installed a snapshot since, and so become a copy. It stays one while this member is halted, so waiting for another
  // such quorum would block the repair forever. It is enough that all peers agree, and that one is independent.
  const isIndependentVoter = ({ isCopy, isLearner }: Peer) => !isCopy && !isLearner;
  const wasVerified = hashDiffers && majority.length === peers.length && majority.some(isIndependentVoter);
  if (result.isConfirmed || wasVerified) return { kind: 'verified', peers: majority, isRedundant };
  return verifyByOwnData(inputs, peers, hashOf);
}

/** Verifies peers against the member's readable data. No quorum confirms this, so its old files are never deleted. */
function verifyByOwnData(
  { agreements, hashDiffers }: PlanInputs,
  peers: readonly Peer[],
  hashOf: (peer: Peer) => number | undefined,
): Verified | RepairPlan {
  // A learner that has missed a compaction cannot be compared, and may never catch up, so it counts as stopped.
  const isLearnerWithoutHash = (peer: Peer) => peer.isLearner && hashOf(peer) === undefined;
  const running = peers.filter((peer) => isRunning(peer) && !isLearnerWithoutHash(peer));
  const offering = running.filter(({ offersRevisions }) => offersRevisions);
  // With a leader, the peers soon have the same compaction, and their hashes can be compared.
  const expectsMoreHashes = running.some(isLeader) && running.some((peer) => hashOf(peer) === undefined);
  const canCompareRevisions = !hashDiffers && offering.length > 0;
  // A CORRUPT alarm says that some member's data is wrong. A comparison of revisions cannot rule out that it is the
  // source's, because a key that the source has lost looks like one that it has deleted and compacted.
  const hasCorruptAlarm = running.some(({ isCorrupt }) => isCorrupt);
  if (!canCompareRevisions || expectsMoreHashes || hasCorruptAlarm)
    return wait('waiting for a quorum of members whose data agrees');
  if (agreements === undefined) return { kind: 'compareRevisions', peers: idsOf(offering) };
  const unrefuted = running.filter(({ id }) => agreements.get(id) !== 'differs' && agreements.get(id) !== 'forked');
  if (unrefuted.length === 0) return wait('the data of the other members differs from what this one can still read');
  if (new Set(unrefuted.flatMap((peer) => hashOf(peer) ?? [])).size > 1)
    return wait('the data of the other members differs, and this one cannot tell which is right');
  const peersWith = (agreement: Agreement) => unrefuted.filter(({ id }) => agreements.get(id) === agreement);
  const isProven = peersWith('agrees').length > 0;
  // With no revisions in common, accept the peers' data anyway, unless an unresponsive voter may have other data.
  const mayHaveOtherData = ({ state, mayBeIntact }: Peer) => state.kind === 'unresponsive' || mayBeIntact === true;
  const isOnlyData =
    unrefuted.every((peer) => hashOf(peer) !== undefined) &&
    !peers.some((peer) => !peer.isLearner && mayHaveOtherData(peer));
  const accepted = peersWith(isProven || !isOnlyData ? 'agrees' : 'disjoint');
  if (accepted.length === 0) return wait('waiting for a quorum of members whose data agrees');
  const hasAcceptedHash = (peer: Peer) =>
    hashOf(peer) !== undefined && accepted.some((each) => hashOf(each) === hashOf(peer));
  const verified = unrefuted.filter((peer) => accepted.includes(peer) || hasAcceptedHash(peer));
  return { kind: 'verified', peers: verified, isRedundant: false };
}

/** Picks a damaged block's replacement: a proven candidate, or else one that a quorum of independent voters has. */
export function chooseBlock(
  { members, survey, agreements }: Pick<PlanInputs, 'members' | 'survey' | 'agreements'>,
  candidates: ReadonlyMap<MemberId, BlockCandidate | undefined>,
): Bytes | undefined {
  const all = [...candidates.values()].filter((candidate) => candidate !== undefined);
  const proven = all.find(({ isProven }) => isProven);
  if (proven !== undefined) return proven.bytes;
  const result = compareHashes(
    members.map(({ id, isLearner }) => {
      const mayBeForked = survey.get(id)?.history === 'unknown' && agreements?.get(id) !== 'agrees';
      const own = mayBeForked ? undefined : candidates.get(id);
      const hash = own && all.findIndex(({ bytes }) => equalBytes(bytes, own.bytes));
      return { id, isLearner, isCopy: survey.get(id)?.isCopy === true, hash };
    }),
  );
  return result.kind === 'majority' && result.isConfirmed ? all[result.hash]?.bytes : undefined;
}

/** Whether a member with latent damage may halt for its repair. Of several such members, the lowest id goes first. */
export function isSafeToHalt({ own, members, survey }: Pick<PlanInputs, 'own' | 'members' | 'survey'>): boolean {
  const others = members.filter(({ id, isLearner }) => id !== own && !isLearner);
  const [leader = noMember] = [...survey].find(([, peer]) => isLeader(peer)) ?? [];
  const goesFirst = (id: MemberId) => survey.get(id)?.hasLatentDamage === true && id < own;
  const staying = others.filter(({ id }) => canCommit(survey, id, leader) && !goesFirst(id));
  // With one or two voters, halting always loses the quorum, so only require healthy peers.
  if (others.length < quorumOf(voterCount(members)))
    return (
      staying.length === others.length && [...survey.values()].some((peer) => peer.isHealthy && peer.offersRevisions)
    );
  return staying.length >= quorumOf(voterCount(members));
}
