/**
 * One comparison of this member's history with that of other members, through etcd's own `/members/hashkv`.
 *
 * Two hashes can be compared only if they cover the same revisions: since the same compaction, up to the same revision,
 * and with at least one key alive (see `KvHash`).
 *
 * Members also differ if the same entries gave them different numbers of revisions, even if the common revisions are
 * equal. Read indexes distinguish that from lag: the peers confirm one before they hash, and this member afterwards.
 */
import { type MemberId, noMember } from '../../base/ids.js';
import { silentLogger } from '../../base/logger.js';
import type { Member } from '../../cluster/member.js';
import type { MembershipStore } from '../../cluster/store.js';
import type { MemberHash } from '../../diagnosis/hash-comparison.js';
import { fetchPeerHashes, type PeerHashDeps, type PeerHashResult } from '../../member/peers/peer-hashes.js';
import { backgroundContext, type MemberApi } from '../../member/ports/member-api.js';
import { fanOut, getRequest, type Peers } from '../../member/ports/peers.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';
import type { KvHasher } from './kv-hasher.js';

/** Hashing 8 GiB on a slow disk takes minutes. */
const hashTimeoutMs = 5 * 60_000;

export interface HashRoundDeps {
  readonly member: Pick<MemberApi, 'memberId' | 'clusterId' | 'leader' | 'revision' | 'readIndex'> & {
    readonly applied: number;
  };
  readonly members: Pick<MembershipStore, 'list'>;
  readonly peers: Pick<Peers, 'request' | 'activeSinceMs'>;
  readonly hashing: KvHasher;
}

export interface HashRound {
  readonly revision: number;
  /** One for each member. */
  readonly hashes: readonly MemberHash[];
}

/** Placeholder hashes, which no CRC can equal, for a member with fewer or more revisions than this one. */
const [behindHash, aheadHash] = [-1, -2];
/** Makes a peer catch up. It is the only request on etcd's peer port that waits for a read index. */
const catchUpRequest = getRequest('/downgrade/enabled', 10_000);

type Hashes = ReadonlyMap<MemberId, number | undefined>;

export interface HashQuery {
  /** A hash that this member has. */
  readonly own: KvHash;
  /** The revision to ask for; 0 is each member's newest one. */
  readonly target: number;
  /** By default, only voters are asked. */
  readonly withLearners?: boolean;
}

export function compareHash(deps: HashRoundDeps, query: HashQuery, done: (round: HashRound) => void): void {
  const { own, target, withLearners = false } = query;
  const { member, members, peers } = deps;
  const { memberId } = member;
  const others = members
    .list()
    .filter(({ id, isLearner }) => id !== memberId && (withLearners || !isLearner))
    .filter(({ id }) => peers.activeSinceMs(id) !== undefined);
  const fetchDeps = fetchDepsOf(deps, others);
  const finish = (found: Hashes) => {
    const hashOf = (id: MemberId) => (id === memberId ? own.hash : found.get(id));
    done({
      revision: own.revision,
      hashes: members.list().map(({ id, isLearner }) => ({ id, isLearner, hash: hashOf(id) })),
    });
  };
  const { revision } = member;
  fanOut<MemberId, boolean>(
    others.map(({ id }) => id),
    (id, onResult) => peers.request(id, catchUpRequest, (response) => onResult(response?.status === 200)),
    (caughtUp) =>
      fetchPeerHashes(fetchDeps, target, (results) =>
        findAhead(member, results, (ahead) =>
          compareOutliers({ ...fetchDeps, member }, hashesOf(own, results, { revision, caughtUp, ahead }), finish),
        ),
      ),
  );
}

/**
 * Compares the members that are behind or ahead with each other, by the hash of their newest revision. If an entry is
 * applied meanwhile, different hashes prove nothing, and count as missing.
 */
function compareOutliers(
  deps: PeerHashDeps & Pick<HashRoundDeps, 'member'>,
  hashes: Hashes,
  done: (hashes: Hashes) => void,
): void {
  const { member } = deps;
  const outliers = deps.members.list().filter(({ id }) => (hashes.get(id) ?? 0) < 0);
  if (outliers.length < 2) return done(hashes);
  const { applied } = member;
  fetchPeerHashes({ ...deps, members: { list: () => outliers } }, 0, (results) => {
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

/** Checks whether a voter got a higher revision from the same entries. Costs no hashing in an idle cluster. */
export function probeAhead(deps: HashRoundDeps, ids: readonly MemberId[], done: (isAhead: boolean) => void): void {
  const { member, members } = deps;
  const targets = members.list().filter(({ id }) => ids.includes(id));
  fetchPeerHashes(fetchDepsOf(deps, targets), member.revision + 1, (results) =>
    findAhead(member, results, (ahead) => done(ahead.length > 0)),
  );
}

/** Builds the deps for `fetchPeerHashes`, with a silent logger because failed requests are common here. */
function fetchDepsOf({ member, peers }: HashRoundDeps, targets: readonly Member[]): PeerHashDeps {
  const { memberId, clusterId } = member;
  const members = { list: () => targets };
  return { memberId, clusterId, members, peers, log: silentLogger, requestTimeoutMs: hashTimeoutMs };
}

/** Finds the peers whose revision is still higher after this member has caught up through a read index. */
function findAhead(
  member: HashRoundDeps['member'],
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

function hashesOf(own: KvHash, results: readonly PeerHashResult[], { revision, caughtUp, ahead }: RevisionLag): Hashes {
  const hashOf = (result: PeerHashResult) => {
    const hash = comparableHash(own, result);
    if (hash !== undefined && hash !== own.hash) return hash;
    const isBehind = result.kind === 'hash' ? result.hash.current < revision : result.kind === 'futureRevision';
    if (isBehind && caughtUp.get(result.id) === true) return behindHash;
    if (ahead.includes(result.id)) return aheadHash;
    // A lagging member may be about to create the extra revisions too.
    return ahead.length > 0 && caughtUp.get(result.id) !== true ? undefined : hash;
  };
  return new Map(results.map((result) => [result.id, hashOf(result)]));
}

function comparableHash(own: KvHash, result: PeerHashResult): number | undefined {
  if (result.kind !== 'hash') return undefined;
  const { hash, compactRevision, revision } = result.hash;
  return revision === own.revision && compactRevision === own.compactRevision ? hash : undefined;
}
