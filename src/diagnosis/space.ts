/** Rules about resources: the quota, the disk, uncompacted revisions, memory and file descriptors. */

import { shellCommand } from '../base/text/shell-word.js';
import { broken, type Finding, risky } from './finding.js';
import { canCommit } from './membership.js';
import { type ClusterState, type Database, type MemberState, type Members, namesOf, revisionOf } from './state.js';
import type { Values } from './template.js';
import { thresholds } from './thresholds.js';
import { isReplica, quotaUsedBytesOf, type Vitals } from './vitals.js';

export function spaceFindings(cluster: ClusterState): Finding[] {
  const { members, alarms } = cluster;
  const revision = revisionOf(members);
  const full = alarms.filter(({ alarm }) => alarm === 'NOSPACE').map(({ member }) => member);
  const short = full.length > 0 ? shortMembers(members, full) : [];
  const quota = full.length > 0 ? alarmFindings(cluster, full, short) : growthFindings(members, revision);
  const hasDiskAlarm = (member: MemberState) => short.includes(member) && !isMemoryCause(member);
  // Rejection of new keys is worth reporting only while other writes succeed.
  const acceptsUpdates = full.length === 0 && canCommit(members);
  return [
    ...quota,
    ...members
      .filter((each) => each.vitals?.waitsForSpace === 1 || (isDiskLow(each) && !hasDiskAlarm(each)))
      .map((each) => {
        const values = diskValues(each, revision);
        if (each.vitals?.waitsForSpace === 1) return broken('diskWaits', values);
        const isCause = acceptsUpdates && rejectsGrowth(each, 'diskPressure');
        return isCause ? broken('diskRefuses', values) : risky('diskLow', values);
      }),
    ...members
      .filter((each) => !(short.includes(each) && isMemoryCause(each)))
      .flatMap((each) => memoryFindings(each, acceptsUpdates)),
    ...leaseFindings(members),
    ...members.flatMap(unusedSpaceFindings),
    ...compactionFindings(cluster, revision),
  ];
}

/** A member's database, with the size that counts against its quota. */
const quotaUsageOf = ({ database, vitals }: MemberState): Database | undefined =>
  database && { ...database, sizeBytes: quotaUsedBytesOf({ ...database, vitals }) };

export const quotaShareOf = (database: Database | undefined): number =>
  database?.quotaBytes ? database.sizeBytes / database.quotaBytes : 0;

const isNearQuota = (member: MemberState): boolean => quotaShareOf(quotaUsageOf(member)) >= thresholds.quotaShare;

/** Whether a NOSPACE alarm is due to a full disk rather than the quota. A disk that only warns raises no alarm. */
const isDiskCause = (member: MemberState): boolean =>
  isDiskLow(member) && (member.vitals?.diskPressure ?? pressure.low) >= pressure.low && !isNearQuota(member);

/** The values of `quorate_memory_pressure` and `quorate_disk_pressure`. */
const pressure = { warning: 1, low: 2, full: 3 } as const;

const rejectsGrowth = ({ vitals = {} }: MemberState, resource: 'memoryPressure' | 'diskPressure'): boolean =>
  vitals.refusesGrowth === 1 && (vitals[resource] ?? 0) >= pressure.low;

const isMemoryCause = ({ vitals }: MemberState): boolean => vitals?.memoryPressure === pressure.full;

function memoryFindings(member: MemberState, acceptsUpdates: boolean): Finding[] {
  const { memoryPressure = 0 } = member.vitals ?? {};
  if (acceptsUpdates && rejectsGrowth(member, 'memoryPressure')) return [broken('stateRefuses', memoryValues(member))];
  return memoryPressure >= pressure.warning ? [risky('stateHigh', memoryValues(member))] : [];
}

/** Reports leases that fill memory. It names one member, because all have the same leases. */
function leaseFindings(members: Members): Finding[] {
  const member = members.find(
    ({ vitals: { memoryPressure = 0, leaseBytes = 0, stateBytes = 0 } = {} }) =>
      memoryPressure >= pressure.warning && reachesShare(leaseBytes, stateBytes, thresholds.leaseShare),
  );
  return member
    ? [risky('leasesFillMemory', { ...memoryValues(member), usedBytes: member.vitals?.leaseBytes ?? 0 })]
    : [];
}

const memoryValues = ({ name, vitals = {}, revision = 0 }: MemberState) => ({
  name,
  revision: String(revision),
  usedBytes: vitals.stateBytes ?? 0,
  limitBytes: vitals.stateBudgetBytes ?? 0,
});

/** The voters whose memory or disk explains a NOSPACE alarm. Its own member may have recovered, or have left. */
function shortMembers(members: Members, raiserIds: readonly string[]): Members {
  const short = members.filter((each) => !each.isLearner && (isMemoryCause(each) || isDiskCause(each)));
  const raisers = short.filter(({ id }) => raiserIds.includes(id));
  return raisers.length > 0 || members.some(isNearQuota) ? raisers : short;
}

/** The member whose database is closest to its quota. */
const fullestOf = (members: Members): MemberState | undefined =>
  members
    .filter(({ database }) => database !== undefined)
    .toSorted((a, b) => quotaShareOf(quotaUsageOf(b)) - quotaShareOf(quotaUsageOf(a)))[0];

/** Explains the NOSPACE alarms by the present figures, because an alarm records no cause and can outlast it. */
function alarmFindings({ members, alarms }: ClusterState, raiserIds: readonly string[], short: Members): Finding[] {
  const revision = revisionOf(members);
  const shortages = short.map((member) =>
    isMemoryCause(member)
      ? broken('stateFull', memoryValues(member))
      : broken('diskFull', diskValues(member, revision)),
  );
  const raisers = members.filter(({ id }) => raiserIds.includes(id));
  const fullest = fullestOf(members);
  const deletesWork = Number(canCommit(members) && alarms.every(({ alarm }) => alarm !== 'CORRUPT'));
  const values = { ...quotaValues(fullest, revision), deletesWork };
  const isExplained = short.length > 0 && raisers.every((member) => short.includes(member));
  if (fullest !== undefined && isNearQuota(fullest) && !isExplained) return [broken('noSpace', values), ...shortages];
  if (short.length > 0) return shortages;
  // The dashboard has no figures of etcd members, and an older etcd reports its quota only as a metric.
  const isUnmeasured = ({ responds, database, vitals }: MemberState) => responds && !database?.quotaBytes && !vitals;
  if (fullest === undefined || raisers.some(isUnmeasured))
    return [broken('noSpace', { ...quotaValues(undefined, revision), deletesWork })];
  // An unresponsive member has no metrics, but the other members' databases have about the same size.
  const absent = raisers.filter(({ responds }) => !responds);
  if (absent.length === raisers.length && absent.length > 0)
    return [broken('alarmOfAbsent', { ...values, name: namesOf(absent) })];
  return [broken('alarmLeftOver', { ...values, isOfStranger: Number(raisers.length === 0) })];
}

function quotaValues(member: MemberState | undefined, revision: number): Values {
  const { sizeBytes = 0, quotaBytes = 0 } = (member && quotaUsageOf(member)) ?? {};
  return { name: member?.name ?? '', sizeBytes, quotaBytes, revision: String(revision), ...reclaimValues(member) };
}

/**
 * Chooses how to free space. No metric has the size of the history, and even a few revisions can hold most of the
 * database. So a compaction comes first wherever one is possible, because it deletes no keys.
 */
function reclaimValues(member: MemberState | undefined): Values {
  const { database, revision = Infinity, vitals: { compactRevision = 0, autoCompaction = 0 } = {} } = member ?? {};
  const inUseShare = quotaShareOf(database && { ...database, sizeBytes: database.inUseBytes });
  const isFragmented = member !== undefined && isNearQuota(member) && inUseShare < thresholds.quotaShare;
  const oldRevisions = member && oldRevisionsOf(member);
  const isCompacted = !isFragmented && compactRevision >= revision;
  const compacts = !isFragmented && !isCompacted;
  const hasHistory = compacts && (oldRevisions ?? 0) > 0;
  const facts = { isFragmented, isCompacted, compacts, hasHistory, mayLackHistory: compacts && oldRevisions === 0 };
  const conditions = { ...facts, defragments: !isCompacted, mayAutoCompact: compacts && autoCompaction === 0 };
  return Object.fromEntries(Object.entries(conditions).map(([name, holds]) => [name, Number(holds)]));
}

/** Reports a database that is near its quota, or soon will be. It names only the worst member, as all are similar. */
function growthFindings(members: Members, revision: number): Finding[] {
  const fullest = fullestOf(members);
  if (fullest !== undefined && isNearQuota(fullest)) return [risky('nearlyFull', quotaValues(fullest, revision))];
  const [soonest] = members
    .map((member) => {
      const { sizeBytes = 0, quotaBytes = 0 } = quotaUsageOf(member) ?? {};
      const uncounted = (member.database?.sizeBytes ?? 0) - sizeBytes;
      const sizes = member.recentSizes?.map((size) => (size === null ? null : size - uncounted));
      return { member, leftSeconds: secondsUntilFull(sizes ?? [], quotaBytes) };
    })
    .toSorted((a, b) => a.leftSeconds - b.leftSeconds);
  if (soonest === undefined || soonest.leftSeconds >= thresholds.fullWithinSeconds) return [];
  return [risky('filling', { ...quotaValues(soonest.member, revision), leftSeconds: soonest.leftSeconds })];
}

const stepSeconds = 15;

/** Extrapolates the slower of the last two intervals, to ignore a single jump. `Infinity` if there is no growth. */
export function secondsUntilFull(sizes: readonly (number | null)[], quotaBytes: number): number {
  const [now, before, first] = [0, 1, 2].map((step) => sizes.at(-1 - step * stepSeconds) ?? null);
  if (now == null || before == null || first == null || quotaBytes <= 0) return Infinity;
  const bytesPerSecond = Math.min(now - before, before - first) / stepSeconds;
  return bytesPerSecond > 0 ? Math.max(0, quotaBytes - now) / bytesPerSecond : Infinity;
}

/** Whether free disk space is below the threshold, or too small to receive a snapshot of the database. */
export function isDiskLow({ vitals = {}, database }: Pick<MemberState, 'vitals' | 'database'>): boolean {
  const { diskAvailableBytes: freeBytes, diskSizeBytes = 0 } = vitals;
  if (freeBytes === undefined || diskSizeBytes <= 0) return false;
  if ((vitals.diskPressure ?? 0) >= pressure.low) return true;
  const freeBytesMin = Math.min(thresholds.diskFreeShare * diskSizeBytes, thresholds.diskFreeBytes);
  return freeBytes < Math.max(freeBytesMin, bytesOnDiskOf({ vitals, database }));
}

/** Prefers the compressed size, because `sizeBytes` counts uncompressed bytes. */
const bytesOnDiskOf = ({ vitals, database }: Pick<MemberState, 'vitals' | 'database'>): number =>
  vitals?.compressedBytes ?? database?.sizeBytes ?? 0;

function diskValues({ name, vitals = {}, database, repair }: MemberState, revision: number) {
  const { diskAvailableBytes: freeBytes = 0, diskSizeBytes: diskBytes = 0 } = vitals;
  const ifLarge = (bytes = 0) => (bytes >= thresholds.diskUserShare * diskBytes ? bytes : 0);
  // Do not suggest moving quarantined files during a repair, because they may be the last copy.
  const setAsideBytes = repair === undefined ? ifLarge(vitals.setAsideBytes) : 0;
  return {
    name,
    freeBytes,
    diskBytes,
    setAsideBytes,
    dataBytes: ifLarge(bytesOnDiskOf({ vitals, database })),
    revision: String(revision),
  };
}

function unusedSpaceFindings(member: MemberState): Finding[] {
  const { name, endpoint, database } = member;
  // A learner rejects a defragmentation.
  if (member.isLearner && !isReplica(member)) return [];
  const { sizeBytes = 0, inUseBytes = 0 } = database ?? {};
  const unusedBytes = sizeBytes - inUseBytes;
  if (sizeBytes <= thresholds.unusedFileBytes || unusedBytes <= sizeBytes * thresholds.unusedShare) return [];
  return [
    risky('unusedSpace', { name, unusedBytes, command: shellCommand('quoratectl defrag', { endpoints: endpoint }) }),
  ];
}

/** A lower bound on what a compaction would drop: the revisions since the last one, less one for each key. */
export function oldRevisionsOf({
  revision,
  vitals = {},
}: Pick<MemberState, 'revision' | 'vitals'>): number | undefined {
  const { compactRevision, keys } = vitals;
  if (revision === undefined || compactRevision === undefined || keys === undefined) return undefined;
  return Math.max(0, revision - Math.max(1, compactRevision) - keys);
}

function compactionFindings({ members, now }: ClusterState, revision: number): Finding[] {
  const n = Math.max(0, ...members.map((member) => oldRevisionsOf(member) ?? 0));
  if (n <= thresholds.oldRevisions) return [];
  const all = members.flatMap(({ vitals }) => (vitals?.compactRevision === undefined ? [] : vitals));
  if (all.some(({ autoCompaction }) => autoCompaction === 1)) return [];
  const hasCompacted = all.some(({ compactRevision = 0 }) => compactRevision > 0);
  // A restart resets the time of the last compaction, so count from the start of the oldest process at the earliest.
  const firstStartedAt = Math.min(...all.map(({ startedAt = now }) => startedAt));
  const lastAt = Math.max(firstStartedAt, ...all.map(({ compactedAt = 0 }) => compactedAt));
  return hasCompacted && now - lastAt <= thresholds.compactionSeconds
    ? []
    : [risky('noCompaction', { n, revision: String(revision) })];
}

/** Rules about the limits of a member's process. */
export function resourceFindings({ name, vitals = {} }: MemberState): Finding[] {
  const { residentBytes = 0, memoryLimitBytes = 0, heapUsedBytes = 0, heapLimitBytes = 0 } = vitals;
  const { openFds = 0, maxFds = 0, watchBytes = 0, watchBudgetBytes = 0 } = vitals;
  const findings: Finding[] = [];
  if (reachesShare(residentBytes, memoryLimitBytes, thresholds.memoryShare))
    findings.push(risky('memoryHigh', { name, usedBytes: residentBytes, limitBytes: memoryLimitBytes }));
  if (reachesShare(heapUsedBytes, heapLimitBytes, thresholds.heapShare))
    findings.push(risky('heapHigh', { name, usedBytes: heapUsedBytes, limitBytes: heapLimitBytes }));
  if (isFullOfWatches(vitals))
    findings.push(risky('watchesFillMemory', { name, usedBytes: watchBytes, limitBytes: watchBudgetBytes }));
  if (reachesShare(openFds, maxFds, thresholds.descriptorShare))
    findings.push(risky('descriptorsHigh', { name, n: openFds, limit: maxFds }));
  return findings;
}

export const isFullOfWatches = ({ watchBytes = 0, watchBudgetBytes = 0 }: Vitals = {}): boolean =>
  reachesShare(watchBytes, watchBudgetBytes, thresholds.watchShare);

/** Whether `used` is at least `share` of `limit`. A limit of 0 means unlimited. */
const reachesShare = (used: number, limit: number, share: number): boolean => limit > 0 && used >= share * limit;
