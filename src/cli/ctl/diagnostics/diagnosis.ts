/** Applies the rules of `src/diagnosis/` to what `quoratectl` has found out about a cluster. */

import { idToHex } from '../../../base/ids.js';
import { withoutCredentials } from '../../../base/text/redact.js';
import { visibleText } from '../../../base/text/visible-text.js';
import { joinableVersionMin } from '../../../base/version.js';
import { unfinalizedVersion } from '../../../cluster/version.js';
import { diagnose as applyRules } from '../../../diagnosis/diagnose.js';
import type { ClusterState, MemberState } from '../../../diagnosis/state.js';
import { isReplica } from '../../../diagnosis/vitals.js';
import { AlarmType } from '../../../gen/api.js';
import type { AddConnectionFlags } from '../context/connection-flags.js';
import { stuckWritesOf, syncMsOf } from './counter-sample.js';
import type { Comparison } from './data-comparison.js';
import { type Finding, formatFinding } from './finding-text.js';
import { alarmsIn, type MemberInfo, withoutForeign } from './member-info.js';

/** The state of all members at one point in time. */
export interface Observation {
  readonly atMs: number;
  readonly members: readonly MemberInfo[];
}

export interface ClusterObservations {
  readonly members: readonly MemberInfo[];
  /** The result of comparing the members' data, if that was done. */
  readonly data?: Comparison;
  /** Earlier observations for detecting trends, about a second apart and oldest first. */
  readonly earlier?: readonly Observation[];
  readonly hasAuth?: boolean | undefined;
  readonly ownCertificates?: Readonly<Record<string, number>>;
  /** The current Unix time in seconds. Defaults to the system clock. */
  readonly now?: number;
}

/** Returns the findings, sanitized for the terminal because names, URLs and versions come from the members. */
export function diagnose(observations: ClusterObservations, addFlags?: AddConnectionFlags): readonly Finding[] {
  const sanitize = (line: string) => visibleText(withoutCredentials(line));
  return applyRules(stateOf(observations))
    .map((found) => formatFinding(found, addFlags))
    .map(({ level, text, remedy }) => ({ level, text: sanitize(text), remedy: remedy.map(sanitize) }));
}

export function stateOf(observations: ClusterObservations): ClusterState {
  const { members, data, earlier = [], ownCertificates = {}, now = Date.now() / 1000 } = observations;
  const idOf = ({ id }: MemberInfo) => idToHex(id);
  const own = withoutForeign(members);
  const downgrade = own.find(({ status }) => status?.downgradeInfo?.enabled)?.status?.downgradeInfo;
  const increaseOf = (counter: 'leaderChanges' | 'failedWrites') =>
    members.map(({ id, counters }) => {
      const first = earlier
        .map((observation) => memberIn(observation, id)?.counters?.[counter])
        .find((each) => each !== undefined);
      return first === undefined ? 0 : Math.max(0, (counters?.[counter] ?? 0) - first);
    });
  return {
    now,
    members: members.map((member) => memberState(member, members, earlier)),
    alarms: alarmsIn(members).map(({ memberID, alarm }) => ({
      member: idToHex(memberID),
      alarm: alarm === AlarmType.NOSPACE ? 'NOSPACE' : 'CORRUPT',
    })),
    data: data && {
      groups: data.groups.map((group) => group.map(idOf)),
      unknown: data.unknown.map(({ member, error }) => ({ member: idOf(member), error })),
    },
    // A replica counts a leader change whenever it reconnects.
    leaderChanges: Math.max(0, ...increaseOf('leaderChanges').filter((_, i) => !isReplica(members[i] ?? null))),
    failedWrites: increaseOf('failedWrites').reduce((sum, count) => sum + count, 0),
    hasAuth: observations.hasAuth,
    downgradeTo: downgrade?.targetVersion,
    keptVersion: keptVersionOf(own),
    ownCertificates,
  };
}

export const memberIn = (observation: Observation | undefined, id: bigint) =>
  observation?.members.find((member) => member.id === id);

function memberState(member: MemberInfo, members: readonly MemberInfo[], earlier: readonly Observation[]): MemberState {
  const { id, name, isLearner, isStarted, endpoint, peerUrls, fault, clusterId, status, tookMs, counters, vitals } =
    member;
  const known = { name, isLearner, isStarted, endpoint, peerUrls, error: fault, vitals, repair: member.repair };
  const base = { ...known, clientUrls: member.clientUrls, id: idToHex(id), clusterId: clusterId?.toString() };
  if (status === undefined) return { ...base, responds: false, isLoginSlow: member.isLoginSlow === true };
  const before = memberIn(earlier.at(-1), id)?.counters;
  return {
    ...base,
    responds: true,
    version: status.version,
    hasLeader: status.leader !== 0n,
    revision: status.header?.revision,
    database: { sizeBytes: status.dbSize, inUseBytes: status.dbSizeInUse, quotaBytes: quotaOf(member) },
    recentSizes: [...earlier.map((observation) => memberIn(observation, id)?.status?.dbSize ?? null), status.dbSize],
    behindEntries: entriesBehind(member, members),
    responseMs: tookMs,
    syncMs: syncMsOf(counters, before),
    stuckWrites: stuckWritesOf(counters, before),
  };
}

/** Before 3.6, etcd reports its quota only as a metric. */
export const quotaOf = ({ status, vitals }: MemberInfo): number =>
  Math.max(0, status?.dbSizeQuota || (vitals?.quotaBytes ?? 0));

export function entriesBehind({ status, clusterId }: MemberInfo, members: readonly MemberInfo[]): number {
  const committed = members.map((each) => (each.clusterId === clusterId ? (each.status?.raftIndex ?? 0) : 0));
  return Math.max(0, Math.max(...committed) - (status?.raftAppliedIndex ?? 0));
}

/** Returns the etcd version that an unfinalized migration holds the cluster at. An empty storage version means 3.5. */
function keptVersionOf(members: readonly MemberInfo[]): string | undefined {
  const statuses = members.flatMap(({ status }) => status ?? []);
  const [kept, ...others] = statuses.map(({ version, storageVersion, downgradeInfo }) =>
    unfinalizedVersion(version, undefined) === undefined
      ? unfinalizedVersion(storageVersion || joinableVersionMin, downgradeInfo)
      : undefined,
  );
  // A new cluster has no version until all members have responded.
  return statuses.length < members.length || others.includes(undefined) ? undefined : kept;
}
