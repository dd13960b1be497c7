/** How long items stay away, and when they are due. The clock of this machine decides. */

/** Keys have room for 15 digits. */
const dueMsMax = 1e15 - 1;

export function dueAfter(delayMs: number): number {
  const dueMs = Math.ceil(Date.now() + Math.max(delayMs, 0));
  // JavaScript would append a text to the time.
  if (typeof delayMs !== 'number' || !(dueMs <= dueMsMax))
    throw new TypeError(
      `delayMs must be a number of milliseconds, not ${typeof delayMs === 'string' ? JSON.stringify(delayMs) : delayMs}`,
    );
  return dueMs;
}

const restMsMin = 1_000;
const restMsMax = 60_000;

/** How long an item rests whose work seems to have failed, so that others have their turn. */
export const restMs = (attempt: number): number => Math.min(restMsMin * 2 ** (attempt - 1), restMsMax);
