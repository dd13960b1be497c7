import { anyOf } from '../base/any-of.js';
import { type EtcdError, type Limits, type Namespace, signalOf } from '../client/index.js';

/**
 * Like `signalOf`, for a wait whose calls are made elsewhere and so cannot say why they fail. When the time is over, the
 * error names what keeps the client from working, such as a certificate that it does not trust.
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
