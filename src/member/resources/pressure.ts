/**
 * Decides what a cluster does as the memory or the disks of its members fill up. Each member measures both:
 *
 *     |            ok            |  warning  |  low: kept for updates  |  full
 *                                2           1                         0         headroom
 *
 * The same rule applies to both resources. While a majority of voters is low, members reject growth before proposing
 * it. While the voters that are not full lack a quorum, NOSPACE blocks updates too. Both limits lift when a quorum has
 * space again. A full learner or minority blocks no writes, and runs for as long as it can, as in etcd.
 */
import type { MemberId } from '../../base/ids.js';

import { unreservedShare } from '../../diagnosis/thresholds.js';

export const levels = ['ok', 'warning', 'low', 'full'] as const;
export type Level = (typeof levels)[number];
export type Resource = 'memory' | 'disk';

/** The extra headroom needed to return to a better level. Prevents flapping. */
const hysteresis = 0.1;

export function levelOf(headroom: number, previous: Level): Level {
  if (headroom <= 0) return 'full';
  if (headroom < (previous === 'low' || previous === 'full' ? 1 + hysteresis : 1)) return 'low';
  return headroom < (previous === 'ok' ? 2 : 2 + hysteresis) ? 'warning' : 'ok';
}

export const memoryHeadroomOf = (usedBytes: number, budgetBytes: number): number =>
  (1 - usedBytes / budgetBytes) / (1 - unreservedShare);

/** The status that a voter reports to its peers. `waiting`: it is full, and its writes wait for space. */
export const spaceStatuses = ['ok', 'low', 'full', 'waiting'] as const;
export type SpaceStatus = (typeof spaceStatuses)[number];

export interface Voter {
  readonly id: MemberId;
  /** A member that has sent no report, such as one of etcd, is `ok`. */
  readonly status: SpaceStatus;
  readonly isPresent: boolean;
  /** Whether the voter had space when last seen. After a reported shortage, stays false across disconnects. */
  readonly hadSpace: boolean;
}

export interface LocalPressure extends Readonly<Record<Resource, Level>> {
  /** The file system has rejected a write, or the data has grown beyond the memory budget. */
  readonly isExhausted: boolean;
  readonly isWaiting: boolean;
  /** Whether a disk counts as full at its margin. Otherwise it is only low until it rejects a write. */
  readonly keepsMargin: boolean;
}

export const isFull = ({ status }: Pick<Voter, 'status'>): boolean => status === 'full' || status === 'waiting';
const isLow = (level: Level): boolean => level === 'low' || level === 'full';

const isMajority = (voters: readonly Voter[], predicate: (voter: Voter) => boolean): boolean =>
  voters.filter(predicate).length > voters.length / 2;
export const areMostLow = (voters: readonly Voter[]): boolean => isMajority(voters, ({ status }) => status !== 'ok');

/** Whether the voters that are present and pass `test` form a quorum. */
export const hasQuorum = (voters: readonly Voter[], test: (voter: Voter) => boolean): boolean =>
  isMajority(voters, (voter) => voter.isPresent && test(voter));

export const withStatus = (voters: readonly Voter[], own: MemberId, status: SpaceStatus): readonly Voter[] =>
  voters.map((voter) => (voter.id === own ? { ...voter, status } : voter));

/**
 * Whether this member must leave its disk margin free. It need not if a quorum of the others had space when last seen.
 *
 * Suppose that this member's disk is at its margin, and another of three voters restarts. If this member counted as
 * full, the restart would stop all writes. So it may fill the margin, and raises NOSPACE only at its reserve. But if
 * the other voter left because it was full too, the disks are filling in turn, and the cluster needs the remaining
 * space to delete data.
 */
export function mustKeepMargin(own: MemberId, voters: readonly Voter[]): boolean {
  const isOtherWithSpace = (voter: Voter) => voter.id !== own && voter.hadSpace;
  // A cluster has two voters while its third is being replaced.
  return voters.length === 2 ? !voters.some(isOtherWithSpace) : !isMajority(voters, isOtherWithSpace);
}

export function ownStatusOf(own: LocalPressure): SpaceStatus {
  if (own.isWaiting) return 'waiting';
  const isStoppedAtMargin = own.disk === 'full' && own.keepsMargin;
  if (own.isExhausted || isStoppedAtMargin) return 'full';
  return isLow(own.memory) || isLow(own.disk) ? 'low' : 'ok';
}

/** Returns the cluster's status: `low` rejects growth, and `full` also raises NOSPACE. */
export function clusterStatusOf(voters: readonly Voter[]): Exclude<SpaceStatus, 'waiting'> {
  if (hasQuorum(voters, () => true) && !hasQuorum(voters, (voter) => !isFull(voter))) return 'full';
  return areMostLow(voters) ? 'low' : 'ok';
}

/** Whether the cluster is `ok` and a quorum is present. */
export const hasRecovered = (voters: readonly Voter[]): boolean =>
  hasQuorum(voters, () => true) && clusterStatusOf(voters) === 'ok';

/** Whether the others form a quorum that is not full, so that this member may use up even its reserve. */
export const mayUseReserve = (own: MemberId, voters: readonly Voter[]): boolean =>
  hasQuorum(voters, (voter) => voter.id !== own && !isFull(voter));
