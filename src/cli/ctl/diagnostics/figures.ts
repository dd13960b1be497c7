/** The figures and findings of `quoratectl top`, which it shows as a frame or as JSON. */
import { idToHex } from '../../../base/ids.js';
import type { ClusterUsage } from '../../../diagnosis/usage.js';
import { isReplica, quotaUsedBytesOf } from '../../../diagnosis/vitals.js';
import type { StatusResponse } from '../../../gen/api.js';
import type { AddConnectionFlags } from '../context/connection-flags.js';
import { syncMsOf } from './counter-sample.js';
import { compareRevisions } from './data-comparison.js';
import { diagnose, entriesBehind, memberIn, type Observation, quotaOf } from './diagnosis.js';
import type { MemberInfo } from './member-info.js';

export interface Sample extends Observation {
  /** When each unresponsive member last responded. */
  readonly lastResponseMs: ReadonlyMap<bigint, number>;
  /** The usage statistics, or the reason why they are unavailable. */
  readonly usage?: ClusterUsage | string | undefined;
  readonly ownCertificates?: Readonly<Record<string, number>> | undefined;
}

/** What the rules of `doctor` need, as of the last sample. */
export function observedIn(samples: readonly Sample[]) {
  const { members, ownCertificates = {} } = samples.at(-1) as Sample;
  const data = compareRevisions(samples.at(-2)?.members ?? [], members);
  return { members, data, earlier: samples.slice(0, -1), ownCertificates };
}

export const termOf = ({ members }: Sample): number =>
  Math.max(0, ...members.map(({ status }) => status?.raftTerm ?? 0));

export const maxRevision = (members: readonly MemberInfo[]): number =>
  Math.max(0, ...members.map(({ status }) => status?.header?.revision ?? 0));

/** The write rate between two samples. It is clamped at 0, because a sample without responses has revision 0. */
export const changesPerSecond = (now: Sample, before: Sample): number =>
  maxRevision(before.members) === 0
    ? 0
    : Math.max(0, ((maxRevision(now.members) - maxRevision(before.members)) * 1000) / (now.atMs - before.atMs));

/** The figures of a member that has responded with `status`. */
export function statusFigures(member: MemberInfo, status: StatusResponse, now: Sample, before: Sample | undefined) {
  const earlier = memberIn(before, member.id);
  const seconds = (now.atMs - (before?.atMs ?? 0)) / 1000;
  // Check the term, because a partitioned leader may not know that it was replaced.
  const isLeader = status.leader === member.id && status.raftTerm === termOf(now);
  return {
    role: isLeader ? 'leader' : isReplica(member) ? 'replica' : status.isLearner ? 'learner' : 'follower',
    entriesBehind: entriesBehind(member, now.members),
    entriesPerSecond: earlier?.status ? (status.raftAppliedIndex - earlier.status.raftAppliedIndex) / seconds : 0,
    responseMs: member.tookMs,
    syncMs: syncMsOf(member.counters, earlier?.counters),
    dataBytes: status.dbSizeInUse,
    quotaUsedBytes: quotaUsedBytesOf({ sizeBytes: status.dbSize, vitals: member.vitals }),
    quotaBytes: quotaOf(member),
    version: status.version,
  };
}

/** The CPU time per second since the sample before. Undefined if that is unknown, or the member has restarted. */
export function coresOf({ id, vitals }: MemberInfo, now: Sample, before: Sample | undefined): number | undefined {
  const cpuSeconds = (vitals?.cpuSeconds ?? -Infinity) - (memberIn(before, id)?.vitals?.cpuSeconds ?? Infinity);
  return cpuSeconds >= 0 ? (cpuSeconds * 1000) / (now.atMs - (before?.atMs ?? 0)) : undefined;
}

/** The output of `top -w json`. A figure that is unknown is left out. */
export function topJson(samples: readonly Sample[], addFlags?: AddConnectionFlags): object {
  const [now, before] = [samples.at(-1) as Sample, samples.at(-2)];
  return {
    term: termOf(now),
    revision: maxRevision(now.members),
    changesPerSecond: before && changesPerSecond(now, before),
    members: now.members.map((member) => {
      const { id, name, status, fault, vitals = {} } = member;
      return {
        id: idToHex(id),
        name,
        ...(status === undefined ? { error: fault } : statusFigures(member, status, now, before)),
        cores: coresOf(member, now, before),
        residentBytes: vitals.residentBytes,
        memoryLimitBytes: vitals.memoryLimitBytes,
        diskAvailableBytes: vitals.diskSizeBytes ? vitals.diskAvailableBytes : undefined,
        threadShares: vitals.threadShares,
      };
    }),
    findings: diagnose(observedIn(samples), addFlags),
    ...(typeof now.usage === 'object' ? now.usage : { usageError: now.usage ?? 'no response in time' }),
  };
}
