/** Matches the members named by the flags with those of a running cluster, by their peer URLs. */
import { type Parsed, parsed, refused } from '../base/go-text.js';
import { type ClusterId, idToHex } from '../base/ids.js';
import { apiVersion, joinedVersionMin, minClusterVersion } from '../base/version.js';
import type { Named } from './initial.js';
import type { Member } from './member.js';
import { differenceOf, type Resolve } from './same-urls.js';
import { compareVersions, minorOf, parseVersion, type Version } from './version.js';

/** A cluster as described by one of its members. */
export interface RunningCluster {
  readonly id: ClusterId;
  readonly members: readonly Member[];
}

/** Returns the member of the running cluster that this server is. */
export function memberAmong({ own, members }: Named, existing: RunningCluster, resolve: Resolve): Parsed<Member> {
  const wrong = (why: string) => refused(`error validating peerURLs ${printCluster(existing)}: ${why}`);
  if (existing.members.length !== members.length) return wrong('member count is unequal');
  const ids = new Map<Member, Member>();
  for (const member of [...existing.members].sort((a, b) => (a.id < b.id ? -1 : 1))) {
    let why: string | undefined = '';
    for (const named of members) {
      why = differenceOf(member.peerUrls, named.peerUrls, resolve);
      if (why !== undefined) continue;
      ids.set(named, member);
      break;
    }
    if (why === undefined) continue;
    const shown = `(${idToHex(member.id)}, [${member.peerUrls.join(' ')}])`;
    return wrong(`PeerURLs: no match found for existing member ${shown}, last resolver error (${why})`);
  }
  const found = ids.get(own);
  return found === undefined ? wrong(`${own.name} is none of the members`) : parsed(found);
}

/** Formats the cluster as Go does, because error texts contain it. */
function printCluster({ id, members }: RunningCluster): string {
  const shown = members.map(({ id, peerUrls, isLearner, name, clientUrls }) => {
    const raft = `RaftAttributes:{PeerURLs:[${peerUrls.join(' ')}] IsLearner:${isLearner}}`;
    return `&{ID:${idToHex(id)} ${raft} Attributes:{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}}`;
  });
  return `{ClusterID:${idToHex(id)} Members:[${shown.join(' ')}] RemovedMemberIDs:[]}`;
}

/** The versions that a joining member has learned from another member, if any. */
export interface SeenVersion {
  readonly id: Member['id'];
  readonly clusterVersion: string | undefined;
  readonly serverVersion: string | undefined;
}

/**
 * Returns why a server of this version cannot join a cluster with such members, with the details to log. Returns
 * undefined if it can.
 */
export function incompatibility(seen: readonly SeenVersion[], downgrading: boolean): Incompatibility | undefined {
  const own = minorOf(parseVersion(apiVersion) as Version);
  // A cluster that is being downgraded accepts only servers of the target version.
  const lowest = downgrading ? { ...own, minor: own.minor + 1 } : (parseVersion(joinedVersionMin) as Version);
  const highest = downgrading ? lowest : own;
  let compatible = false;
  for (const { id, clusterVersion, serverVersion } of seen) {
    // A cluster keeps the lowest version until all founders have started, and a new member reports it while it replays
    // the log. Then only the server's own version shows whether it would survive this member's entries.
    const isUndecided = clusterVersion === minClusterVersion;
    const version = parseVersion((isUndecided ? serverVersion : clusterVersion) ?? '');
    if (version === undefined || (isUndecided && downgrading)) continue;
    const tooLow = compareVersions(version, lowest) < 0;
    const tooHigh = !isUndecided && compareVersions(highest, version) < 0;
    if (tooLow || tooHigh) return { id, clusterVersion, bound: tooLow ? 'low' : 'high' };
    compatible = true;
  }
  return compatible ? undefined : { bound: 'unknown' };
}

export type Incompatibility =
  | { readonly bound: 'unknown' }
  | { readonly bound: 'low' | 'high'; readonly id: Member['id']; readonly clusterVersion: string | undefined };
