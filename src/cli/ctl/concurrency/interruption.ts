/** Lets a command clean up when it is interrupted, for example by releasing its lock. */
import { raiseAtExit } from '../../../disk/offline/raise-at-exit.js';
import { exitCode, Failure } from '../failure.js';

/** Returns a signal that aborts on SIGINT or SIGTERM. The caller is then responsible for exiting. */
export function interruptSignal(): AbortSignal {
  const controller = new AbortController();
  const stop = () => controller.abort(new Failure('context canceled', exitCode.error));
  process.once('SIGINT', stop);
  process.once('SIGTERM', stop);
  // Go programs ignore these signals, whereas Node would exit without cleaning up.
  for (const each of ['SIGUSR2', 'SIGALRM']) process.on(each, () => {});
  return controller.signal;
}

/** As `interruptSignal`, for a job that a signal leaves unfinished. The process ends by dying of that signal. */
export function cancelSignal(): AbortSignal {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => raiseAtExit(signal));
  return interruptSignal();
}

export async function waitForAbort(...signals: readonly AbortSignal[]): Promise<void> {
  const signal = AbortSignal.any([...signals]);
  if (signal.aborted) return;
  // Waiting on an AbortSignal does not keep the event loop alive, so a timer does.
  const keepAliveTimer = setInterval(() => {}, 1 << 30);
  await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
  clearInterval(keepAliveTimer);
}
