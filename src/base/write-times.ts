/** What members, tools and the client agree on about the times of writes. */

/** A time whose bounds are at most this far apart is shown as one time. */
export const preciseMsMax = 2000;

/** The most revisions that one call may ask about. */
export const revisionsPerCallMax = 1000;

export const writesRequest = (revisions: readonly number[]) => ({
  writes: revisions.map((revision) => ({ revision })),
});

type Bounds = { readonly notBeforeMs: number; readonly notAfterMs: number };

/** How far apart the bounds are. `Infinity` if one is missing, which 0 stands for. */
export const widthMsOf = ({ notBeforeMs, notAfterMs }: Bounds): number =>
  notBeforeMs > 0 ? notAfterMs - notBeforeMs : Number.POSITIVE_INFINITY;

/** Returns the times to show: none if the time is unknown, one if it is precise, and otherwise both bounds. */
export function shownTimesMs(bounds: Bounds): number[] {
  if (bounds.notBeforeMs <= 0) return [];
  return widthMsOf(bounds) <= preciseMsMax ? [bounds.notAfterMs] : [bounds.notBeforeMs, bounds.notAfterMs];
}
