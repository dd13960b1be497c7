/** Limits how long cleanup can delay a caller that has timed out or aborted. */
import { abortable } from '../client/index.js';

/**
 * How long cleanup may take after an abort. It is enough for a healthy cluster, and leftovers expire with the lease.
 */
const graceMs = 500;

/**
 * Waits for `cleanup`, but for at most `graceMs` after the signal aborts. The cleanup then continues in the background.
 * Never rejects.
 */
export async function awaitCleanup(cleanup: Promise<unknown>, signal: AbortSignal | undefined): Promise<void> {
  const settled = cleanup.catch(() => {});
  try {
    await abortable(settled, signal);
  } catch {
    const timeout = new AbortController();
    const timer = setTimeout(() => timeout.abort(), graceMs);
    await abortable(settled, timeout.signal).catch(() => {});
    clearTimeout(timer);
  }
}
