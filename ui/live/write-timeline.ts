/**
 * The data of the write diagram, in milliseconds since the leader received the write. All times are medians that
 * members measured, except the network delay: that is estimated as half of a follower's response time minus its disk
 * sync.
 *
 *     leader    |██ disk ███|         ↑ answer
 *                ↘ message           ↗
 *     follower     |████ disk ██████|
 */

import { isLagging } from '../../src/diagnosis/speed';
import type { Cluster, Follower, Member } from '../../src/http/ui-api/views';
import { followingRoleOf, nameOf, quorumOf, votersAmong } from '../api/membership';
import { t } from '../app/texts';
import { duration, ms, whole, withMs } from '../components/format';
import { progressOf } from './state';
import { lastOf, rowOf } from './time-series';

export interface Bar {
  readonly fromMs: number;
  readonly toMs: number;
  readonly text: string;
}

export interface Lane {
  readonly id: string;
  readonly name: string;
  readonly fullName: string;
  readonly role: string;
  readonly as: 'leader' | 'follower' | 'slow' | 'gone';
  /** The member's status and a detail, shown to the right of its lane. */
  readonly readout: readonly [string, string];
  readonly bar: Bar | undefined;
  /** When the answer reached the leader. */
  readonly answeredMs: number | undefined;
}

export interface Timeline {
  readonly lanes: readonly Lane[];
  readonly leaderAt: number;
  /** False if the leader runs etcd, which reports no times. */
  readonly isMeasured: boolean;
  readonly committedMs: number | undefined;
  readonly quorum: number;
  readonly voters: number;
  /** The end of the time axis, and the interval between its ticks. */
  readonly endMs: number;
  readonly stepMs: number;
  /** Seconds since this was measured. */
  readonly ageSeconds: number;
}

export function timelineOf({ members }: Cluster, leader: Member | undefined): Timeline {
  const commit = leader === undefined ? undefined : lastOf(leader.id, 'commitP50');
  const voters = votersAmong(members).length;
  const lanes = members.map((member) => laneOf(member, leader, commit !== undefined));
  const longest = Math.max(
    commit?.value ?? 0,
    ...lanes.map(({ as, answeredMs }) => (as === 'slow' ? 0 : (answeredMs ?? 0))),
  );
  const stepMs = niceStep(Math.max(0.5, longest * 1.12) / 6);
  return {
    lanes,
    leaderAt: members.findIndex(({ id }) => id === leader?.id),
    isMeasured: leader?.view != null,
    committedMs: commit?.value,
    quorum: quorumOf(voters),
    voters,
    endMs: Math.ceil((Math.max(0.5, longest) * 1.12) / stepMs) * stepMs,
    stepMs,
    ageSeconds: commit?.ageSeconds ?? 0,
  };
}

function laneOf(member: Member, leader: Member | undefined, hasWrite: boolean): Lane {
  const { id, name, state, view } = member;
  const shared = {
    id,
    name: nameOf(member) === id ? id.slice(0, 8) : nameOf(member),
    fullName: name || id,
    bar: undefined,
    answeredMs: undefined,
  };
  const disk = lastOf(id, 'syncP50')?.value;
  if (state === 'silent') return { ...shared, role: t('unknown'), as: 'gone', readout: [t('Not responding'), ''] };
  if (id === leader?.id) {
    if (view === null) return { ...shared, role: t('leader'), as: 'leader', readout: [t('Runs etcd'), ''] };
    const bar = hasWrite && disk !== undefined ? { fromMs: 0, toMs: disk, text: onDisk(disk) } : undefined;
    const connected = view.followers.filter(({ isActive }) => isActive).length;
    return {
      ...shared,
      role: t('leader, term {term}', { term: view.term }),
      as: 'leader',
      readout: [t('{n} of {all} connected', { n: connected + 1, all: view.followers.length + 1 }), leadsSince(id)],
      bar,
    };
  }
  const progress = leader?.view?.followers.find((each) => each.id === id);
  const isSlow = isLagging(progressOf(id, leader));
  return {
    ...shared,
    role: t(followingRoleOf(member)),
    as: isSlow ? 'slow' : 'follower',
    readout: [
      positionText(progress, leader),
      progress?.answerP50 == null ? '' : t('responds in {ms}', { ms: withMs(progress.answerP50) }),
    ],
    ...roundTripOf(progress, disk),
  };
}

function roundTripOf(progress: Follower | undefined, disk: number | undefined): Pick<Lane, 'bar' | 'answeredMs'> {
  const answer = progress?.answerP50;
  if (answer == null) return { bar: undefined, answeredMs: undefined };
  // Clamp the sync time: the medians come from different samples, so it can exceed the response time.
  const onDiskMs = Math.min(disk ?? answer * 0.8, answer * 0.96);
  const fromMs = (answer - onDiskMs) / 2;
  return { bar: { fromMs, toMs: fromMs + onDiskMs, text: disk === undefined ? '' : onDisk(disk) }, answeredMs: answer };
}

const onDisk = (disk: number): string => t('on disk in {ms} ms', { ms: ms(disk) });

function positionText(progress: Follower | undefined, leader: Member | undefined): string {
  if (progress === undefined || leader?.view == null) return '';
  if (progress.state === 'snapshot') return t('Receiving a snapshot');
  if (progress.match === null) return '';
  const behind = leader.view.committed - progress.match;
  // Ignore a small lag, because some writes are always in flight.
  return behind <= 200 ? t('Up to date') : t('{n} behind', { n: whole(behind) });
}

/** Describes how long the member has been the leader, within the recorded history. */
function leadsSince(id: string): string {
  const row = rowOf(id, 'leads');
  const at = row.lastIndexOf(0);
  const known = row.filter((value) => value !== null).length;
  const seconds = at < 0 ? known : row.length - 1 - at;
  return at < 0 && known >= row.length - 1
    ? t('leader for 10+ min')
    : t('leader for {time}', { time: duration(seconds) });
}

/** 1, 2 or 5 times a power of ten. */
function niceStep(atLeast: number): number {
  const power = 10 ** Math.floor(Math.log10(atLeast));
  return power * ([1, 2, 5, 10].find((factor) => factor * power >= atLeast * 0.999) ?? 10);
}
