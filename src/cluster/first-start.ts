/**
 * Decides how a member with an empty data directory starts. It is either new or has lost its disk, and only its peers can
 * tell which. A member that came back under its old ID would have forgotten its votes and the writes that it acknowledged,
 * so the cluster could elect two leaders or lose a write.
 *
 * Every member publishes its client URLs through the log when it first runs. So it has run before if any peer's member
 * list has those URLs. It is new if the URLs are missing from a quorum-confirmed list, or from every peer's list.
 * `docs/internals/decisions/first-start.md` has the argument.
 *
 * Invariant: nothing is inferred from a peer that does not respond.
 */
import type { ClusterId } from '../base/ids.js';
import { clusterIdOf } from './ids.js';
import type { InitialCluster } from './initial.js';
import type { RunningCluster } from './joining.js';
import type { Member } from './member.js';
import { quorumOf } from './readiness.js';

export type PeerState =
  /** The peer has no data either. `plannedId` is the cluster that it would create, or undefined if it only joins. */
  | { readonly kind: 'empty'; readonly plannedId: ClusterId | undefined }
  /** `isCurrent`: a quorum has confirmed that the list of members is not stale. */
  | { readonly kind: 'running'; readonly cluster: RunningCluster; readonly isCurrent: boolean };

export interface FirstStart extends InitialCluster {
  /** `--initial-cluster-state` is `new`. */
  readonly mayCreate: boolean;
  /**
   * `--replace-lost-member`. Without it, a majority of empty members creates the cluster while the rest is absent, as
   * in etcd. The absent members may hold the only copy of an existing cluster. The flag is for members that are
   * restarted with no operator present, so with it, a member creates a cluster only after every peer has responded.
   */
  readonly replacesLostMember: boolean;
  /** `--initial-cluster-token` is not the default. */
  readonly hasCustomToken: boolean;
}

export type Decision =
  /** This member is one of the founders of the cluster that its flags describe. */
  | { readonly kind: 'create' }
  /** The cluster expects this member as `own`, which has never run. */
  | { readonly kind: 'join'; readonly cluster: RunningCluster; readonly own: Member }
  /** This member has run before, as `own`. */
  | { readonly kind: 'lost'; readonly cluster: RunningCluster; readonly own: Member }
  /** The cluster runs, and this member is not among its voters. Only with `replacesLostMember`. */
  | { readonly kind: 'outside'; readonly cluster: RunningCluster }
  /** The responses prove nothing yet. `pending` lists the peers whose response could decide. */
  | { readonly kind: 'wait'; readonly pending: readonly Member[] };

export const hasRun = ({ clientUrls }: Member): boolean => clientUrls.length > 0;

export const sharesUrl = (a: Member, b: Member): boolean => a.peerUrls.some((url) => b.peerUrls.includes(url));

/** Finds `own` in a running cluster. Its id differs if it was added later, and its URL if it has moved. */
export function findOwn(own: Member, members: readonly Member[], byName: boolean): Member | undefined {
  const sameName = byName ? members.filter(({ name }) => name === own.name) : [];
  return (
    members.find((member) => sharesUrl(member, own)) ??
    members.find(({ id }) => id === own.id) ??
    (sameName.length === 1 ? sameName[0] : undefined)
  );
}

export const clusterIdFrom = ({ members }: InitialCluster): ClusterId => clusterIdOf(members.map(({ id }) => id));

/** True if no member of the cluster has an ID that is derived from these flags. */
export const hasOtherIds = ({ members }: InitialCluster, cluster: RunningCluster): boolean =>
  !cluster.members.some(({ id }) => members.some((initial) => initial.id === id));

/**
 * True if the flags describe a different, new cluster with another token. Added or restored members also have other
 * IDs, so this requires that `cluster` still consists of its founders, i.e. that its ID derives from their IDs.
 */
export function hasOtherToken(start: FirstStart, cluster: RunningCluster): boolean {
  if (!start.mayCreate || !start.hasCustomToken || start.replacesLostMember) return false;
  return hasOtherIds(start, cluster) && cluster.id === clusterIdOf(cluster.members.map(({ id }) => id));
}

/** Decides how to start. `states` holds each peer's latest response since this process started. */
export function decideFirstStart(start: FirstStart, states: ReadonlyMap<Member, PeerState>): Decision {
  const running = [...states.values()].filter((state) => state.kind === 'running');
  const views = running.map((state) => ({
    ...state,
    own: findOwn(start.own, state.cluster.members, start.replacesLostMember),
  }));
  for (const { cluster, own } of views)
    if (own !== undefined && hasRun(own) && !hasOtherToken(start, cluster)) return { kind: 'lost', cluster, own };
  const others = start.members.filter((member) => member !== start.own);
  const pending = others.filter((member) => !states.has(member));
  return start.replacesLostMember ? decideUnattended(start, states, views) : decideAsEtcd(start, views, pending);
}

interface PeerView {
  readonly cluster: RunningCluster;
  readonly isCurrent: boolean;
  readonly own: Member | undefined;
}

/** As in etcd, a majority may create the cluster on its own, but only if no peer reports that it has already run. */
function decideAsEtcd(start: FirstStart, views: readonly PeerView[], pending: readonly Member[]): Decision {
  const sameCluster = views.filter(({ cluster }) => cluster.id === clusterIdFrom(start));
  const { length } = start.members;
  const isUnused = !sameCluster.some(({ cluster }) => cluster.members.some(hasRun));
  const isNew =
    pending.length === 0 ||
    sameCluster.some(({ isCurrent }) => isCurrent) ||
    (isUnused && length - pending.length >= quorumOf(length));
  return isNew ? { kind: 'create' } : { kind: 'wait', pending };
}

/** Decides under `--replace-lost-member`. Requires a quorum-confirmed member list, or responses from all voters. */
function decideUnattended(
  start: FirstStart,
  states: ReadonlyMap<Member, PeerState>,
  views: readonly PeerView[],
): Decision {
  const plannedId = clusterIdFrom(start);
  const view = views.find(({ isCurrent }) => isCurrent) ?? views[0];
  if (view === undefined) {
    // All peers must agree on --initial-cluster. One that lists fewer members may create its cluster without this member,
    // which then has to join that cluster instead of creating a second one.
    const agrees = (state: PeerState | undefined) => state?.kind === 'empty' && state.plannedId === plannedId;
    const pending = start.members.filter((member) => member !== start.own && !agrees(states.get(member)));
    return pending.length === 0 && start.mayCreate ? { kind: 'create' } : { kind: 'wait', pending };
  }
  const { cluster, own, isCurrent } = view;
  if (own === undefined || own.isLearner) return { kind: 'outside', cluster };
  const hasResponded = (member: Member) => [...states.keys()].some((peer) => sharesUrl(peer, member));
  const pending = cluster.members.filter((member) => member !== own && !member.isLearner && !hasResponded(member));
  if (!isCurrent && pending.length > 0) return { kind: 'wait', pending };
  const isFounder = start.mayCreate && cluster.id === plannedId && own.id === start.own.id;
  return isFounder ? { kind: 'create' } : { kind: 'join', cluster, own };
}

/**
 * Returns the voters that have lost their data, if the others cannot form a quorum. Waiting is useless then. `empty`
 * are the members that are known to have no data.
 */
export function findLostMajority(members: readonly Member[], empty: readonly Member[]): readonly Member[] | undefined {
  const voters = members.filter(({ isLearner }) => !isLearner);
  const lost = voters.filter((voter) => hasRun(voter) && empty.some((member) => sharesUrl(member, voter)));
  return voters.length - lost.length < quorumOf(voters.length) ? lost : undefined;
}
