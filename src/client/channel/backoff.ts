/** Retry backoff, with jitter so that clients do not all retry at the same time. */
const firstMs = 25;
const longestMs = 1_000;

export function backoffMs(failures: number): number {
  const fullMs = Math.min(longestMs, firstMs * 2 ** Math.min(failures, 16));
  return fullMs * (0.5 + Math.random() / 2);
}
