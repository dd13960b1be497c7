/**
 * Decides when a leader transfers leadership to a voter with a higher `--leader-priority`.
 *
 * Each new leader restarts the time to live of all leases, so a transfer has to be rare. The voter must stay healthy
 * for a full waiting period, which quadruples with each transfer to it and each failed attempt. So a voter with a
 * recurring problem soon stops qualifying. A problem that shows only while the voter leads causes exponentially rarer
 * transfers.
 *
 * Every member tracks this state in memory, because any of them may lead next.
 */
import { type MemberId, noMember } from '../../base/ids.js';

const backoffFactor = 4;
/** The longest wait, as a multiple of the base wait. Leading for this long resets a voter's backoff. */
const waitFactorMax = 2880;
/** How long a `move-leader` overrides priorities, as a multiple of the base wait. */
const manualHoldFactor = 120;

export interface Preference {
  readonly baseWaitMs: number;
  /** The last leader that was known. */
  readonly leader: { readonly id: MemberId; readonly sinceMs: number; readonly priority: number };
  /** How often each voter has taken over from a leader of lower priority, or has failed to. */
  readonly attempts: ReadonlyMap<MemberId, number>;
  /** Since when each candidate has been healthy. Tracked only by the leader, and reset at each election. */
  readonly healthySinceMs: ReadonlyMap<MemberId, number>;
}

/** A voter with a higher priority than the current leader, which is this member. */
export interface Candidate {
  readonly id: MemberId;
  readonly priority: number;
  readonly isHealthy: boolean;
  /** Whether it is connected to all the learners that this member is connected to. */
  readonly reachesLearners: boolean;
}

export interface Observation {
  readonly nowMs: number;
  readonly candidates: readonly Candidate[];
  /** When `move-leader` made this member the leader of the present term, or `-Infinity`. */
  readonly manualMoveMs: number;
}

export function newPreference(baseWaitMs: number): Preference {
  const leader = { id: noMember, sinceMs: 0, priority: Number.POSITIVE_INFINITY };
  return { baseWaitMs, leader, attempts: new Map(), healthySinceMs: new Map() };
}

/** For how long a voter must be healthy before it gets the leadership. */
export const waitMsOf = ({ baseWaitMs, attempts }: Preference, id: MemberId): number =>
  baseWaitMs * Math.min(backoffFactor ** (attempts.get(id) ?? 0), waitFactorMax);

export function afterAttempt(before: Preference, id: MemberId): Preference {
  const attempts = new Map(before.attempts).set(id, (before.attempts.get(id) ?? 0) + 1);
  return { ...before, attempts, healthySinceMs: new Map([...before.healthySinceMs].filter(([each]) => each !== id)) };
}

export function afterElection(before: Preference, leader: Preference['leader']): Preference {
  const last = before.leader;
  const cleared = { ...before, healthySinceMs: new Map() };
  if (leader.id === last.id) return cleared;
  const attempts = new Map(before.attempts);
  if (leader.sinceMs - last.sinceMs >= waitFactorMax * before.baseWaitMs) attempts.delete(last.id);
  const after = { ...cleared, leader, attempts };
  return leader.priority > last.priority ? afterAttempt(after, leader.id) : after;
}

/** Returns the voter to which the leadership goes now, if there is one. */
export function decideTransfer(
  before: Preference,
  { nowMs, candidates, manualMoveMs }: Observation,
): { readonly preference: Preference; readonly to: MemberId | undefined } {
  const healthy = candidates.filter(({ isHealthy }) => isHealthy);
  const healthySinceMs = new Map(healthy.map(({ id }) => [id, before.healthySinceMs.get(id) ?? nowMs]));
  const preference = { ...before, healthySinceMs };
  if (nowMs - manualMoveMs < manualHoldFactor * before.baseWaitMs) return { preference, to: undefined };
  const ready = healthy.filter(
    ({ id, reachesLearners }) => reachesLearners && nowMs - (healthySinceMs.get(id) ?? nowMs) >= waitMsOf(before, id),
  );
  return { preference, to: ready.sort((a, b) => b.priority - a.priority)[0]?.id };
}
