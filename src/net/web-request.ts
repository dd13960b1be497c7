/**
 * Single HTTP requests to any URL, possibly through an HTTP proxy, as members need them to reach a discovery service on
 * the internet. `ask.ts` and `peers/` are for members, whose URLs have no path.
 */
import { type Answer, answerTo } from './http-client.js';
import { HttpRoute } from './http-route.js';
import { peerPlace } from './peers/peer-url.js';
import { parseProxy } from './proxy-rules.js';
import type { SecureDialing } from './tls/secure-dialing.js';
import { dialErrorText } from './tls/tls-errors.js';

export interface WebRequest {
  readonly url: URL;
  readonly method: 'GET' | 'PUT';
  /** Fields of a form. */
  readonly form?: Readonly<Record<string, string>>;
  /** Limit for the whole exchange. Without it, the response may take forever. */
  readonly timeoutMs?: number;
  /** `http://host:port`. As in etcd's discovery, the proxy of the environment is not used. */
  readonly proxy?: URL | undefined;
  readonly dialing: SecureDialing;
}

/** Rejects if no complete response arrives, with the error text that Go would give. */
export async function fetchWeb({ timeoutMs, ...asked }: WebRequest): Promise<Answer> {
  const signal = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
  try {
    return await exchange(asked, signal);
  } catch (cause) {
    const why = signal?.aborted === true ? 'context deadline exceeded' : dialErrorText(cause as Error);
    throw new Error(why, { cause });
  }
}

async function exchange(
  { url, method, form, proxy, dialing }: Omit<WebRequest, 'timeoutMs'>,
  signal: AbortSignal | undefined,
): Promise<Answer> {
  const body = form === undefined ? undefined : new URLSearchParams(form).toString();
  const headers = body === undefined ? {} : { 'Content-Type': 'application/x-www-form-urlencoded' };
  const route = new HttpRoute(peerPlace(url.origin), {
    dialing,
    proxy: (proxy && parseProxy(proxy.href, 'http')) ?? 'none',
  });
  return answerTo(route, { method, path: url.pathname + url.search, headers, signal }, body);
}
