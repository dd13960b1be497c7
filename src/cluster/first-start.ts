/**
 * Decides what a member without data may do. It is either new or has lost its disk, and only the others can tell which.
 * If it came back under its old id, it would have forgotten its votes and the writes that it acknowledged.
 *
 * Every member publishes its client URLs through the log as soon as it runs. So a member is new if a current list of
 * members lacks its URLs, or if all other members say that theirs does. `docs/internals/decisions/first-start.md` has the argument.
 *
 * Invariant: a member that does not answer is never counted as having said anything.
 */
import type { ClusterId } from '../base/ids.js';
import { clusterIdOf } from './ids.js';
import type { Named } from './initial.js';
import type { RunningCluster } from './joining.js';
import type { Member } from './member.js';
import { quorumOf } from './readiness.js';

export type PeerState =
  /** It has no data either. `founds` is the cluster that its flags describe, unless it only wants to join one. */
  | { readonly kind: 'empty'; readonly founds: ClusterId | undefined }
  /** `isCurrent`: a quorum has confirmed that the list of members is not stale. */
  | { readonly kind: 'running'; readonly cluster: RunningCluster; readonly isCurrent: boolean };

export interface FirstStart extends Named {
  /** `--initial-cluster-state` is `new`. */
  readonly mayFound: boolean;
  /** `--replace-lost-member`. Nobody watches such a start, so it takes no risk that etcd's rule takes. */
  readonly replaces: boolean;
  /** `--initial-cluster-token` is not the default. */
  readonly hasOwnToken: boolean;
}

export type Verdict =
  | { readonly kind: 'found' }
  /** The cluster expects this member as `own`, which has never run. */
  | { readonly kind: 'join'; readonly cluster: RunningCluster; readonly own: Member }
  /** This member has run before, as `own`. */
  | { readonly kind: 'lost'; readonly cluster: RunningCluster; readonly own: Member }
  /** The cluster runs without a vote for this member. Only with `replaces`. */
  | { readonly kind: 'outside'; readonly cluster: RunningCluster }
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

export const foundedBy = ({ members }: Named): ClusterId => clusterIdOf(members.map(({ id }) => id));

/** True if no member of the cluster has an ID that these flags give. */
export const hasOtherIds = ({ members }: Named, cluster: RunningCluster): boolean =>
  !cluster.members.some(({ id }) => members.some((named) => named.id === id));

/**
 * True if the flags ask for a new cluster beside this one. Members that were added or restored have other IDs too, so
 * the cluster must still consist of its founders. Only then does its own ID follow from theirs.
 */
export function isOfOtherToken(start: FirstStart, cluster: RunningCluster): boolean {
  if (!start.mayFound || !start.hasOwnToken || start.replaces) return false;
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

/** As in etcd, a majority founds a cluster while the rest is absent. But only if none of them has seen it run. */
function checkAsEtcd(start: FirstStart, views: readonly View[], silent: readonly Member[]): Verdict {
  const ofOurs = views.filter(({ cluster }) => cluster.id === foundedBy(start));
  const { length } = start.members;
  const isUnused = !ofOurs.some(({ cluster }) => cluster.members.some(hasRun));
  const isNew =
    silent.length === 0 ||
    ofOurs.some(({ isCurrent }) => isCurrent) ||
    (isUnused && length - silent.length >= quorumOf(length));
  return isNew ? { kind: 'found' } : { kind: 'wait', silent };
}

function checkUnattended(start: FirstStart, answers: ReadonlyMap<Member, PeerState>, views: readonly View[]): Verdict {
  const founds = foundedBy(start);
  const view = views.find(({ isCurrent }) => isCurrent) ?? views[0];
  if (view === undefined) {
    // A member with another list may be about to found a smaller cluster, which this one then has to join.
    const agrees = (state: PeerState | undefined) => state?.kind === 'empty' && state.founds === founds;
    const silent = start.members.filter((member) => member !== start.own && !agrees(answers.get(member)));
    return silent.length === 0 && start.mayFound ? { kind: 'found' } : { kind: 'wait', silent };
  }
  const { cluster, own, isCurrent } = view;
  if (own === undefined || own.isLearner) return { kind: 'outside', cluster };
  const hasAnswered = (member: Member) => [...answers.keys()].some((asked) => sharesUrl(asked, member));
  const silent = cluster.members.filter((member) => member !== own && !member.isLearner && !hasAnswered(member));
  if (!isCurrent && silent.length > 0) return { kind: 'wait', silent };
  const isFounder = start.mayFound && cluster.id === founds && own.id === start.own.id;
  return isFounder ? { kind: 'found' } : { kind: 'join', cluster, own };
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
