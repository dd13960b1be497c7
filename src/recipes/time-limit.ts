import { anyOf } from '../base/any-of.js';
import { type EtcdError, type Limits, type Namespace, signalOf } from '../client/index.js';

/**
 * Like `signalOf`, for a wait that cannot see the errors of its underlying calls. The timeout error includes the
 * client's last error, such as an untrusted certificate.
 */
export function limitOf(etcd: Namespace, { signal, timeoutMs }: Limits): AbortSignal | undefined {
  const late = signalOf({ timeoutMs });
  if (late === undefined) return signal;
  const explained = new AbortController();
  late.addEventListener('abort', () => {
    const [error, cause]: [EtcdError, unknown] = [late.reason, etcd.lastError];
    explained.abort(cause === undefined ? error : error.here({ cause }));
  });
  return anyOf(explained.signal, signal);
}
