/** Retry backoff, with jitter so that clients do not all retry at the same time. */
import { exponentialMs } from '../../base/backoff.js';

const initialDelayMs = 25;
const delayMsMax = 1_000;

export function backoffMs(failures: number): number {
  return exponentialMs(initialDelayMs, failures, delayMsMax) * (0.5 + Math.random() / 2);
}
