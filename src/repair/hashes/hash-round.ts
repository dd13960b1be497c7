/**
 * One round of comparing this member's hash with those of its peers, through etcd's own `/members/hashkv`. This is the
 * only place where a running member decides whether a peer's hash agrees with its own.
 *
 *     hash-check.ts   the check that is on by default  ->  revision-counts.ts  -+
 *                                                                              +->  runRound
 *     etcd-checks.ts  the checks that etcd's flags enable  --------------------+
 *
 * The callers decide when a round runs, whom it asks, and what follows from a difference.
 */
import { type Logger, silentLogger } from '../../base/logger.js';
import type { Member } from '../../cluster/member.js';
import { fetchPeerHashes, type PeerHashResult } from '../../member/peers/peer-hashes.js';
import type { MemberApi } from '../../member/ports/member-api.js';
import type { Peers } from '../../member/ports/peers.js';
import type { KvHash } from '../../mvcc/compaction-hashes.js';

/** Hashing 8 GiB on a slow disk takes minutes. */
const hashTimeoutMs = 5 * 60_000;

export interface RoundDeps {
  readonly member: Pick<MemberApi, 'memberId' | 'clusterId'>;
  readonly peers: Pick<Peers, 'request'>;
}

export interface HashRequest {
  /** The members to ask. This member is skipped if it is among them. */
  readonly targets: readonly Member[];
  /** The revision to hash. With 0, each member hashes its own newest revision. */
  readonly revision: number;
  readonly timeoutMs?: number;
  /** Receives a warning for each request that fails. By default there is none, because a lagging peer fails often. */
  readonly log?: Logger;
}

/** A peer's response. `comparable` is its hash if that covers the same history as this member's. */
export type ComparedPeer = PeerHashResult & { readonly comparable: number | undefined; readonly differs: boolean };

export function runRound(
  deps: RoundDeps,
  own: KvHash,
  request: HashRequest,
  done: (peers: readonly ComparedPeer[]) => void,
): void {
  const compare = (result: PeerHashResult): ComparedPeer => {
    const comparable = result.kind === 'hash' && areComparable(own, result.hash) ? result.hash.hash : undefined;
    return { ...result, comparable, differs: comparable !== undefined && comparable !== own.hash };
  };
  requestHashes(deps, request, (results) => done(results.map(compare)));
}

/**
 * Whether two members with the same data must have equal hashes.
 *
 * A hash covers the history from the last compaction up to a revision. Members apply a compaction at different times,
 * so for a moment one of them hashes revisions that the other has dropped.
 *
 * If no key is alive, the hash also covers whatever a compaction has yet to drop. It then differs between a member that
 * has finished the compaction and one that is still at it. etcd raises a false alarm in that case.
 */
export function areComparable(own: KvHash, other: KvHash): boolean {
  const coversSameHistory = own.revision === other.revision && own.compactRevision === other.compactRevision;
  return coversSameHistory && own.hasNoKeys !== true;
}

/** Fetches the peers' hashes without comparing them. Calls `done` when each peer has responded or timed out. */
export function requestHashes(
  { member: { memberId, clusterId }, peers }: RoundDeps,
  { targets, revision, timeoutMs = hashTimeoutMs, log = silentLogger }: HashRequest,
  done: (results: readonly PeerHashResult[]) => void,
): void {
  const members = { list: () => targets };
  fetchPeerHashes({ memberId, clusterId, members, peers, log, requestTimeoutMs: timeoutMs }, revision, done);
}
