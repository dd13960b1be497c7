/** A single HTTP request to a member. */
import { anySignal } from '../../../base/timers/any-signal.js';
import { timerDelayMs } from '../../../base/timers/timer-limit.js';
import { request } from '../../../net/http-client.js';
import type { SecureDialing } from '../../../net/tls/secure-dialing.js';
import { dialErrorText } from '../../../net/tls/tls-errors.js';
import { NoResponse } from './errors.js';

export interface ApiRequest {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** The escaped path, including the query string. */
  readonly path: string;
  readonly body?: string;
  readonly type?: string;
}

export interface Reply {
  readonly status: number;
  /** The store's index, from the `X-Etcd-Index` header. */
  readonly index: string;
  readonly body: string;
}

export interface ConnectOptions {
  readonly dialing: SecureDialing;
  /** The domain that certificates must be valid for, instead of the host. */
  readonly domain?: string | undefined;
  /** Basic auth credentials, as `name:password`. */
  readonly login?: string | undefined;
  /** Called before each request, including redirects. */
  readonly onRequest?: ((apiRequest: ApiRequest, url: string) => void) | undefined;
}

export interface Timeouts {
  /** Aborts the request, including redirects. */
  readonly signal: AbortSignal;
  /** The timeout for the response headers, or 0 for none. */
  readonly headerTimeoutMs: number;
}

const redirectsMax = 10;

/** Sends a request and follows redirects. Rejects with `NoResponse`. */
export async function exchange(
  endpoint: string,
  apiRequest: ApiRequest,
  options: ConnectOptions,
  timeouts: Timeouts,
): Promise<Reply> {
  let url = `${endpoint.replace(/\/+$/, '')}${apiRequest.path}`;
  for (let count = 0; count <= redirectsMax; count++) {
    options.onRequest?.(apiRequest, url);
    const { status, headers, body } = await requestOnce(url, apiRequest, options, timeouts).catch((cause: unknown) => {
      throw timeouts.signal.aborted ? new NoResponse('context deadline exceeded', true) : asNoResponse(cause);
    });
    if (status < 300 || status > 399) return { status, index: String(headers['x-etcd-index'] ?? '0'), body };
    if (headers.location === undefined) throw new NoResponse('location header not set', false);
    url = /^\/(?!\/)/.test(headers.location) ? originOf(url) + headers.location : new URL(headers.location, url).href;
  }
  throw new NoResponse('client: too many redirects', false);
}

async function requestOnce(
  url: string,
  { method, body, type }: ApiRequest,
  options: ConnectOptions,
  { signal, headerTimeoutMs }: Timeouts,
) {
  const origin = originOf(url);
  const { pathname, search, username, password } = new URL(`http://${userInfoOf(url)}host${url.slice(origin.length)}`);
  const credentials = options.login ?? (username === '' ? undefined : decodeURIComponent(`${username}:${password}`));
  const headerTimeout = new AbortController();
  const timer =
    headerTimeoutMs === 0 ? undefined : setTimeout(() => headerTimeout.abort(), timerDelayMs(headerTimeoutMs));
  return request(origin, {
    ...{ method, path: pathname + search, body, dialing: options.dialing, serverName: options.domain },
    headers: {
      ...(type !== undefined && { 'Content-Type': type }),
      ...(body !== undefined && { 'Content-Length': Buffer.byteLength(body) }),
      ...(credentials !== undefined && { Authorization: `Basic ${Buffer.from(credentials).toString('base64')}` }),
    },
    signal: anySignal(signal, headerTimeout.signal),
    responseBytesMax: Number.POSITIVE_INFINITY,
    onHeaders: () => clearTimeout(timer),
  }).catch(({ cause }: Error) => {
    clearTimeout(timer);
    throw headerTimeout.signal.aborted
      ? new NoResponse(`client: endpoint ${origin.replace(userInfoOf(url), '')} exceeded header timeout`, false)
      : cause;
  });
}

/** Extracts the origin without `URL`, which rejects IPv6 addresses that have a zone. */
const originOf = (url: string): string => /^[^/]*\/\/[^/?#]*/.exec(url)?.[0] ?? url;
const userInfoOf = (url: string): string => /\/\/(.*@)/.exec(originOf(url))?.[1] ?? '';

const unreachableCodes = [
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ETIMEDOUT',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EPROXY',
];

function asNoResponse(cause: unknown): NoResponse {
  if (cause instanceof NoResponse) return cause;
  if (!(cause instanceof Error)) throw cause;
  const { code, syscall }: NodeJS.ErrnoException = cause instanceof AggregateError ? (cause.errors[0] ?? cause) : cause;
  // The member closed the connection without responding.
  if (code === 'ECONNRESET' && syscall === undefined) return new NoResponse('EOF', false);
  return new NoResponse(dialErrorText(cause), code !== undefined && unreachableCodes.includes(code));
}
