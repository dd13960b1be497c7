/**
 * Carries the requests of AWS's client over our own connections, so that they follow the same rules for DNS, proxies
 * and certificates as all others.
 */
import type { ClientRequest, IncomingMessage } from 'node:http';
import { DialerAgent } from '../../net/dialer-agent.js';
import { HttpDialer } from '../../net/http-dialer.js';
import { peerAddress } from '../../net/peers/peer-url.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { dialErrorText } from '../../net/tls/tls-errors.js';
import { awsSdk, type ServiceRequest } from './aws-sdk.js';

export interface ResponseOptions {
  /** Whether the body of a successful response is returned as a stream. */
  readonly isStreamed?: boolean;
  /** What the body of a successful response must match. AWS's client would take any web page for an empty listing. */
  readonly expects?: RegExp;
}

/** A request that got no usable response. */
export class TransportError extends Error {
  /** Makes AWS's client retry. */
  readonly $retryable = {};
}

/** The response size limit. A page of a listing has 1,000 keys of at most 1 KiB. */
const responseBytesMax = 8 << 20;
const writeBytes = 64 << 10;
/** Stores use different error codes for clock skew. */
export const clockSkewCodes = /Signature|RequestExpired|RequestInTheFuture|RequestTimeTooSkewed/;
const clockSkewError = new RegExp(`<Code>\\w*(${clockSkewCodes.source})`);
/** AWS's client parses every header that it knows, and fails on a malformed one. So it gets only those that we use. */
const usedHeaders = ['content-range', 'etag', 'retry-after', 'x-amz-bucket-region'];

export class S3Transport {
  readonly #agent = new DialerAgent({ keepAlive: true });
  readonly #dialing: SecureDialing;
  readonly #idleMs: number;

  constructor(dialing: SecureDialing, idleMs: number) {
    this.#dialing = dialing;
    this.#idleMs = idleMs;
  }

  async handle(request: ServiceRequest, { isStreamed, expects }: ResponseOptions) {
    try {
      const incoming = await this.#open(request);
      const { statusCode = 0, statusMessage: reason } = incoming;
      const headers = Object.fromEntries(
        Object.entries(incoming.headers).filter(([name]) => usedHeaders.includes(name)),
      );
      const isSuccess = statusCode < 300;
      if (isSuccess && isStreamed) return { response: { statusCode, reason, headers, body: incoming } };
      const body = await bodyOf(incoming);
      // S3 sends its status before a slow request has finished. AWS's client misses an error with a final line break.
      const isLateError = isSuccess && body.includes('</Error>');
      if (isSuccess && !isLateError && expects !== undefined && !expects.test(body.toString()))
        throw new Error('the response is not from an S3 store');
      // Of several folders in one `CommonPrefixes` element, AWS's client would keep only the last.
      if (isSuccess && /<\/Prefix>\s*<Prefix>/.test(body.toString()))
        throw new SyntaxError("cannot parse the store's response: it lists several folders as one");
      // AWS's client sets its clock by every date that it sees. Most may come from a proxy, whose clock is irrelevant.
      if (!isSuccess && clockSkewError.test(body.toString())) headers.date = incoming.headers.date;
      return { response: { statusCode: isLateError ? 503 : statusCode, reason, headers, body } };
    } catch (cause) {
      throw cause instanceof SyntaxError ? cause : new TransportError(dialErrorText(cause as Error));
    }
  }

  close(): void {
    this.#agent.destroy();
  }

  /** Sends a request, and resolves once the headers of its response arrive. */
  #open({
    method,
    protocol,
    hostname,
    port,
    path,
    query = {},
    headers,
    body,
  }: ServiceRequest): Promise<IncomingMessage> {
    const server = peerAddress(`${protocol}//${hostname}${port ? `:${port}` : ''}`);
    const route = new HttpDialer(server, { dialing: this.#dialing });
    const search = awsSdk().protocols().buildQueryString(query);
    return new Promise((resolve, reject) => {
      let response: IncomingMessage | undefined;
      const sent = this.#agent.open(
        route,
        { method, path: search ? `${path}?${search}` : path, headers },
        (incoming) => {
          response = incoming;
          resolve(incoming);
        },
      );
      const abort = () => (response ?? sent).destroy(new Error(`no response for ${this.#idleMs / 1000}s`));
      const dialTimer = setTimeout(abort, this.#idleMs);
      sent.on('socket', () => clearTimeout(dialTimer)).setTimeout(this.#idleMs, abort);
      sent.on('error', (cause) => {
        clearTimeout(dialTimer);
        reject(cause);
      });
      sendBody(sent, typeof body === 'string' ? Buffer.from(body) : body);
    });
  }
}

/** Writes piece by piece, because over TLS only a completed write resets the idle timeout. */
function sendBody(request: ClientRequest, body: Uint8Array | undefined): void {
  if (body === undefined || body.length <= writeBytes) request.end(body);
  else request.write(body.subarray(0, writeBytes), (error) => error || sendBody(request, body.subarray(writeBytes)));
}

async function bodyOf(response: IncomingMessage): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of response) {
    pieces.push(piece);
    bytes += piece.length;
    if (bytes > responseBytesMax) throw new Error('the response is too large');
  }
  return Buffer.concat(pieces);
}
