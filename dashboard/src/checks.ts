/** The alerts that people know from etcd, each with its value, its limit, and what to do. */
import type { Cluster, Member, Row } from '../../src/dashboard/views';
import { size, whole, withMs } from './figures';
import { fullestOf } from './membership';
import { syncMsMax } from './syncs';
import { rowOf } from './tapes';
import { t } from './texts';
import { partedFrom } from './troubles/data';
import { laggardsOf } from './troubles/speed';
import { isSilent } from './troubles/trouble';

export interface Check {
  readonly name: string;
  readonly value: string;
  readonly limit: string;
  readonly isBad: boolean;
  readonly about: string;
  readonly command?: string;
}

const sum = (row: Row): number => row.reduce<number>((all, value) => all + (value ?? 0), 0);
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

export function checksOf(cluster: Cluster, leader: Member | undefined): readonly Check[] {
  const { members } = cluster;
  const parted = partedFrom(cluster);
  const up = members.filter((member) => !isSilent(member)).length;
  const changes = members.reduce((all, { id }) => all + turnsOn(rowOf(id, 'leads')), 0);
  const behind = members.filter(({ id }) => laggardsOf(leader).some((each) => each.id === id));
  const sync = slowest(members.map(({ id }) => lately(rowOf(id, 'syncP99'))));
  const answer = Math.max(0, ...(leader?.view?.followers ?? []).map(({ answerP99 }) => answerP99 ?? 0));
  const failures = members.reduce((all, { id }) => all + sum(rowOf(id, 'failures')), 0);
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
      command: 'etcdctl endpoint health --cluster',
    },
    {
      name: t('Leader'),
      value: leader?.name || '–',
      limit: '',
      isBad: leader === undefined,
      about: t('Without a leader, nothing can be written.'),
      command: 'etcdctl endpoint status --cluster -w table',
    },
    {
      name: t('Leader changes, 10 min'),
      value: String(changes),
      limit: '4',
      isBad: changes > 4,
      about: t(
        'Often a slow disk, a busy machine, or a network that drops packets. Each change stops writes for a second or two.',
      ),
    },
    {
      name: t('Members that lag'),
      value: leader?.view == null ? '–' : behind.map(({ name }) => name).join(', ') || t('none'),
      limit: '',
      isBad: behind.length > 0,
      about: t('A member lags if it lacks over 5,000 writes, or receives a snapshot. It cannot stand in for another.'),
    },
    {
      name: t('Data of all members'),
      value: cluster.compared === null ? '–' : parted === undefined ? t('equal') : t('differ'),
      limit: '',
      isBad: parted !== undefined,
      about:
        cluster.compared === null
          ? t('Compared after the next compaction.')
          : t('Compared at revision {n}.', { n: whole(cluster.compared.revision) }),
      command: 'etcdctl endpoint hashkv --cluster',
    },
    {
      name: t('Disk sync, p99'),
      value: withMs(sync),
      limit: String(syncMsMax),
      isBad: sync !== null && sync > syncMsMax,
      about: t('Each write waits for it. Give members a disk of their own, an SSD.'),
      command: 'iostat -x 1',
    },
    {
      name: t('Answers of followers, p99'),
      value: answer === 0 ? '–' : withMs(answer),
      limit: '250',
      isBad: answer > 250,
      about: t('The network and the disk of a follower together.'),
    },
    {
      name: t('Failed writes, 10 min'),
      value: whole(failures),
      limit: '5',
      isBad: failures > 5,
      about: t('Writes that were not committed in time, or lost with their leader.'),
    },
    {
      name: t('Space used'),
      value: `${used < 9.95 ? used.toFixed(1) : used.toFixed(0)} %`,
      limit: '90',
      isBad: used > 90,
      about: t('At the quota, all writes are refused.'),
      command: `etcdctl compact ${fullest?.revision ?? ''}`,
    },
    {
      name: t('Free space in the file'),
      value: `${free.toFixed(0)} %`,
      limit: '50',
      isBad: free > 50 && (fullest?.sizeBytes ?? 0) > 100 << 20,
      about: t('{size} could be given back to the file system.', {
        size: size(fullest ? fullest.sizeBytes - fullest.inUseBytes : 0),
      }),
      command: 'etcdctl defrag --cluster',
    },
  ];
}

const turnsOn = (row: Row): number => row.filter((value, at) => value === 1 && row[at - 1] === 0).length;
