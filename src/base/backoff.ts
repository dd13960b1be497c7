/** Exponential backoff: `firstMs`, doubled `doublings` times, and at most `maxMs`. The caller adds any jitter. */
export const exponentialMs = (firstMs: number, doublings: number, maxMs = Number.POSITIVE_INFINITY): number =>
  Math.min(firstMs * 2 ** doublings, maxMs);
