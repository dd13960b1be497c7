/** Abandons the wait for a write that cannot be cancelled. */
import { listenForAbort } from './listen-for-abort.js';

/**
 * Lets you stop waiting for a write without cancelling it. The returned promise settles like `work`, unless `signal`
 * aborts first, in which case it rejects immediately with the signal's reason. After such an abort, `work` keeps
 * running, and if it succeeds, `undo` is called with its result.
 *
 * `undo` runs only after the response to the write has arrived. It would be unsafe to cancel the write and undo it
 * right away: the cluster may still apply a cancelled write, and could do so after it has applied the undo.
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
    const removeListener = () => signal.removeEventListener('abort', abort);
    work.then(removeListener, removeListener);
    work.then(resolve, reject);
  });
}
