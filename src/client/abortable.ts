/** Waiting for a write that cannot be called off. */
import { listenForAbort } from './listen-for-abort.js';

/**
 * Settles like `work`, or rejects at once with the reason of the signal. Then `work` goes on, and `undo` gets its result.
 *
 * Cancelling a write does not keep the cluster from applying it, even after later ones. So a write can only be undone
 * after its answer has come.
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
