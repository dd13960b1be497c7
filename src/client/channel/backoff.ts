/** Retry backoff, with jitter so that clients do not all retry at the same time. */
import { exponentialMs } from '../../base/backoff.js';

const firstMs = 25;
const longestMs = 1_000;

export function backoffMs(failures: number): number {
  return exponentialMs(firstMs, failures, longestMs) * (0.5 + Math.random() / 2);
}
