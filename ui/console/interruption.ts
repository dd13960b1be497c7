/** The browser's replacement for `src/cli/ctl/concurrency/interruption.ts`: Stop acts like `Ctrl C` in a terminal. */
import { exitCode, Failure } from '../../src/cli/ctl/failure';

/** The running command. `stopped` ends its requests and pauses, as the end of its process would. */
export const running = { name: '', stopped: new AbortController().signal };

/** Returns a signal for one request. A timeout of 0 means none. */
export const deadlineIn = (timeoutMs: number): AbortSignal =>
  timeoutMs > 0 ? AbortSignal.any([running.stopped, AbortSignal.timeout(Math.ceil(timeoutMs))]) : running.stopped;

/** Lets the command handle a stop by itself. Its requests then complete, so that it can say how far it got. */
export function cancelSignal(): AbortSignal {
  const { stopped } = running;
  stopped.throwIfAborted();
  running.stopped = new AbortController().signal;
  const controller = new AbortController();
  stopped.addEventListener('abort', () => controller.abort(new Failure('context canceled', exitCode.error)));
  return controller.signal;
}
