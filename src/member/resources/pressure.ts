/**
 * Decides what a member does as its memory or its disk fills up.
 *
 *     |            ok            |  warning  |  low: the reserve  |  full
 *                                2           1                    0         headroom, in reserves
 *
 * While any member is low, all members refuse growth before they propose it. That needs no entry in the log, so it ends
 * as soon as there is room again. A member that is full raises NOSPACE.
 *
 * The disks of a minority are the exception. A member without disk space waits and catches up later, so the others can
 * go on. One without memory is killed, and could not start again.
 */
export const levels = ['ok', 'warning', 'low', 'full'] as const;
export type Level = (typeof levels)[number];
export type Resource = 'memory' | 'disk';

/** A level is left only this far above its threshold, so that it does not change with every request. */
const hysteresis = 0.1;

export function levelOf(headroom: number, before: Level): Level {
  if (headroom <= 0) return 'full';
  if (headroom < (before === 'low' || before === 'full' ? 1 + hysteresis : 1)) return 'low';
  return headroom < (before === 'ok' ? 2 : 2 + hysteresis) ? 'warning' : 'ok';
}

/** The share of the memory budget that comes before the reserve. */
export const unreservedShare = 0.9;

export const memoryHeadroomOf = (usedBytes: number, budgetBytes: number): number =>
  (1 - usedBytes / budgetBytes) / (1 - unreservedShare);

/** What a member tells the others. `short`: do not count on its disk. `low`: refuse growth. */
export type Report = 'ok' | 'short' | 'low';

export interface Pressure extends Readonly<Record<Resource, Level>> {
  readonly isPeerLow: boolean;
  /** A connected member does not know of this scheme, and would go on proposing growth. Only NOSPACE stops it. */
  readonly hasOldPeer: boolean;
  /** The other voters that have reported nothing form a quorum. */
  readonly hasQuorumWithRoom: boolean;
  /** How long the disk has been low or full. */
  readonly diskLowMs: number;
}

/** Disks of the same size fill up together, so the others get this long to report the same. */
const reportMs = 1000;

/** Of the requests that add data. `updates` are writes to existing keys. `alarm` is `none`, and raises NOSPACE. */
export type Admitted = 'all' | 'updates' | 'none' | 'alarm';

export function decide(pressure: Pressure): { readonly admitted: Admitted; readonly report: Report } {
  const { memory, disk, hasQuorumWithRoom } = pressure;
  // NOSPACE does not stop users and roles from growing, so a member whose memory is full goes on reporting.
  const isLow = memory === 'low' || memory === 'full' || (disk === 'low' && !hasQuorumWithRoom);
  return { admitted: admittedUnder(pressure), report: isLow ? 'low' : disk === 'ok' ? 'ok' : 'short' };
}

function admittedUnder(pressure: Pressure): Admitted {
  const { memory, isPeerLow, hasOldPeer, hasQuorumWithRoom } = pressure;
  const disk = hasQuorumWithRoom && pressure.diskLowMs >= reportMs ? 'ok' : pressure.disk;
  if (disk === 'full') return hasQuorumWithRoom ? 'none' : 'alarm';
  // The alarm follows when the state grows. Until then, Kubernetes can write its marker and compact.
  if (memory === 'full') return 'updates';
  return (memory === 'low' || disk === 'low' || isPeerLow) && !hasOldPeer ? 'updates' : 'all';
}
