/** Converts the dashboard's cluster state into the input of the rules in `src/diagnosis/`. */

import { groupedBy } from '../../src/diagnosis/groups';
import type { ClusterState, MemberState } from '../../src/diagnosis/state';
import type { Expirations } from '../../src/diagnosis/vitals';
import type { Cluster, Member } from '../../src/http/ui-api/views';
import { fullNameOf, nameOf, viewsOf } from '../api/membership';
import { isLocal, isOnThisMachine } from '../components/connection';
import { slowSyncOf } from './syncs';
import { newestSecond, recordedIds, rowOf } from './time-series';

/**
 * Each member's last reported expiry times. They are kept because an expired certificate may be why it stopped
 * responding.
 */
const certificates = new Map<string, Expirations>();

export function stateOf(cluster: Cluster, leader: Member | undefined): ClusterState {
  const { members, alarms, compared } = cluster;
  const views = viewsOf(members);
  const total = (count: (id: string) => number) => members.reduce((all, { id }) => all + count(id), 0);
  const isBeside = isOnThisMachine(
    members.flatMap(({ clientUrls }) => clientUrls),
    globalThis.location?.origin ?? '',
  );
  return {
    // The browser's clock may be wrong.
    now: newestSecond.value,
    members: members.map((member) => memberState(member, leader, isBeside)),
    alarms,
    data:
      compared === null
        ? undefined
        : { groups: groupedBy(Object.keys(compared.hashes), (id) => compared.hashes[id]), unknown: [] },
    leaderChanges: leaderChanges(),
    failedWrites: total((id) => rowOf(id, 'failures').reduce<number>((all, count) => all + (count ?? 0), 0)),
    downgradeTo: views.find((view) => view.downgradeTo !== undefined)?.downgradeTo,
    keptVersion: views.find((view) => view.keptVersion !== undefined)?.keptVersion,
  };
}

/** Counts terms that any member saw with a leader, because a leader that restarts loses its own samples. */
function leaderChanges(): number {
  const terms = new Set(recordedIds().flatMap((id) => rowOf(id, 'leaderTerm').filter((term) => term !== null)));
  return Math.max(0, terms.size - 1);
}

function memberState(member: Member, leader: Member | undefined, isBeside: boolean): MemberState {
  const { id, name, isLearner, clientUrls, peerUrls, state, view, repair } = member;
  const [url = ''] = clientUrls;
  const known = {
    id,
    name: nameOf(member),
    fullName: fullNameOf(member),
    isLearner,
    isStarted: name !== '',
    endpoint: isBeside || !isLocal(url) ? url : 'URL',
    clientUrls,
    peerUrls,
  };
  if (state === 'silent')
    return { ...known, responds: false, repair, vitals: { certificates: certificates.get(id) ?? {} } };
  const following = { ...known, ...progressOf(id, leader), responds: true };
  if (view === null) return { ...following, hasLeader: leader !== undefined };
  const { program, revision, sizeBytes, inUseBytes, quotaBytes, vitals } = view;
  certificates.set(id, vitals?.certificates ?? {});
  return {
    ...following,
    version: program,
    hasLeader: leader !== undefined && view.leader !== null,
    revision,
    database: { sizeBytes, inUseBytes, quotaBytes: quotaBytes ?? 0 },
    recentSizes: rowOf(id, 'sizeBytes'),
    syncMs: slowSyncOf(id),
    repair: view.repair,
    vitals,
  };
}

type Progress = Pick<MemberState, 'behindEntries' | 'receivesSnapshot' | 'followerAckMs'>;

/** A member's replication progress, as reported by the leader. */
export function progressOf(id: string, leader: Member | undefined): Progress {
  const { followers = [], committed = 0 } = leader?.view ?? {};
  const follower = followers.find((each) => each.id === id && each.isActive);
  if (follower === undefined) return {};
  const { match, state, answerP99 } = follower;
  return {
    behindEntries: match === null ? undefined : Math.max(0, committed - match),
    receivesSnapshot: state === 'snapshot',
    followerAckMs: answerP99 ?? undefined,
  };
}
