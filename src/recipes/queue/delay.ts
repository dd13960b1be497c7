/** Computes the delays and due times of items, by the local clock. */
import { exponentialMs } from '../../base/backoff.js';

/** The latest due time that fits in a key's 15 digits. */
const dueMsMax = 1e15 - 1;

export function dueAfter(delayMs: number): number {
  const dueMs = Math.ceil(Date.now() + Math.max(delayMs, 0));
  // Check the type, because untyped callers may pass a string.
  if (typeof delayMs !== 'number' || !(dueMs <= dueMsMax))
    throw new TypeError(
      `delayMs must be a number of milliseconds, not ${typeof delayMs === 'string' ? JSON.stringify(delayMs) : delayMs}`,
    );
  return dueMs;
}

const redeliveryMsMin = 1_000;
const redeliveryMsMax = 60_000;

/** The redelivery delay for an unfinished item, which lets other items proceed. */
export const redeliveryDelayMs = (attempt: number): number =>
  exponentialMs(redeliveryMsMin, attempt - 1, redeliveryMsMax);
