/** Rules about resources: the quota, the disk, uncompacted revisions, memory and file descriptors. */

import { shellCommand } from '../base/text/shell-word.js';
import { broken, type Finding, risky } from './finding.js';
import { canCommit } from './membership.js';
import { type ClusterState, type Database, type MemberState, type Members, revisionOf } from './state.js';
import { thresholds } from './thresholds.js';
import { quotaUsedBytesOf, type Vitals } from './vitals.js';

export function spaceFindings(cluster: ClusterState): Finding[] {
  const { members, alarms } = cluster;
  const revision = revisionOf(members);
  const full = alarms.filter(({ alarm }) => alarm === 'NOSPACE').map(({ member }) => member);
  const quota =
    full.length > 0 ? full.map((id) => alarmFinding(id, members, revision)) : growthFindings(members, revision);
  const hasDiskAlarm = (member: MemberState) => full.includes(member.id) && isDiskCause(member);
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
      .filter((each) => !(full.includes(each.id) && isMemoryCause(each)))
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

/** Whether a NOSPACE alarm is due to a full disk rather than the quota. */
const isDiskCause = (member: MemberState): boolean =>
  isDiskLow(member) && quotaShareOf(quotaUsageOf(member)) < thresholds.quotaShare;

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

function alarmFinding(id: string, members: Members, revision: number): Finding {
  const member = members.find((each) => each.id === id);
  if (member !== undefined && isMemoryCause(member)) return broken('stateFull', memoryValues(member));
  if (member !== undefined && isDiskCause(member)) return broken('diskFull', diskValues(member, revision));
  // An unresponsive member has no metrics, but the other members' databases have about the same size.
  const shares = members.flatMap((each) => (each.database ? quotaShareOf(quotaUsageOf(each)) : []));
  if (member?.responds === false && shares.length > 0 && Math.max(...shares) < thresholds.quotaShare)
    return broken('diskWasFull', {
      name: member.name,
      dataBytes: Math.max(...members.map(({ database }) => database?.sizeBytes ?? 0)),
    });
  // The size in use includes the history, so it shows the size of the live data only after a compaction.
  const isCompacted = members.some(({ vitals }) => (vitals?.compactRevision ?? 0) >= revision);
  const isLiveData =
    isCompacted &&
    members.some(
      ({ database }) =>
        database && quotaShareOf({ ...database, sizeBytes: database.inUseBytes }) >= thresholds.quotaShare,
    );
  // Every member has space again, so only the alarm remains.
  const hasRoom = isCompacted && shares.length === members.length && Math.max(...shares) < thresholds.quotaShare;
  return broken('noSpace', {
    name: member?.name ?? id,
    revision: String(revision),
    isLiveData: Number(isLiveData),
    mayBeLiveData: Number(!isLiveData && !hasRoom),
    hasRoom: Number(hasRoom),
    isFull: Number(!hasRoom),
  });
}

/** Reports a database that is near its quota, or soon will be. It names only the worst member, as all are similar. */
function growthFindings(members: Members, revision: number): Finding[] {
  const known = members.flatMap((member) =>
    member.database === undefined ? [] : { member, ...member.database, ...quotaUsageOf(member) },
  );
  const valuesOf = ({ member, sizeBytes, quotaBytes }: (typeof known)[number]) => ({
    name: member.name,
    sizeBytes,
    quotaBytes,
    revision: String(revision),
  });
  const [fullest] = known.toSorted((a, b) => quotaShareOf(b) - quotaShareOf(a));
  if (fullest !== undefined && quotaShareOf(fullest) >= thresholds.quotaShare)
    return [risky('nearlyFull', valuesOf(fullest))];
  const [soonest] = known
    .map((each) => {
      const uncounted = (each.member.database?.sizeBytes ?? 0) - each.sizeBytes;
      const sizes = each.member.recentSizes?.map((size) => (size === null ? null : size - uncounted));
      return { ...each, seconds: secondsUntilFull(sizes ?? [], each.quotaBytes) };
    })
    .toSorted((a, b) => a.seconds - b.seconds);
  const isSoon = soonest !== undefined && soonest.seconds < thresholds.fullWithinSeconds;
  return isSoon ? [risky('filling', { ...valuesOf(soonest), leftSeconds: soonest.seconds })] : [];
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

function unusedSpaceFindings({ name, endpoint, database }: MemberState): Finding[] {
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
