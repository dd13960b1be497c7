/** Single HTTP requests to peers over keep-alive connections: posted messages, probes, and requests between members. */
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { type Bytes, concatBytes, plainBytes } from '../../base/bytes.js';
import { faultText } from '../../base/fault.js';
import { HttpRoute } from '../http-route.js';
import { RouteAgent } from '../route-agent.js';
import type { SecureDialing } from '../tls/secure-dialing.js';
import { dialErrorText } from '../tls/tls-errors.js';
import type { PeerAddress } from './peer-url.js';

export interface HttpAsk {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Bytes | undefined;
  /** Timeout for the whole request. 0 means none. */
  readonly timeoutMs: number;
  /** Receives the request's connection, whether it is new or reused. */
  readonly onSocket?: (socket: Socket) => void;
}

export interface HttpHeadAsk extends Pick<HttpAsk, 'path' | 'headers' | 'onSocket'> {
  readonly method: string;
}

export type HttpAnswer =
  | {
      readonly ok: true;
      readonly status: number;
      readonly statusText: string;
      readonly headers: Readonly<Record<string, string | string[] | undefined>>;
      readonly body: Bytes;
    }
  | { readonly ok: false; readonly why: string };

/** Longer answers count as failures. One may list all keys of a lease. Source: etcd `maxLeaseHTTPResponseSize`. */
const answerBytesMax = 100 * 1024 * 1024;
export const bodyTooLarge = 'request body too large';

export class PeerHttp {
  readonly #agent: RouteAgent;
  readonly #dialing: SecureDialing;

  constructor(dialing: SecureDialing, dialTimeoutMs?: number) {
    this.#agent = new RouteAgent({ keepAlive: true, dialTimeoutMs });
    this.#dialing = dialing;
  }

  /** Calls `answered` once. The returned function cancels the request, and `answered` is then not called. */
  ask(address: PeerAddress, ask: HttpAsk, answered: (answer: HttpAnswer) => void): () => void {
    let request: ClientRequest | undefined;
    let over = false;
    const done = (answer: HttpAnswer) => {
      if (over) return;
      over = true;
      clearTimeout(timer);
      answered(answer);
    };
    const failed = (why: string) => {
      done({ ok: false, why });
      request?.destroy();
    };
    const timer = ask.timeoutMs > 0 ? setTimeout(() => failed('context deadline exceeded'), ask.timeoutMs) : undefined;
    const begin = (again: boolean) => {
      const sent = this.open(address, ask, (message) => gather(message, answerBytesMax, done));
      request = sent;
      sent.on('error', (error) => {
        // The peer may have closed a keep-alive connection just as we reused it. Retry only if that is safe.
        if (sent.reusedSocket && again && !over && isUnseen(ask, error)) return begin(false);
        failed(dialErrorText(error));
      });
      sent.end(ask.body);
    };
    begin(true);
    return () => {
      over = true;
      clearTimeout(timer);
      request?.destroy();
    };
  }

  /** Opens a request whose body the caller writes. */
  open(address: PeerAddress, ask: HttpHeadAsk, answered: (message: IncomingMessage) => void): ClientRequest {
    const { method, path, headers, onSocket } = ask;
    const route = new HttpRoute(address, { dialing: this.#dialing });
    const request = this.#agent.open(route, { method, path, headers }, answered);
    return onSocket === undefined ? request : request.once('socket', onSocket);
  }

  close(): void {
    this.#agent.destroy();
  }
}

/**
 * Whether a failed request may be sent again.
 *
 * Raft must not receive a message twice, because a forwarded proposal would be applied twice. So a POST is repeated
 * only if the kernel refused to take all of it. A GET may always be repeated. Source: `isReplayable` in Go's net/http,
 * which etcd uses.
 */
function isUnseen({ method }: HttpAsk, error: NodeJS.ErrnoException): boolean {
  return method === 'GET' || error.code === 'EPIPE';
}

/** Reads the whole body, up to `bytesMax`. Calls `gathered` once. */
export function gather(message: IncomingMessage, bytesMax: number, gathered: (answer: HttpAnswer) => void): void {
  const pieces: Bytes[] = [];
  let bytes = 0;
  let over = false;
  const done = (answer: HttpAnswer) => {
    if (!over) gathered(answer);
    over = true;
  };
  message.on('data', (piece: Buffer) => {
    bytes += piece.length;
    if (bytes <= bytesMax) pieces.push(plainBytes(piece));
    else done({ ok: false, why: bodyTooLarge });
  });
  message.on('error', (error) => done({ ok: false, why: faultText(error) }));
  message.on('close', () => done({ ok: false, why: 'unexpected EOF' }));
  message.on('end', () => {
    const body = concatBytes(pieces);
    const { statusCode = 0, statusMessage = '', headers } = message;
    done({ ok: true, status: statusCode, statusText: statusMessage, headers, body });
  });
}

export function headerOf(headers: Readonly<Record<string, string | string[] | undefined>>, name: string): string {
  const value = headers[name];
  return typeof value === 'string' ? value : (value?.[0] ?? '');
}
