/** Sends signed requests to one bucket, and retries transient failures, as AWS's SDKs do. */
import type { ClientRequest, IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import aws4 from 'aws4';
import { exponentialMs } from '../../base/backoff.js';
import { silentLogger } from '../../base/logger.js';
import { visibleText } from '../../base/text/visible-text.js';
import { DialerAgent } from '../../net/dialer-agent.js';
import { HttpDialer } from '../../net/http-dialer.js';
import { peerAddress } from '../../net/peers/peer-url.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import { dialErrorText } from '../../net/tls/tls-errors.js';
import { BackupError } from '../errors.js';
import type { S3Options } from '../options.js';
import { type Address, type AwsConfig, awsConfig, defaultRegion, isRegion } from './aws-config.js';
import { AwsCredentials } from './aws-credentials.js';
import { elementText } from './xml.js';

export interface S3Request {
  readonly method: 'GET' | 'PUT' | 'POST' | 'DELETE';
  /** Empty for the bucket itself. */
  readonly key: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Buffer;
  /** The root element that the response must have. */
  readonly expects?: string;
}

export interface S3Response {
  readonly headers: IncomingHttpHeaders;
  readonly xml: string;
}

export class S3Error extends BackupError {
  override readonly name = 'S3Error';

  constructor(
    message: string,
    /** S3's code, such as `NoSuchKey`, or else the HTTP status. Empty if there was no response. */
    readonly s3Code: string,
    readonly isTransient: boolean,
  ) {
    super(message);
  }
}

export interface S3Limits {
  readonly attempts: number;
  /** The delay before the first retry. It doubles with each retry. */
  readonly backoffMs: number;
  /** The idle timeout of a request. */
  readonly idleMs: number;
}

export const s3Limits: S3Limits = { attempts: 4, backoffMs: 200, idleMs: 15_000 };

/** The tolerated clock skew. S3 allows 15 minutes, and some other stores 5. */
const clockSkewMsMax = 240_000;
const transientStatuses = [408, 429, 500, 502, 503, 504];
const transientCodes = ['InternalError', 'RequestTimeout', 'SlowDown', 'ServiceUnavailable', 'OperationAborted'];
/** Errors that trigger a credential refresh. Credentials can be revoked early, and our clock may be behind. */
const expiredCodes = ['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired', 'InvalidAccessKeyId'];
/** The response size limit. A page of a listing has 1,000 keys of at most 1 KiB. */
const responseBytesMax = 8 << 20;
const writeBytes = 64 << 10;

/** The resolved settings and credentials. Only `address` can change, when the store reports another region. */
interface Connection {
  readonly config: AwsConfig;
  readonly dialing: SecureDialing;
  readonly credentials: AwsCredentials;
  address: Address;
}

async function resolveSettings(bucket: string, options: S3Options): Promise<Connection> {
  const config = await awsConfig(bucket, options);
  const region = config.region ?? defaultRegion;
  const dialerWith = (ca: string | undefined) => new SecureDialing({ ca }, silentLogger);
  return {
    config,
    dialing: dialerWith(options.caFile || config.caBundle),
    // Do not use the store's custom CA here, because it cannot verify STS.
    credentials: new AwsCredentials(options.credentialsFile, region, dialerWith(config.caBundle)),
    address: config.addressIn(region),
  };
}

export class S3Client {
  readonly #bucket: string;
  readonly #options: S3Options;
  readonly #limits: S3Limits;
  readonly #agent = new DialerAgent({ keepAlive: true });
  #connection: Promise<Connection> | undefined;
  /** How far the store's clock is ahead of ours. */
  #clockOffsetMs = 0;
  #isClosed = false;

  constructor(bucket: string, options: S3Options, limits = s3Limits) {
    this.#bucket = bucket;
    this.#options = options;
    this.#limits = limits;
  }

  /** Resolves the settings and caches the first success, so that editing a config file cannot redirect the backup. */
  #connect(): Promise<Connection> {
    this.#connection ??= resolveSettings(this.#bucket, this.#options).catch((cause: unknown) => {
      this.#connection = undefined;
      throw cause;
    });
    return this.#connection;
  }

  /** Sends a request whose response is XML or empty. */
  async call(request: S3Request): Promise<S3Response> {
    const conn = await this.#connect();
    return this.#withRetries(conn, request, async () => {
      const response = await this.#open(conn, request);
      const xml = await bodyOf(response);
      // A successful status can still carry an error, because S3 sends it before a slow request has finished.
      if (/^\s*(<\?xml[^>]*>)?\s*<Error[\s>]/.test(xml)) throw this.#errorOf(conn, request, response, xml);
      if (request.expects !== undefined && !xml.includes(`</${request.expects}>`))
        throw new S3Error(`${describe(conn, request)}: the response is not from an S3 store`, '', true);
      return { headers: response.headers, xml };
    });
  }

  /** Streams an object from a byte offset, and resumes if the connection breaks. */
  async *download(key: string, offset: number): AsyncIterable<Uint8Array> {
    const conn = await this.#connect();
    let received = offset;
    for (let attempt = 1; ; attempt++) {
      const request: S3Request = { method: 'GET', key, headers: received > 0 ? { Range: `bytes=${received}-` } : {} };
      let response: IncomingMessage | undefined;
      try {
        response = await this.#open(conn, request);
        let skip = received - rangeStartOf(response, received);
        if (skip < 0) {
          response.destroy();
          throw new S3Error(`${describe(conn, request)}: the store sent another range than was requested`, '', false);
        }
        for await (const piece of response as AsyncIterable<Buffer>) {
          const fresh = piece.subarray(Math.min(skip, piece.length));
          skip -= piece.length - fresh.length;
          if (fresh.length === 0) continue;
          received += fresh.length;
          attempt = 1;
          yield fresh;
        }
        return;
      } catch (cause) {
        // A store that finds the data lost after sending a success status can only reset the connection.
        const isTruncated = response !== undefined && (cause as NodeJS.ErrnoException).code === 'ECONNRESET';
        const truncatedError = () =>
          new S3Error(`${describe(conn, request)}: the response ends early`, 'IncompleteBody', true);
        await this.#backOffOrThrow(conn, request, isTruncated ? truncatedError() : cause, attempt);
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#agent.destroy();
  }

  async #withRetries<T>(conn: Connection, request: S3Request, send: () => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await send();
      } catch (cause) {
        await this.#backOffOrThrow(conn, request, cause, attempt);
      }
    }
  }

  /** Sleeps before the next attempt, or throws if the request must not be retried. */
  async #backOffOrThrow(conn: Connection, request: S3Request, cause: unknown, attempt: number): Promise<void> {
    const { attempts, backoffMs } = this.#limits;
    const error =
      cause instanceof BackupError
        ? cause
        : new S3Error(`${describe(conn, request)}: ${dialErrorText(cause as Error)}`, '', true);
    if (!(error instanceof S3Error && error.isTransient) || attempt >= attempts || this.#isClosed) throw error;
    await sleep(exponentialMs(backoffMs, attempt - 1) * (0.5 + Math.random() / 2));
  }

  /** Sends a request, and resolves once the headers of a 2xx response arrive. */
  async #open(conn: Connection, request: S3Request): Promise<IncomingMessage> {
    const response = await this.#send(conn, request);
    const { statusCode = 0 } = response;
    if (statusCode >= 200 && statusCode < 300) return response;
    throw this.#errorOf(conn, request, response, await bodyOf(response));
  }

  async #send(conn: Connection, { method, key, query = {}, headers, body }: S3Request): Promise<IncomingMessage> {
    const credentials = await conn.credentials.get();
    const { url, signingRegion } = conn.address;
    const route = new HttpDialer(peerAddress(url.origin), { dialing: conn.dialing });
    const search = Object.entries(query).map(([name, value]) => `${name}=${encodeURIComponent(value)}`);
    const object = key === '' ? url.pathname.replace(/(?<=.)\/$/, '') : url.pathname + encodeKey(key);
    const signed = aws4.sign(
      {
        service: 's3',
        region: signingRegion,
        method,
        path: search.length === 0 ? object : `${object}?${search.join('&')}`,
        headers: {
          Host: route.server.authority,
          'X-Amz-Date': amzDate(Date.now() + this.#clockOffsetMs),
          ...headers,
          ...(body && bodyHeaders(body)),
        },
        ...(body && { body }),
      },
      credentials,
    );
    return new Promise((resolve, reject) => {
      let response: IncomingMessage | undefined;
      const sent = this.#agent.open(
        route,
        { method, path: signed.path ?? '', headers: signed.headers ?? {} },
        (incoming) => {
          response = incoming;
          resolve(incoming);
        },
      );
      const { idleMs } = this.#limits;
      const abort = () => (response ?? sent).destroy(new Error(`no response for ${idleMs / 1000}s`));
      const dialTimer = setTimeout(abort, idleMs);
      sent.on('socket', () => clearTimeout(dialTimer)).setTimeout(idleMs, abort);
      sent.on('error', (cause) => {
        clearTimeout(dialTimer);
        reject(cause);
      });
      sendBody(sent, body);
    });
  }

  #errorOf(conn: Connection, request: S3Request, response: IncomingMessage, xml: string): S3Error {
    const { statusCode = 0, statusMessage = '', headers } = response;
    const code = elementText(xml, 'Code');
    const reason = code === '' ? `${statusCode} ${statusMessage}` : `${code}: ${elementText(xml, 'Message')}`;
    const text = `${describe(conn, request)}: ${visibleText(reason.slice(0, 300))}`;
    const offsetMs = Date.parse(elementText(xml, 'ServerTime') || (headers.date ?? '')) - Date.now();
    // Stores use different error codes for clock skew. Other errors may come from a proxy, whose clock is irrelevant.
    const isSkewed =
      /Signature|RequestExpired|RequestInTheFuture/.test(code) &&
      Math.abs(offsetMs - this.#clockOffsetMs) > clockSkewMsMax;
    if (isSkewed || code === 'RequestTimeTooSkewed') {
      this.#clockOffsetMs = offsetMs || 0;
      return new S3Error(text, code, true);
    }
    if (expiredCodes.includes(code) && conn.credentials.invalidate()) return new S3Error(text, code, true);
    const region = String(headers['x-amz-bucket-region'] ?? elementText(xml, 'Region'));
    if (!isRegion(region) || region === conn.address.signingRegion)
      return new S3Error(
        text,
        code || String(statusCode),
        transientStatuses.includes(statusCode) || transientCodes.includes(code),
      );
    // If no region is configured, use the one that the store reports.
    const followsRedirect = conn.config.region === undefined;
    if (followsRedirect) conn.address = conn.config.addressIn(region);
    return new S3Error(`${text} (the bucket is in the region ${region})`, code, followsRedirect);
  }
}

/** Writes piece by piece, because over TLS only a completed write resets the idle timeout. */
function sendBody(request: ClientRequest, body: Buffer | undefined): void {
  if (body === undefined || body.length <= writeBytes) request.end(body);
  else request.write(body.subarray(0, writeBytes), (error) => error || sendBody(request, body.subarray(writeBytes)));
}

/** The offset in the object at which a response begins. rclone sends ranges as 200. Some stores ignore `Range`. */
function rangeStartOf({ statusCode, headers }: IncomingMessage, requested: number): number {
  const start = /^bytes (\d+)-/.exec(headers['content-range'] ?? '')?.[1];
  return start !== undefined ? Number(start) : statusCode === 206 ? requested : 0;
}

const describe = ({ address }: Connection, { method, key }: S3Request): string => `${method} ${address.url.href}${key}`;

const amzDate = (timeMs: number): string => new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, '');

const encodeKey = (key: string): string =>
  key.replace(/[^\w.~/-]+/g, (text) =>
    [...Buffer.from(text)].map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`).join(''),
  );

const bodyHeaders = (body: Buffer) => ({
  'Content-Type': 'application/octet-stream',
  'Content-Length': String(body.length),
});

async function bodyOf(response: IncomingMessage): Promise<string> {
  const pieces: Buffer[] = [];
  let bytes = 0;
  for await (const piece of response) {
    pieces.push(piece);
    bytes += piece.length;
    if (bytes > responseBytesMax) throw new Error('the response is too large');
  }
  return Buffer.concat(pieces).toString();
}
