/**
 * Extends a round of hashes to members that have too few or too many revisions.
 *
 * A member that skipped a write has one revision fewer than the others. Asked for the newest revision, it responds that
 * this is a future one, exactly as a member does that only lags. And at its own newest revision, all hashes may agree.
 * Read indexes tell the two cases apart:
 *
 *     1. This member notes its revision, and each peer waits for a read index. A peer that is still below that revision
 *        has applied the same entries, and so it lacks revisions.
 *     2. The peers return their hashes, and their current revisions.
 *     3. If a peer's revision is higher, this member waits for a read index too. If the peer's is still higher, the peer
 *        has too many revisions.
 *
 * Such a member gets a negative placeholder for its hash. A CRC is never negative, so the vote counts it as differing.
 */
import { type MemberId, noMember } from '../../base/ids.js';
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { MemberHash } from '../../diagnosis/hash-comparison.js';
import type { PeerHashResult } from '../../member/peers/peer-hashes.js';
import { backgroundContext, type MemberApi } from '../../member/ports/member-api.js';
import { fanOut, getRequest, type Peers } from '../../member/ports/peers.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import { type ComparedPeer, requestHashes, runRound } from './hash-round.js';

export interface RevisionCountDeps {
  readonly member: Pick<MemberApi, 'memberId' | 'clusterId' | 'leader' | 'revision' | 'readIndex'> & {
    readonly applied: number;
  };
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'request' | 'activeSinceMs'>;
}

export interface HashQuery {
  /** A hash that this member has. */
  readonly own: KvHash;
  /** The revision to ask for; 0 is each member's newest one. */
  readonly target: number;
  /** By default, only voters are asked. */
  readonly withLearners?: boolean;
}

export interface ClusterHashes {
  readonly revision: number;
  /** One for each member. */
  readonly hashes: readonly MemberHash[];
}

/** The placeholders for a member with fewer or more revisions than this one. */
const [behindHash, aheadHash] = [-1, -2];
/** Makes a peer catch up. It is the only request on etcd's peer port that waits for a read index. */
const catchUpRequest = getRequest('/downgrade/enabled', 10_000);

type Hashes = ReadonlyMap<MemberId, number | undefined>;

/** Runs a round with the connected peers, and takes their numbers of revisions into account. */
export function collectHashes(deps: RevisionCountDeps, query: HashQuery, done: (found: ClusterHashes) => void): void {
  const { own, target, withLearners = false } = query;
  const { member, members, peers } = deps;
  const targets = members
    .list()
    .filter(({ isLearner }) => withLearners || !isLearner)
    .filter(({ id }) => id !== member.memberId && peers.activeSinceMs(id) !== undefined);
  const finish = (found: Hashes) => {
    const hashOf = (id: MemberId) => (id === member.memberId ? own.hash : found.get(id));
    const hashes = members.list().map(({ id, isLearner }) => ({ id, isLearner, hash: hashOf(id) }));
    done({ revision: own.revision, hashes });
  };
  const { revision } = member;
  fanOut<MemberId, boolean>(
    targets.map(({ id }) => id),
    (id, onResult) => peers.request(id, catchUpRequest, (response) => onResult(response?.status === 200)),
    (caughtUp) =>
      runRound(deps, own, { targets, revision: target }, (compared) =>
        findAhead(member, compared, (ahead) => {
          const hashes = new Map(compared.map((peer) => [peer.id, hashToCount(peer, { revision, caughtUp, ahead })]));
          compareOutliers(deps, targets, hashes, finish);
        }),
      ),
  );
}

/** Checks whether one of `targets` got a higher revision from the same entries. Costs no hashing in an idle cluster. */
export function probeAhead(
  deps: RevisionCountDeps,
  targets: readonly Member[],
  done: (isAhead: boolean) => void,
): void {
  requestHashes(deps, { targets, revision: deps.member.revision + 1 }, (results) =>
    findAhead(deps.member, results, (ahead) => done(ahead.length > 0)),
  );
}

/** Finds the peers whose revision is still higher after this member has caught up through a read index. */
function findAhead(
  member: RevisionCountDeps['member'],
  results: readonly PeerHashResult[],
  done: (ahead: readonly MemberId[]) => void,
): void {
  const ahead = () =>
    results.filter((result) => result.kind === 'hash' && result.hash.current > member.revision).map(({ id }) => id);
  if (ahead().length === 0 || member.leader === noMember) done([]);
  else member.readIndex({ context: backgroundContext, confirmed: () => done(ahead()), failed: () => done([]) });
}

interface RevisionLag {
  /** This member's revision before the others caught up. */
  readonly revision: number;
  readonly caughtUp: ReadonlyMap<MemberId, boolean>;
  readonly ahead: readonly MemberId[];
}

/** The hash or placeholder with which a peer takes part in the vote, or undefined if it takes no part. */
function hashToCount(peer: ComparedPeer, { revision, caughtUp, ahead }: RevisionLag): number | undefined {
  if (peer.differs) return peer.comparable;
  const hasCaughtUp = caughtUp.get(peer.id) === true;
  const isBehind = peer.kind === 'hash' ? peer.hash.current < revision : peer.kind === 'futureRevision';
  if (isBehind && hasCaughtUp) return behindHash;
  if (ahead.includes(peer.id)) return aheadHash;
  // Suppose that this member has skipped a write, one peer has applied it, and another has not reached it yet. The
  // lagging peer still agrees with this member, and the two would outvote the only correct member. So it does not count.
  return ahead.length > 0 && !hasCaughtUp ? undefined : peer.comparable;
}

/**
 * Compares the members that are behind or ahead with each other, by the hash of their newest revision.
 *
 * Two peers that are both behind have the same placeholder, even if each has lost a different write. They would form a
 * majority, and this member would replace its data with that of one of them. So each gets a placeholder that is made
 * from its newest hash. If an entry is applied meanwhile, they may have hashed different revisions. Different hashes
 * then prove nothing, and count as missing.
 */
function compareOutliers(
  deps: RevisionCountDeps,
  peers: readonly Member[],
  hashes: Hashes,
  done: (hashes: Hashes) => void,
): void {
  const { member } = deps;
  const outliers = peers.filter(({ id }) => (hashes.get(id) ?? 0) < 0);
  if (outliers.length < 2) return done(hashes);
  const { applied } = member;
  requestHashes(deps, { targets: outliers, revision: 0 }, (results) => {
    const newest = new Map(
      results.map((each) => [each.id, each.kind === 'hash' ? aheadHash - 1 - each.hash.hash : undefined]),
    );
    const finish = (isUnchanged: boolean) => {
      const isValid = isUnchanged || new Set(newest.values()).size === 1;
      done(new Map([...hashes, ...outliers.map(({ id }) => [id, isValid ? newest.get(id) : undefined] as const)]));
    };
    member.readIndex({
      context: backgroundContext,
      confirmed: () => finish(member.applied === applied),
      failed: () => finish(false),
    });
  });
}
