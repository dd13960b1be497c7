/** Computes the delays and due times of items, by the local clock. */
import { exponentialMs } from '../../base/backoff.js';

/** The latest due time that fits in a key's 15 digits. */
const dueMsMax = 1e15 - 1;

/** Returns undefined if there is no delay, so that the item does not wait for a worker whose clock is behind. */
export function dueAfter(delayMs: number): number | undefined {
  const dueMs = Math.ceil(Date.now() + delayMs);
  // Check the type, because untyped callers may pass a string.
  if (typeof delayMs !== 'number' || !(dueMs <= dueMsMax))
    throw new TypeError(
      `delayMs must be a number of milliseconds, not ${typeof delayMs === 'string' ? JSON.stringify(delayMs) : delayMs}`,
    );
  return delayMs > 0 ? dueMs : undefined;
}

const redeliveryMsMin = 1_000;
const redeliveryMsMax = 60_000;

/** The redelivery delay for an unfinished item, which lets other items proceed. */
export const redeliveryDelayMs = (attempt: number): number =>
  exponentialMs(redeliveryMsMin, attempt - 1, redeliveryMsMax);
