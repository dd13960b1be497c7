/** Abandons the wait for a write that cannot be cancelled. */
import { listenForAbort } from './listen-for-abort.js';

/**
 * Lets you stop waiting for a write without cancelling it. The returned promise settles like `work`, unless `signal`
 * aborts first, in which case it rejects immediately with the signal's reason. `work` keeps running, and if it
 * succeeds, `undo` is called with its result.
 *
 * Cancelling a write and undoing it right away would be unsafe, because the cluster may still apply the cancelled
 * write, even after the one that was meant to undo it. That is why `undo` runs only after the response has arrived.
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
