/** Rules about the backups of `--backup-to`. One member uploads at a time, so the newest metric is used. */
import { broken, type Finding, risky } from './finding.js';
import { type ClusterState, namesOf } from './state.js';
import { thresholds } from './thresholds.js';

export interface BackupAges {
  /** Seconds since the last backup. Undefined if no member knows of one. */
  readonly backupSeconds: number | undefined;
  readonly verifiedSeconds: number | undefined;
  /** The uptime of the oldest process that has backups enabled. */
  readonly enabledSeconds: number;
  /** The age at which the last verification is overdue. `Infinity` if verification is off. */
  readonly verifiedSecondsMax: number;
}

/** Undefined if no member makes backups. */
export function backupAgesOf({ members, now }: Pick<ClusterState, 'members' | 'now'>): BackupAges | undefined {
  const all = members.flatMap(({ vitals }) => (vitals?.backupEnabled === 1 ? vitals : []));
  if (all.length === 0) return undefined;
  const ageOf = (times: readonly number[]) =>
    Math.max(...times) > 0 ? Math.max(0, now - Math.max(...times)) : undefined;
  return {
    backupSeconds: ageOf(all.map(({ backedUpAt = 0 }) => backedUpAt)),
    verifiedSeconds: ageOf(all.map(({ verifiedAt = 0 }) => verifiedAt)),
    enabledSeconds: now - Math.min(...all.map(({ startedAt = now }) => startedAt)),
    verifiedSecondsMax:
      thresholds.verifyIntervals * Math.max(...all.map((each) => each.verifyIntervalSeconds || Infinity)),
  };
}

export function backupFindings(cluster: ClusterState): Finding[] {
  const ages = backupAgesOf(cluster);
  if (ages === undefined) return [];
  const namesWithFlag = (name: 'backupFailing' | 'backupSettingsDiffer' | 'backupClockDiffers') =>
    namesOf(cluster.members.filter(({ vitals }) => vitals?.[name] === 1));
  const agoSeconds = ages.backupSeconds ?? ages.enabledSeconds;
  const wrongClocks = namesWithFlag('backupClockDiffers');
  return [
    ...progressFindings(ages, namesWithFlag('backupFailing')),
    ...(namesWithFlag('backupSettingsDiffer') === '' ? [] : [broken('backupSettingsDiffer', { agoSeconds })]),
    ...(wrongClocks === '' ? [] : [risky('backupClockDiffers', { name: wrongClocks, agoSeconds })]),
  ];
}

function progressFindings(ages: BackupAges, failingNames: string): Finding[] {
  const { enabledSeconds, backupSeconds = enabledSeconds, verifiedSeconds = enabledSeconds } = ages;
  const hasWorked = ages.backupSeconds !== undefined;
  const values = { name: failingNames, agoSeconds: backupSeconds };
  if (!hasWorked && failingNames !== '') return [broken('backupNeverWorked', values)];
  if (backupSeconds > thresholds.backupSeconds) return [(hasWorked ? risky : broken)('backupLate', values)];
  if (verifiedSeconds > ages.verifiedSecondsMax) return [risky('backupUnverified', { agoSeconds: verifiedSeconds })];
  return failingNames === '' ? [] : [risky('backupFailing', values)];
}
