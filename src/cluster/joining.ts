/** Matches the members named by the flags with those of a running cluster, by their peer URLs. */

import { type ClusterId, idToHex } from '../base/ids.js';
import { type Parsed, parsed, parseFailure } from '../base/text/go-text.js';
import { apiVersion, joinableVersionMin, minClusterVersion } from '../base/version.js';
import type { InitialCluster } from './initial.js';
import type { Member } from './member.js';
import { type Resolve, urlDifference } from './same-urls.js';
import { compareVersions, minorOf, parseVersion, type Version } from './version.js';

/** A cluster as described by one of its members. */
export interface RunningCluster {
  readonly id: ClusterId;
  readonly members: readonly Member[];
}

/** Finds this server in the running cluster's member list. */
export function findSelf({ own, members }: InitialCluster, existing: RunningCluster, resolve: Resolve): Parsed<Member> {
  const fail = (reason: string) => parseFailure(`error validating peerURLs ${formatCluster(existing)}: ${reason}`);
  if (existing.members.length !== members.length) return fail('member count is unequal');
  const runningByInitial = new Map<Member, Member>();
  for (const member of [...existing.members].sort((a, b) => (a.id < b.id ? -1 : 1))) {
    let reason: string | undefined = '';
    for (const initial of members) {
      reason = urlDifference(member.peerUrls, initial.peerUrls, resolve);
      if (reason !== undefined) continue;
      runningByInitial.set(initial, member);
      break;
    }
    if (reason === undefined) continue;
    const text = `(${idToHex(member.id)}, [${member.peerUrls.join(' ')}])`;
    return fail(`PeerURLs: no match found for existing member ${text}, last resolver error (${reason})`);
  }
  const found = runningByInitial.get(own);
  return found === undefined ? fail(`${own.name} is none of the members`) : parsed(found);
}

/** Formats the cluster as Go does, because error texts contain it. */
function formatCluster({ id, members }: RunningCluster): string {
  const text = members.map(({ id, peerUrls, isLearner, name, clientUrls }) => {
    const raft = `RaftAttributes:{PeerURLs:[${peerUrls.join(' ')}] IsLearner:${isLearner}}`;
    return `&{ID:${idToHex(id)} ${raft} Attributes:{Name:${name} ClientURLs:[${clientUrls.join(' ')}]}}`;
  });
  return `{ClusterID:${idToHex(id)} Members:[${text.join(' ')}] RemovedMemberIDs:[]}`;
}

/** The versions that a joining member has learned from another member, if any. */
export interface PeerVersion {
  readonly id: Member['id'];
  readonly clusterVersion: string | undefined;
  readonly serverVersion: string | undefined;
}

/** Checks that this server's version is compatible with the peers'. Returns the details to log if not. */
export function checkVersions(peers: readonly PeerVersion[], downgrading: boolean): Incompatibility | undefined {
  const own = minorOf(parseVersion(apiVersion) as Version);
  // A cluster that is being downgraded accepts only servers of the target version.
  const lowest = downgrading ? { ...own, minor: own.minor + 1 } : (parseVersion(joinableVersionMin) as Version);
  const highest = downgrading ? lowest : own;
  let compatible = false;
  for (const { id, clusterVersion, serverVersion } of peers) {
    // The cluster version is the minimum until all founders have started, and on a member that is replaying the log. In
    // that case, use the peer's server version to decide whether it can apply this member's entries.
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
