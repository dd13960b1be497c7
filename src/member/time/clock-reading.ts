/** Reading a member's two clocks together shows when its wall clock has been adjusted. */

/** The wall clock and the monotonic clock, read together. Only the wall clock can jump. */
export interface ClockReading {
  readonly wallMs: number;
  readonly monotonicMs: number;
}

/** A clock adjustment larger than this counts as a jump. */
export const clockStepMsMax = 250;

/** How far the wall clock was adjusted between two readings. */
export const clockStepMs = (before: ClockReading, now: ClockReading): number =>
  now.wallMs - before.wallMs - (now.monotonicMs - before.monotonicMs);

export const hasJumped = (before: ClockReading, now: ClockReading): boolean =>
  Math.abs(clockStepMs(before, now)) > clockStepMsMax;
