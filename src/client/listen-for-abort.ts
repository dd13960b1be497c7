import { setMaxListeners } from 'node:events';

/**
 * Calls `listener` when the signal is aborted. Disables Node's leak warning for more than ten listeners, because any
 * number of calls and watches may share a signal.
 */
export function listenForAbort(signal: AbortSignal, listener: Parameters<AbortSignal['addEventListener']>[1]): void {
  setMaxListeners(0, signal);
  signal.addEventListener('abort', listener);
}
