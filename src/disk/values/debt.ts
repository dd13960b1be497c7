/**
 * The policy for copying value files in the background. The debt is the space that copies could still free. The larger it
 * is, the larger the share of time that copies get while clients write. Without writes, they get all of it.
 */

export interface Debt {
  /** The size of the dropped rows, and of the live ones. */
  readonly deadBytes: number;
  readonly liveBytes: number;
  /** The size of the full files that wait for compression. */
  readonly plainBytes: number;
}

export interface DebtLimits {
  readonly fileBytes: number;
  readonly freeBytes: number;
}

const shareMin = 1 / 16;
/** Copies never pause once the debt is this many files, or this part of the free space. */
const filesMax = 16;
const freeShareMax = 1 / 8;

/** The share of time, in (0, 1]. It also reaches 1 when there are as many dead bytes as live ones. */
export function shareOf({ deadBytes, liveBytes, plainBytes }: Debt, { fileBytes, freeBytes }: DebtLimits): number {
  const diskShare = (deadBytes + plainBytes) / Math.max(1, Math.min(filesMax * fileBytes, freeShareMax * freeBytes));
  const dataShare = deadBytes / Math.max(liveBytes, 2 * fileBytes);
  return Math.min(1, Math.max(shareMin, diskShare, dataShare));
}

/** How long to pause after a copy that took `tookMs`. */
export const pauseMsOf = (tookMs: number, share: number): number => tookMs * (1 / share - 1);
