/** Cleaning up after a wait must not take the caller far beyond its time limit. */
import { abortable } from '../client/index.js';

/** Enough for a cluster that answers. What is left in one that does not, ends with its lease. */
const graceMs = 500;

/** Waits for `cleanup`, but only a moment longer once the signal is aborted. Then it goes on in the background. Never rejects. */
export async function awaitCleanup(cleanup: Promise<unknown>, signal: AbortSignal | undefined): Promise<void> {
  const settled = cleanup.catch(() => {});
  try {
    await abortable(settled, signal);
  } catch {
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(), graceMs);
    await abortable(settled, late.signal).catch(() => {});
    clearTimeout(timer);
  }
}
