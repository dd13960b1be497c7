/**
 * The time of day, with fractions of a millisecond.
 *
 * `Date.now` has no fractions. `performance.timeOrigin + performance.now()` has them, but keeps the old time when the
 * clock is set, or when a suspended machine resumes. So the monotonic clock is used, and corrected when the two differ.
 */

/** Above what the rounding of the coarse clock explains. */
const differenceMsMax = 2;

export function preciseWallClock(
  coarse: { now(): number },
  monotonic: { readonly timeOrigin: number; now(): number },
): () => number {
  let originMs = monotonic.timeOrigin;
  return () => {
    const elapsedMs = monotonic.now();
    const wallMs = coarse.now();
    if (Math.abs(originMs + elapsedMs - wallMs) > differenceMsMax) originMs = wallMs - elapsedMs;
    return originMs + elapsedMs;
  };
}
