/** The alerts that people know from etcd, each with its value and its limit. The rules decide whether one fails. */

import { backupAgesOf } from '../../src/diagnosis/backups';
import type { Finding } from '../../src/diagnosis/finding';
import { oldRevisionsOf } from '../../src/diagnosis/space';
import { type ClusterState, namesOf } from '../../src/diagnosis/state';
import { thresholds } from '../../src/diagnosis/thresholds';
import type { Cluster, Member, Row } from '../../src/http/ui-api/views';
import { fullestOf } from '../api/membership';
import { t } from '../app/texts';
import { duration, short, size, whole, withMs } from '../components/format';
import { rowOf } from './time-series';
import type { Assessment } from './verdict';

export interface Check {
  readonly name: string;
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
/** One slow moment is not a slow disk, so it is the median of the last minute. */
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
  const up = state.members.filter(({ answers }) => answers).length;
  const behind = findings.flatMap((each) => (each.kind === 'lagging' ? each.member : []));
  const sync = slowest(state.members.map(({ id, syncMs }) => syncMs ?? lately(rowOf(id, 'syncP99'))));
  const answer = Math.max(0, ...state.members.map(({ followerAnswerMs }) => followerAnswerMs ?? 0));
  const fullest = fullestOf(members);
  const used = fullest?.quotaBytes ? (fullest.sizeBytes / fullest.quotaBytes) * 100 : 0;
  const free = fullest ? (1 - fullest.inUseBytes / Math.max(1, fullest.sizeBytes)) * 100 : 0;
  return [
    {
      name: t('Members up'),
      value: String(up),
      limit: t('of {n}', { n: members.length }),
      isBad: up < members.length,
      about: t('A member that is down costs no data, but there is one fewer to spare.'),
      command: 'quoratectl endpoint health --cluster',
    },
    {
      name: t('Leader'),
      value: leader?.name || '–',
      limit: '',
      isBad: leader === undefined,
      about: t('Without a leader, nothing can be written.'),
      command: 'quoratectl endpoint status --cluster -w table',
    },
    {
      name: t('Leader changes, 10 min'),
      value: String(state.leaderChanges),
      limit: String(thresholds.leaderChanges),
      isBad: fails('leaderChanges'),
      about: t(
        'Often a slow disk, a busy machine, or a network that drops packets. Each change stops writes for a second or two.',
      ),
    },
    {
      name: t('Members that lag'),
      value: leader?.view == null ? '–' : namesOf(behind) || t('none'),
      limit: '',
      isBad: behind.length > 0,
      about: t('A member lags if it lacks over {n} writes, or receives a snapshot. It cannot stand in for another.', {
        n: whole(thresholds.lagEntries),
      }),
    },
    {
      name: t('Data of all members'),
      value: cluster.compared === null ? '–' : differs ? t('differ') : t('equal'),
      limit: '',
      isBad: differs,
      about:
        cluster.compared === null
          ? t('Compared after the next compaction.')
          : t('Compared at revision {n}.', { n: whole(cluster.compared.revision) }),
      command: 'quoratectl endpoint hashkv --cluster',
    },
    {
      name: t('Disk sync, p99'),
      value: withMs(sync),
      limit: String(thresholds.syncMs),
      isBad: fails('slowDisk'),
      about: t('Each write waits for it. Give members a disk of their own, an SSD.'),
      command: 'iostat -x 1',
    },
    {
      name: t('Answers of followers, p99'),
      value: answer === 0 ? '–' : withMs(answer),
      limit: String(thresholds.followerAnswerMs),
      isBad: fails('slowFollower'),
      about: t('The network and the disk of a follower together.'),
    },
    {
      name: t('Failed writes, 10 min'),
      value: whole(state.failedWrites ?? 0),
      limit: String(thresholds.failedWrites),
      isBad: fails('failedWrites'),
      about: t('Writes that were not committed in time, or lost with their leader.'),
    },
    {
      name: t('Space used'),
      value: `${used < 9.95 ? used.toFixed(1) : used.toFixed(0)} %`,
      limit: percent(thresholds.quotaShare),
      isBad: fails('nearlyFull', 'noSpace'),
      about: t('At the quota, all writes are refused.'),
      command: `quoratectl compaction ${fullest?.revision ?? ''}`,
    },
    {
      name: t('Free space in the file'),
      value: `${free.toFixed(0)} %`,
      limit: percent(thresholds.unusedShare),
      isBad: fails('unusedSpace'),
      about: t('{size} could be given back to the file system.', {
        size: size(fullest ? fullest.sizeBytes - fullest.inUseBytes : 0),
      }),
      command: 'quoratectl defrag --cluster',
    },
    ...resourceChecks(state, fails),
    ...backupChecks(state, fails),
  ];
}

/** Each shows the member that is worst off. One that no member has a figure for is left out. */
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
      about: t(
        'Each write keeps the value that it replaces. Compacting forgets these old values, and makes room for new ones.',
      ),
    },
    freeBytes.length > 0 && {
      name: t('Free disk'),
      value: size(Math.min(...freeBytes)),
      limit: '',
      isBad: fails('diskLow', 'diskFull', 'diskWasFull', 'repairNoSpace'),
      about: t('A member needs room for a second copy of its database. On a full disk, writes are refused.'),
      command: 'df -h',
    },
    memory.length > 0 && {
      name: t('Memory'),
      value: `${percent(Math.max(...memory))} %`,
      limit: percent(thresholds.memoryShare),
      isBad: fails('memoryHigh', 'heapHigh'),
      about: t('Of the limit of its container or service, or else of its machine.'),
    },
    Number.isFinite(leftSeconds) && {
      name: t('Certificates valid for'),
      value: leftSeconds < 0 ? t('expired') : duration(leftSeconds),
      limit: '',
      isBad: fails('certificateExpired', 'certificateExpires'),
      about: t('The first certificate or authority to expire. This fails {time} before.', {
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
      about: t('All changes up to then are in the backup. This fails after {time}.', {
        time: duration(thresholds.backupSeconds),
      }),
    },
    {
      name: t('Last verified backup'),
      value: ago(ages.verifiedSeconds),
      limit: '',
      isBad: fails('backupUnverified'),
      about: t('A member restores the backup on a schedule, and compares its hash.'),
    },
  ];
}
