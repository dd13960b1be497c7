/**
 * Decides how a member with an empty data directory starts. It is either new or has lost its disk, and only its peers can
 * tell which. A member that came back under its old ID would have forgotten its votes and the writes that it acknowledged,
 * so the cluster could elect two leaders or lose a write.
 *
 * Every member publishes its client URLs through the log when it first runs. So it has run before if any peer's member
 * list has those URLs. It is new if a list that a quorum has confirmed lacks them, or if the lists of all peers do.
 * `docs/internals/decisions/first-start.md` has the argument.
 *
 * Invariant: a peer that does not answer is never counted as having said anything.
 */
import type { ClusterId } from '../base/ids.js';
import { clusterIdOf } from './ids.js';
import type { Named } from './initial.js';
import type { RunningCluster } from './joining.js';
import type { Member } from './member.js';
import { quorumOf } from './readiness.js';

export type PeerState =
  /** It has no data either. `founds` is the cluster that its flags would create, or undefined if it only wants to join one. */
  | { readonly kind: 'empty'; readonly founds: ClusterId | undefined }
  /** `isCurrent`: a quorum has confirmed that the list of members is not stale. */
  | { readonly kind: 'running'; readonly cluster: RunningCluster; readonly isCurrent: boolean };

export interface FirstStart extends Named {
  /** `--initial-cluster-state` is `new`. */
  readonly mayCreate: boolean;
  /**
   * `--replace-lost-member`. Without it, a majority of empty members creates the cluster while the rest is absent, as in
   * etcd. The absent members may hold the only copy of an existing cluster. The flag is for members that are restarted
   * with no operator present, so with it, a member creates a cluster only after every peer has answered.
   */
  readonly replaces: boolean;
  /** `--initial-cluster-token` is not the default. */
  readonly hasOwnToken: boolean;
}

export type Verdict =
  /** This member is one of the founders of the cluster that its flags describe. */
  | { readonly kind: 'create' }
  /** The cluster expects this member as `own`, which has never run. */
  | { readonly kind: 'join'; readonly cluster: RunningCluster; readonly own: Member }
  /** This member has run before, as `own`. */
  | { readonly kind: 'lost'; readonly cluster: RunningCluster; readonly own: Member }
  /** The cluster runs, and this member is not among its voters. Only with `replaces`. */
  | { readonly kind: 'outside'; readonly cluster: RunningCluster }
  /** The answers prove nothing yet. `silent` are the peers whose answer could decide. */
  | { readonly kind: 'wait'; readonly silent: readonly Member[] };

export const hasRun = ({ clientUrls }: Member): boolean => clientUrls.length > 0;

export const sharesUrl = (a: Member, b: Member): boolean => a.peerUrls.some((url) => b.peerUrls.includes(url));

/** Finds `own` in a running cluster. Its id differs if it was added later, and its URL if it has moved. */
export function entryOf(own: Member, members: readonly Member[], byName: boolean): Member | undefined {
  const namesakes = byName ? members.filter(({ name }) => name === own.name) : [];
  return (
    members.find((member) => sharesUrl(member, own)) ??
    members.find(({ id }) => id === own.id) ??
    (namesakes.length === 1 ? namesakes[0] : undefined)
  );
}

export const clusterIdFrom = ({ members }: Named): ClusterId => clusterIdOf(members.map(({ id }) => id));

/** True if no member of the cluster has an ID that these flags give. */
export const hasOtherIds = ({ members }: Named, cluster: RunningCluster): boolean =>
  !cluster.members.some(({ id }) => members.some((named) => named.id === id));

/**
 * True if the flags ask for a new cluster beside this one. Members that were added or restored have other IDs too, so
 * the cluster must still consist of its founders. Only then does its own ID follow from theirs.
 */
export function isOfOtherToken(start: FirstStart, cluster: RunningCluster): boolean {
  if (!start.mayCreate || !start.hasOwnToken || start.replaces) return false;
  return hasOtherIds(start, cluster) && cluster.id === clusterIdOf(cluster.members.map(({ id }) => id));
}

/** `answers` has what each of the other members has last said since this process started. */
export function checkFirstStart(start: FirstStart, answers: ReadonlyMap<Member, PeerState>): Verdict {
  const running = [...answers.values()].filter((state) => state.kind === 'running');
  const views = running.map((state) => ({ ...state, own: entryOf(start.own, state.cluster.members, start.replaces) }));
  for (const { cluster, own } of views)
    if (own !== undefined && hasRun(own) && !isOfOtherToken(start, cluster)) return { kind: 'lost', cluster, own };
  const others = start.members.filter((member) => member !== start.own);
  const silent = others.filter((member) => !answers.has(member));
  return start.replaces ? checkUnattended(start, answers, views) : checkAsEtcd(start, views, silent);
}

interface View {
  readonly cluster: RunningCluster;
  readonly isCurrent: boolean;
  readonly own: Member | undefined;
}

/** As in etcd, a majority may create the cluster while the rest is absent. Unlike in etcd, none of them may have seen it run. */
function checkAsEtcd(start: FirstStart, views: readonly View[], silent: readonly Member[]): Verdict {
  const ofOurs = views.filter(({ cluster }) => cluster.id === clusterIdFrom(start));
  const { length } = start.members;
  const isUnused = !ofOurs.some(({ cluster }) => cluster.members.some(hasRun));
  const isNew =
    silent.length === 0 ||
    ofOurs.some(({ isCurrent }) => isCurrent) ||
    (isUnused && length - silent.length >= quorumOf(length));
  return isNew ? { kind: 'create' } : { kind: 'wait', silent };
}

/** With `--replace-lost-member`. It acts only on a confirmed member list, or on the answers of all voters. */
function checkUnattended(start: FirstStart, answers: ReadonlyMap<Member, PeerState>, views: readonly View[]): Verdict {
  const founds = clusterIdFrom(start);
  const view = views.find(({ isCurrent }) => isCurrent) ?? views[0];
  if (view === undefined) {
    // All peers must agree on --initial-cluster. One that lists fewer members may create its cluster without this member,
    // which then has to join that cluster instead of creating a second one.
    const agrees = (state: PeerState | undefined) => state?.kind === 'empty' && state.founds === founds;
    const silent = start.members.filter((member) => member !== start.own && !agrees(answers.get(member)));
    return silent.length === 0 && start.mayCreate ? { kind: 'create' } : { kind: 'wait', silent };
  }
  const { cluster, own, isCurrent } = view;
  if (own === undefined || own.isLearner) return { kind: 'outside', cluster };
  const hasAnswered = (member: Member) => [...answers.keys()].some((asked) => sharesUrl(asked, member));
  const silent = cluster.members.filter((member) => member !== own && !member.isLearner && !hasAnswered(member));
  if (!isCurrent && silent.length > 0) return { kind: 'wait', silent };
  const isFounder = start.mayCreate && cluster.id === founds && own.id === start.own.id;
  return isFounder ? { kind: 'create' } : { kind: 'join', cluster, own };
}

/**
 * Returns the voters that have lost their data if the rest is no quorum. Waiting is useless then. `empty` are the
 * members that are known to have no data.
 */
export function lostMajority(members: readonly Member[], empty: readonly Member[]): readonly Member[] | undefined {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const lost = voters.filter((voter) => hasRun(voter) && empty.some((member) => sharesUrl(member, voter)));
  return voters.length - lost.length < quorumOf(voters.length) ? lost : undefined;
}
