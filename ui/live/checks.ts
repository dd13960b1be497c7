/** The usual etcd alerts, each with its value and threshold. The diagnosis rules decide whether a check fails. */

import { shellCommand } from '../../src/base/text/shell-word';
import { backupAgesOf } from '../../src/diagnosis/backups';
import type { Finding } from '../../src/diagnosis/finding';
import { oldRevisionsOf } from '../../src/diagnosis/space';
import { type ClusterState, namesOf } from '../../src/diagnosis/state';
import { thresholds } from '../../src/diagnosis/thresholds';
import { isReplica, quotaUsedBytesOf } from '../../src/diagnosis/vitals';
import type { Cluster, Member, Row, View } from '../../src/http/ui-api/views';
import { fullestOf, nameOf, viewsOf } from '../api/membership';
import { t } from '../app/texts';
import { duration, short, size, whole, withMs } from '../components/format';
import { recordedSeconds, rowOf } from './time-series';
import type { Assessment } from './verdict';

export interface Check {
  readonly name: string;
  /** The time that a count covers. */
  readonly period?: string;
  readonly value: string;
  readonly limit: string;
  readonly isBad: boolean;
  readonly about: string;
  readonly command?: string;
}

type Fails = (...kinds: Finding['kind'][]) => boolean;

const percent = (share: number): string => String(Math.round(share * 100));
const slowest = (times: readonly (number | null)[]): number | null =>
  times.reduce((most, time) => (time !== null && time > (most ?? -1) ? time : most), null);
/** The median of the last minute, so that one spike does not count as a slow disk. */
function lately(row: Row): number | null {
  const values = row
    .slice(-60)
    .filter((value) => value !== null)
    .toSorted((a, b) => a - b);
  return values[values.length >> 1] ?? null;
}

export function checksOf(cluster: Cluster, leader: Member | undefined, assessment: Assessment): readonly Check[] {
  const { members } = cluster;
  const { state, findings } = assessment;
  const fails: Fails = (...kinds) => findings.some(({ kind }) => kinds.includes(kind));
  const differs = fails('otherData', 'splitData');
  const behind = findings.flatMap((each) => (each.kind === 'lagging' ? (each.members ?? []) : []));
  const sync = slowest(state.members.map(({ id, syncMs }) => syncMs ?? lately(rowOf(id, 'syncP99'))));
  const answer = Math.max(
    0,
    ...state.members.filter((member) => !isReplica(member)).map(({ followerAckMs }) => followerAckMs ?? 0),
  );
  const fullest = fullestOf(members);
  const used = fullest?.quotaBytes ? (quotaUsedBytesOf(fullest) / fullest.quotaBytes) * 100 : 0;
  const period = duration(recordedSeconds());
  return [
    ...alarmChecks(cluster),
    ...presenceChecks(state),
    {
      name: t('Leader'),
      value: leader === undefined ? '–' : nameOf(leader),
      limit: '',
      isBad: leader === undefined,
      about: t('The cluster cannot accept writes without a leader.'),
      command: 'quoratectl endpoint status --cluster -w table',
    },
    {
      name: t('Leader changes'),
      period,
      value: String(state.leaderChanges),
      limit: String(thresholds.leaderChanges),
      isBad: fails('leaderChanges'),
      about: t(
        'Common causes are a slow disk, an overloaded host or packet loss. Each leader change pauses writes for a second or two.',
      ),
    },
    {
      name: t('Lagging members'),
      value: leader?.view == null ? '–' : namesOf(behind) || t('none'),
      limit: '',
      isBad: behind.length > 0,
      about: t(
        'A member is lagging if it is more than {n} writes behind or is receiving a snapshot. It cannot take over from a failed member.',
        {
          n: whole(thresholds.lagEntries),
        },
      ),
    },
    {
      name: t('Data consistency'),
      value: cluster.compared === null ? '–' : differs ? t('mismatch') : t('match'),
      limit: '',
      isBad: differs,
      about:
        cluster.compared === null
          ? t('Will be compared after the next compaction.')
          : t('Compared at revision {n}.', { n: whole(cluster.compared.revision) }),
      command: 'quoratectl endpoint hashkv --cluster',
    },
    {
      name: t('Disk sync, p99'),
      value: withMs(sync),
      limit: String(thresholds.syncMs),
      isBad: fails('slowDisk'),
      about: t('Every write waits for a disk sync. Give each member a dedicated SSD.'),
      command: 'iostat -x 1',
    },
    {
      name: t('Follower latency, p99'),
      value: answer === 0 ? '–' : withMs(answer),
      limit: String(thresholds.followerAckMs),
      isBad: fails('slowFollower'),
      about: t('The network round trip plus the disk sync of a follower.'),
    },
    {
      name: t('Failed writes'),
      period,
      value: whole(state.failedWrites ?? 0),
      limit: String(thresholds.failedWrites),
      isBad: fails('failedWrites'),
      about: t('These writes timed out before they were committed, or were lost in a leader change.'),
    },
    {
      name: t('Space used'),
      value:
        fullest?.quotaBytes === null
          ? size(fullest.inUseBytes)
          : `${used < 9.95 ? used.toFixed(1) : used.toFixed(0)} %`,
      limit: fullest?.quotaBytes === null ? '' : percent(thresholds.quotaShare),
      isBad: fails('nearlyFull', 'noSpace'),
      about: t('Once the quota is reached, all writes are rejected.'),
      command: shellCommand('quoratectl compaction', fullest?.revision ?? 'REVISION'),
    },
    reclaimableCheck(viewsOf(members), fails),
    ...resourceChecks(state, fails),
    ...backupChecks(state, fails),
  ];
}

/** Shown only during an alarm, which can outlast its cause while all other checks pass. */
function alarmChecks({ alarms }: Cluster): readonly Check[] {
  const value = [...new Set(alarms.map(({ alarm }) => alarm))].join(', ');
  const about = t('An alarm rejects writes until it is disarmed.');
  return value === '' ? [] : [{ name: t('Alarm'), value, limit: '', isBad: true, about }];
}

/** Shows the worst member. The limit does not apply to small files, so it is shown only beside a large one. */
function reclaimableCheck(views: readonly View[], fails: Fails): Check {
  const shareOf = ({ sizeBytes, inUseBytes }: View) => (sizeBytes - inUseBytes) / Math.max(1, sizeBytes);
  const large = views.filter(({ sizeBytes }) => sizeBytes > thresholds.unusedFileBytes);
  const [worst] = (large.length > 0 ? large : views).toSorted((a, b) => shareOf(b) - shareOf(a));
  const unused = size(worst ? worst.sizeBytes - worst.inUseBytes : 0);
  return {
    name: t('Reclaimable space'),
    value: worst && large.length > 0 ? `${percent(shareOf(worst))} %` : unused,
    limit: large.length > 0 ? percent(thresholds.unusedShare) : '',
    isBad: fails('unusedSpace'),
    about: t('Defragmentation would return {size} to the file system.', { size: unused }),
    command: 'quoratectl defrag --cluster',
  };
}

/** Learners and replicas are counted apart, because they are no part of a quorum. */
function presenceChecks({ members }: ClusterState): readonly Check[] {
  const countOf = (ofLearners: boolean) => {
    const group = members.filter(({ isLearner }) => isLearner === ofLearners);
    const up = group.filter(({ responds }) => responds).length;
    return { value: String(up), limit: t('of {n}', { n: group.length }), isBad: up < group.length };
  };
  const voters = {
    ...countOf(false),
    about: t('No data is lost while a member is down, but the cluster tolerates one failure fewer.'),
    command: 'quoratectl endpoint health --cluster',
  };
  if (!members.some(({ isLearner }) => isLearner)) return [{ name: t('Members up'), ...voters }];
  return [
    { name: t('Voters up'), ...voters },
    {
      name: t('Non-voters up'),
      ...countOf(true),
      about: t('Replicas and other learners do not count toward the quorum.'),
    },
  ];
}

/** Each check shows the worst member. A check is omitted if no member reports its metric. */
function resourceChecks({ members, now }: ClusterState, fails: Fails): readonly Check[] {
  const all = members.flatMap(({ vitals }) => vitals ?? []);
  const oldRevisions = members.flatMap((member) => oldRevisionsOf(member) ?? []);
  const freeBytes = all.flatMap((each) => (each.diskSizeBytes ? (each.diskAvailableBytes ?? []) : []));
  const memory = all.flatMap(({ residentBytes = 0, memoryLimitBytes: limit }) => (limit ? residentBytes / limit : []));
  const leftSeconds = Math.min(...all.flatMap(({ certificates = {} }) => Object.values(certificates))) - now;
  const checks: readonly (Check | false)[] = [
    oldRevisions.length > 0 && {
      name: t('Old revisions'),
      value: short(Math.max(...oldRevisions)),
      limit: '',
      isBad: fails('noCompaction'),
      about: t('Every write keeps the previous value. Compaction discards these old values to make room for new ones.'),
    },
    freeBytes.length > 0 && {
      name: t('Free disk'),
      value: size(Math.min(...freeBytes)),
      limit: '',
      isBad: fails('diskLow', 'diskRefuses', 'diskWaits', 'diskFull', 'repairNoSpace'),
      about: t('A member needs space for a second copy of its database. Writes are rejected when the disk is full.'),
      command: 'df -h',
    },
    memory.length > 0 && {
      name: t('Memory'),
      value: `${percent(Math.max(...memory))} %`,
      limit: percent(thresholds.memoryShare),
      isBad: fails('memoryHigh', 'heapHigh', 'stateHigh', 'stateRefuses', 'stateFull'),
      about: t('Share of the container or service memory limit, or of host memory if there is no limit.'),
    },
    Number.isFinite(leftSeconds) && {
      name: t('Certificates valid for'),
      value: leftSeconds < 0 ? t('expired') : duration(leftSeconds),
      limit: '',
      isBad: fails('certificateExpired', 'certificateExpires'),
      about: t('Time until the first certificate or CA expires. The check fails {time} before that.', {
        time: duration(thresholds.certificateSeconds),
      }),
    },
  ];
  return checks.filter((check) => check !== false);
}

function backupChecks(state: ClusterState, fails: Fails): readonly Check[] {
  const ages = backupAgesOf(state);
  if (ages === undefined) return [];
  const ago = (seconds: number | undefined) =>
    seconds === undefined ? t('none yet') : t('{time} ago', { time: duration(seconds) });
  return [
    {
      name: t('Last good backup'),
      value: ago(ages.backupSeconds),
      limit: '',
      isBad: fails('backupLate', 'backupNeverWorked', 'backupFailing'),
      about: t('The backup contains all changes up to that time. The check fails after {time}.', {
        time: duration(thresholds.backupSeconds),
      }),
    },
    {
      name: t('Last verified backup'),
      value: ago(ages.verifiedSeconds),
      limit: '',
      isBad: fails('backupUnverified'),
      about: t('A member periodically restores the backup and compares its hash.'),
    },
  ];
}
