/**
 * Decides whether a member may start on the data that it has. Usually it may, without asking anyone. Two kinds of
 * directory need the peers' word:
 *
 * - One that was just restored from a backup. The member may have run since then, and would have forgotten the writes
 *   that it acknowledged. Or its cluster may still run without it. Or it was restored without its peers, so that each of
 *   them would serve a cluster of its own.
 * - One that has none of the peers that the flags name. It may be another cluster's volume, and clients would then get
 *   that cluster's data at this member's address.
 */
import type { ClusterId, MemberId } from '../base/ids.js';
import { type Caller, hasRun, sharesUrl } from './first-start.js';
import type { RunningCluster } from './joining.js';
import { hasStalePeerUrls, type Member } from './member.js';
import { quorumOf } from './readiness.js';

export interface StoredStart {
  readonly clusterId: ClusterId;
  readonly memberId: MemberId;
  /** The members that the directory lists, including its own. */
  readonly stored: readonly Member[];
  /** The members that `--initial-cluster` names. */
  readonly configured: readonly Member[];
  readonly advertisePeerUrls: readonly string[];
  /** The directory was restored from a backup, and has not seen an election since. */
  readonly isRestored: boolean;
}

export type PeerReport =
  | { readonly kind: 'running'; readonly cluster: RunningCluster }
  /** The peer was restored too, and waits like this member. */
  | { readonly kind: 'restored'; readonly clusterId: ClusterId }
  | { readonly kind: 'empty' };

export type StoredDecision =
  | { readonly kind: 'start' }
  /** The restored member has already run in `cluster`, as `own`. */
  | { readonly kind: 'restoredTwice'; readonly cluster: RunningCluster; readonly own: Member }
  /** The peers run another cluster. `own` is its member at this address. */
  | { readonly kind: 'otherCluster'; readonly cluster: RunningCluster; readonly own: Member | undefined }
  /** The restore has left out `missing`, without which the configured members have no majority. */
  | { readonly kind: 'restoredApart'; readonly missing: readonly Member[] }
  /** Too few of the peers have responded. */
  | { readonly kind: 'wait'; readonly pending: readonly Member[] };

export const storedPeers = ({ stored, memberId }: StoredStart): readonly Member[] =>
  stored.filter(({ id }) => id !== memberId);

const isHere = (start: StoredStart, member: Member): boolean =>
  sharesUrl(member, { peerUrls: start.advertisePeerUrls });

/** The peers whose reports the decision needs. Empty for an ordinary restart. */
export function peersToAsk(start: StoredStart): readonly Member[] {
  const peers = storedPeers(start);
  const named = start.configured.filter((member) => !isHere(start, member));
  const unknown = named.filter((member) => !peers.some((peer) => sharesUrl(peer, member)));
  if (start.isRestored) return [...peers, ...unknown];
  // Flags that do not list this member say nothing about its cluster.
  const listsThisMember = named.length < start.configured.length;
  return listsThisMember && unknown.length === named.length ? unknown : [];
}

/**
 * True for a sole member whose data is new to this address. Its flags may name no peer, as under kubeadm, so it listens
 * for a cluster that calls it.
 */
export const listensForCallers = (start: StoredStart): boolean =>
  (start.stored.length === 1 && start.isRestored) || isSoleFromElsewhere(start);

/** A directory that lists peers needs no such test, because it starts only at its listed address. */
const isSoleFromElsewhere = ({ stored, advertisePeerUrls }: StoredStart): boolean =>
  stored.length === 1 && stored.some((own) => hasStalePeerUrls(own, advertisePeerUrls));

/**
 * A cluster that can serve without this member has at least two others. A lone survivor must not keep a restored member
 * from starting.
 */
export const callersNeeded = 2;

/** Returns the callers that keep such a member from starting, or none. */
export function objectingCallers(start: StoredStart, callers: readonly Caller[]): readonly Caller[] {
  // A restore with the flags of a cluster's founder gets the ID of that cluster.
  const strangers = callers.filter(({ clusterId }) => start.isRestored || clusterId !== start.clusterId);
  return strangers.length < callersNeeded ? [] : strangers;
}

export function decideStoredStart(start: StoredStart, reports: ReadonlyMap<Member, PeerReport>): StoredDecision {
  const clusters = [...reports.values()].flatMap((report) => (report.kind === 'running' ? [report.cluster] : []));
  for (const cluster of clusters) {
    if (cluster.id === start.clusterId) {
      const own = cluster.members.find(({ id }) => id === start.memberId);
      if (start.isRestored && own !== undefined && hasRun(own)) return { kind: 'restoredTwice', cluster, own };
    } else if (clusters.filter(({ id }) => id === cluster.id).length >= objectorsNeeded(start, cluster))
      return { kind: 'otherCluster', cluster, own: cluster.members.find((member) => isHere(start, member)) };
  }
  if (!start.isRestored) {
    // Any running peer has a list that would show a member at this address.
    const silent = clusters.length === 0 && isSoleFromElsewhere(start) ? peersToAsk(start) : [];
    const pending = silent.filter((peer) => !reports.has(peer));
    return pending.length === 0 ? { kind: 'start' } : { kind: 'wait', pending };
  }
  const missing = missingMajority(start);
  if (missing !== undefined) return { kind: 'restoredApart', missing };
  const pending = pendingPeers(start, reports);
  return pending.length === 0 ? { kind: 'start' } : { kind: 'wait', pending };
}

/**
 * Returns the configured members that the directory lacks, if the rest are no majority. The missing ones could then
 * form a second cluster. A minority may be missing, because `--initial-cluster` often names members that were replaced.
 */
function missingMajority({ configured, stored }: StoredStart): readonly Member[] | undefined {
  // A single server may be restored with any name and URL.
  if (configured.length <= 1) return undefined;
  const missing = configured.filter(
    (member) => !stored.some((each) => each.name === member.name || sharesUrl(each, member)),
  );
  return configured.length - missing.length < quorumOf(configured.length) ? missing : undefined;
}

/** How many members of another cluster must be running to keep this member from starting. */
function objectorsNeeded(start: StoredStart, { members }: RunningCluster): number {
  const sharesPeer = members.some((member) => storedPeers(start).some((peer) => sharesUrl(peer, member)));
  if (!members.some((member) => isHere(start, member)) && !(start.isRestored && sharesPeer))
    return Number.POSITIVE_INFINITY;
  const isFromElsewhere = start.stored.some((member) => member.id === start.memberId && !isHere(start, member));
  // A minority that was left running after a restore must not keep the restored members from starting.
  return isFromElsewhere && !start.isRestored ? 1 : quorumOf(members.filter(({ isLearner }) => !isLearner).length);
}

/**
 * The peers that a restored member waits for. It cannot serve without a majority anyway, so it waits for one, whose
 * members would know of an earlier run. A peer without data knows nothing, so it counts only once all have responded.
 */
function pendingPeers(start: StoredStart, reports: ReadonlyMap<Member, PeerReport>): readonly Member[] {
  const isWitness = (peer: Member) => {
    const report = reports.get(peer);
    if (report?.kind === 'running') return report.cluster.id === start.clusterId;
    return report?.kind === 'restored' && report.clusterId === start.clusterId;
  };
  const others = storedPeers(start).filter((peer) => !isWitness(peer));
  if (start.stored.length - others.length >= quorumOf(start.stored.length)) return [];
  return others.filter((peer) => reports.get(peer)?.kind !== 'empty');
}
