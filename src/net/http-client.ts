/**
 * The HTTP client for single requests: each has its own connection, and its response is buffered in full. Callers that
 * stream bodies or keep connections (peers, S3) use the layer below, `dialer-agent.ts`.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { anySignal } from '../base/timers/any-signal.js';
import { timerDelayMs } from '../base/timers/timer-limit.js';
import type { RequestHead } from './dialer-agent.js';
import { HttpDialer, type HttpDialerOptions } from './http-dialer.js';
import { peerAddress } from './peers/peer-url.js';
import { dialErrorText } from './tls/tls-errors.js';

export interface RequestOptions extends HttpDialerOptions, Pick<RequestHead, 'signal'> {
  /** The timeout for the entire request and response. Default: none. */
  readonly timeoutMs?: number | undefined;
  /** The timeout for connecting, with the TLS handshake. Default: 30 s. */
  readonly dialTimeoutMs?: number | undefined;
}

export interface HttpRequest extends RequestHead, RequestOptions {
  readonly body?: string | undefined;
  /** Default: 4 MiB. */
  readonly responseBytesMax?: number;
  /** Called when the response headers have arrived. */
  onHeaders?(): void;
}

export interface HttpClientResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

/** Sends a request and buffers the response. Rejects with Go's error text, and the original error as `cause`. */
export async function request(origin: string, options: HttpRequest): Promise<HttpClientResponse> {
  const { method, path, headers = {}, body, timeoutMs, dialTimeoutMs, responseBytesMax = 4 << 20 } = options;
  const timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(timerDelayMs(timeoutMs));
  const signal = timeout === undefined ? options.signal : anySignal(timeout, options.signal);
  try {
    // Imported lazily, because most runs of quoratectl make no HTTP request.
    const { DialerAgent } = await import('./dialer-agent.js');
    const dialer = new HttpDialer(peerAddress(origin), options);
    const response = await new Promise<IncomingMessage>((resolve, reject) =>
      new DialerAgent({ dialTimeoutMs })
        .open(dialer, { method, path, headers, signal }, resolve)
        .on('error', reject)
        .end(body),
    );
    options.onHeaders?.();
    return {
      status: response.statusCode ?? 0,
      headers: response.headers,
      body: await bodyOf(response, responseBytesMax),
    };
  } catch (cause) {
    throw new Error(timeout?.aborted === true ? 'context deadline exceeded' : dialErrorText(cause as Error), { cause });
  }
}

export const get = (origin: string, path: string, options: RequestOptions): Promise<HttpClientResponse> =>
  request(origin, { ...options, method: 'GET', path });

async function bodyOf(response: IncomingMessage, bytesMax: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > bytesMax) throw new Error('response body too large');
  }
  return Buffer.concat(chunks).toString();
}
