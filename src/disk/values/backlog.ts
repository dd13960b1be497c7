/**
 * Decides how much time goes to copying value files in the background. The backlog is the data that waits to be
 * reclaimed. While clients write, copies get a share of the time that grows with it. Otherwise they never pause.
 */

export interface Backlog {
  /** The size of the dropped rows, and of the live ones. */
  readonly deadBytes: number;
  readonly liveBytes: number;
}

export interface BacklogLimits {
  readonly fileBytes: number;
  readonly freeBytes: number;
}

const shareMin = 1 / 16;
/** Copies never pause once the backlog reaches the size of this many files, or this fraction of the free space. */
const filesMax = 16;
const freeShareMax = 1 / 8;

/** Returns the fraction of time to spend copying, in (0, 1]. It is also 1 once dead bytes equal live bytes. */
export function dutyCycleOf({ deadBytes, liveBytes }: Backlog, { fileBytes, freeBytes }: BacklogLimits): number {
  const diskShare = deadBytes / Math.max(1, Math.min(filesMax * fileBytes, freeShareMax * freeBytes));
  const dataShare = deadBytes / Math.max(liveBytes, 2 * fileBytes);
  return Math.min(1, Math.max(shareMin, diskShare, dataShare));
}

/** How long to pause after a copy that took `tookMs`. */
export const pauseMsOf = (tookMs: number, share: number): number => tookMs * (1 / share - 1);
