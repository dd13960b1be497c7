/** Abandons the wait for a write that cannot be cancelled. */
import { listenForAbort } from './listen-for-abort.js';

/**
 * Settles like `work`, or rejects immediately with the signal's reason. In that case `work` continues, and `undo`
 * receives its result.
 *
 * The cluster may still apply a cancelled write, even after later writes. A write can therefore be undone only after
 * its response has arrived.
 */
export function abortable<Result>(
  work: Promise<Result>,
  signal: AbortSignal | undefined,
  undo?: (result: Result) => unknown,
): Promise<Result> {
  if (signal === undefined) return work;
  return new Promise((resolve, reject) => {
    const abort = () => {
      reject(signal.reason);
      work.then(undo).catch(() => {});
    };
    if (signal.aborted) return abort();
    listenForAbort(signal, abort);
    const forget = () => signal.removeEventListener('abort', abort);
    work.then(forget, forget);
    work.then(resolve, reject);
  });
}
