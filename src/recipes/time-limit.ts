import { anySignal } from '../base/timers/any-signal.js';
import { type EtcdError, type Limits, type Namespace, signalOf } from '../client/index.js';

/**
 * Like `signalOf`, for a wait that cannot see the errors of its underlying calls. The timeout error includes the
 * client's last error, such as an untrusted certificate.
 */
export function timeoutSignalOf(etcd: Namespace, { signal, timeoutMs }: Limits): AbortSignal | undefined {
  const timeout = signalOf({ timeoutMs });
  if (timeout === undefined) return signal;
  const explained = new AbortController();
  timeout.addEventListener('abort', () => {
    const [error, cause]: [EtcdError, unknown] = [timeout.reason, etcd.lastError];
    explained.abort(cause === undefined ? error : error.here({ cause }));
  });
  return anySignal(explained.signal, signal);
}

/** Like `signalOf`, but `restart` makes the timeout begin again. */
export function restartableTimeout({ signal, timeoutMs }: Limits) {
  const controller = new AbortController();
  let latest: AbortSignal | undefined;
  const restart = () => {
    const timeout = signalOf({ timeoutMs });
    latest = timeout;
    timeout?.addEventListener('abort', () => timeout === latest && controller.abort(timeout.reason));
  };
  restart();
  return { signal: anySignal(controller.signal, signal), restart };
}
