/**
 * Calls S3 for one bucket. AWS's client builds, signs, parses and retries the requests, and corrects for clock skew.
 * This module gives it the address, the credentials and the connections, and resumes broken downloads.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { exponentialMs } from '../../base/backoff.js';
import { silentLogger } from '../../base/logger.js';
import { visibleText } from '../../base/text/visible-text.js';
import { SecureDialing } from '../../net/tls/secure-dialing.js';
import { dialErrorText } from '../../net/tls/tls-errors.js';
import { BackupError } from '../errors.js';
import type { S3Options } from '../options.js';
import { type Address, type AwsConfig, awsConfig, defaultRegion, isRegion } from './aws-config.js';
import { AwsCredentials } from './aws-credentials.js';
import {
  type AwsS3Client,
  awsSdk,
  type Credentials,
  type S3Input,
  type S3Outputs,
  type ServiceError,
} from './aws-sdk.js';
import { clockSkewCodes, type ResponseOptions, S3Transport } from './s3-transport.js';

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

type Operation = keyof S3Outputs;

/** The method is for error messages. */
const operations: Record<Operation, { readonly method: string } & ResponseOptions> = {
  GetObject: { method: 'GET', isStreamed: true },
  PutObject: { method: 'PUT' },
  DeleteObject: { method: 'DELETE' },
  ListObjectsV2: { method: 'GET', expects: /<\/ListBucketResult>(?!\s*<\/)/ },
  CreateMultipartUpload: { method: 'POST', expects: /<\/UploadId>/ },
  UploadPart: { method: 'PUT' },
  CompleteMultipartUpload: { method: 'POST', expects: /<\/CompleteMultipartUploadResult>/ },
  AbortMultipartUpload: { method: 'DELETE' },
  ListMultipartUploads: { method: 'GET' },
  ListParts: { method: 'GET', expects: /<\/ListPartsResult>/ },
  CreateBucket: { method: 'PUT' },
};

/** Errors that trigger a credential refresh. Credentials can be revoked early, and our clock may be behind. */
const expiredCodes = ['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired', 'InvalidAccessKeyId'];

const transientCodes = ['OperationAborted', 'InternalError', 'ServiceUnavailable'];

interface Connection {
  readonly config: AwsConfig;
  readonly transport: S3Transport;
  readonly credentials: AwsCredentials;
  /** Changes when the store reports another region. */
  target: Target;
}

interface Target {
  readonly address: Address;
  readonly client: AwsS3Client;
}

export class S3Client {
  readonly #bucket: string;
  readonly #options: S3Options;
  readonly #limits: S3Limits;
  #connection: Promise<Connection> | undefined;
  #transport: S3Transport | undefined;
  /** The credentials of the latest request. */
  #keys: Credentials | undefined;
  #isClosed = false;

  constructor(bucket: string, options: S3Options, limits = s3Limits) {
    this.#bucket = bucket;
    this.#options = options;
    this.#limits = limits;
  }

  async send<Name extends Operation>(operation: Name, input: S3Input): Promise<S3Outputs[Name]> {
    const conn = await this.#connect();
    const Command = awsSdk().s3()[`${operation as Operation}Command`];
    const { method, ...options } = operations[operation];
    for (let attempt = 1; ; attempt++) {
      this.#keys = await conn.credentials.get();
      const { address, client } = conn.target;
      try {
        return (await client.send(new Command({ Bucket: this.#bucket, ...input }), options)) as S3Outputs[Name];
      } catch (cause) {
        const region = otherRegionIn(cause as ServiceError, address);
        const error = errorOf(cause as ServiceError, `${method} ${address.url.href}${input.Key ?? ''}`, region);
        // If no region is configured, use the one that the store reports.
        const isMoved = region !== undefined && conn.config.region === undefined;
        if (isMoved) conn.target = this.#targetAt(conn.config.addressIn(region), conn.transport);
        const isRenewed = expiredCodes.includes(error.s3Code) && conn.credentials.invalidate();
        if (!(isMoved || isRenewed) || attempt >= this.#limits.attempts) throw error;
      }
    }
  }

  /** Streams an object from a byte offset, and resumes if the connection breaks. */
  async *download(key: string, offset: number): AsyncIterable<Uint8Array> {
    const conn = await this.#connect();
    const failure = (reason: string) => `GET ${conn.target.address.url.href}${key}: ${reason}`;
    let received = offset;
    for (let attempt = 1; ; attempt++) {
      const response = await this.send('GetObject', { Key: key, ...(received > 0 && { Range: `bytes=${received}-` }) });
      let skip = received - rangeStartOf(response, received);
      if (skip < 0) {
        response.Body.destroy();
        throw new S3Error(failure('the store sent another range than was requested'), '', false);
      }
      try {
        for await (const piece of response.Body as AsyncIterable<Buffer>) {
          const fresh = piece.subarray(Math.min(skip, piece.length));
          skip -= piece.length - fresh.length;
          if (fresh.length === 0) continue;
          received += fresh.length;
          attempt = 1;
          yield fresh;
        }
        return;
      } catch (cause) {
        if (attempt >= this.#limits.attempts || this.#isClosed) {
          // A store that finds the data lost after sending a success status can only reset the connection.
          throw (cause as NodeJS.ErrnoException).code === 'ECONNRESET'
            ? new S3Error(failure('the response ends early'), 'IncompleteBody', true)
            : new S3Error(failure(dialErrorText(cause as Error)), '', true);
        }
        await sleep(this.#backoffMs(attempt));
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#transport?.close();
  }

  /** Resolves the settings and caches the first success, so that editing a config file cannot redirect the backup. */
  #connect(): Promise<Connection> {
    this.#connection ??= this.#resolveSettings().catch((cause: unknown) => {
      this.#connection = undefined;
      throw cause;
    });
    return this.#connection;
  }

  async #resolveSettings(): Promise<Connection> {
    const { caFile, credentialsFile } = this.#options;
    const config = await awsConfig(this.#bucket, this.#options);
    const region = config.region ?? defaultRegion;
    const dialerWith = (ca: string | undefined) => new SecureDialing({ ca }, silentLogger);
    const transport = new S3Transport(dialerWith(caFile || config.caBundle), this.#limits.idleMs);
    this.#transport = transport;
    return {
      config,
      transport,
      // Do not use the store's custom CA here, because it cannot verify STS.
      credentials: new AwsCredentials(credentialsFile, region, dialerWith(config.caBundle)),
      target: this.#targetAt(config.addressIn(region), transport),
    };
  }

  #targetAt(address: Address, requestHandler: S3Transport): Target {
    const url = new URL(address.url.href.slice(0, -1));
    const authSchemes = [{ name: 'sigv4', signingName: 's3', signingRegion: address.signingRegion }];
    const client = new (awsSdk().s3().S3Client)({
      // The address is final, so the client must not apply any settings to it again.
      endpoint: url.origin,
      endpointProvider: () => ({ url, properties: { authSchemes } }),
      forcePathStyle: true,
      useFipsEndpoint: false,
      useDualstackEndpoint: false,
      // The client would reject a region that is no host name, or that begins with "fips-". It signs by `authSchemes`.
      region: defaultRegion,
      // The mode "auto" would ask the instance metadata service for its region.
      defaultsMode: 'standard',
      // The client keeps credentials until they expire, and would miss rotated keys.
      credentials: async () => ({ ...this.#keys, expiration: new Date() }),
      requestHandler,
      expectContinueHeader: false,
      // Many stores reject the CRC that the client adds by default. See `s3-checksum.ts`.
      requestChecksumCalculation: 'WHEN_REQUIRED',
      responseChecksumValidation: 'WHEN_REQUIRED',
    });
    // Requests that share a strategy share a quota of retries. After an outage had used it up, a brief error would
    // make an object count as unreadable.
    const { ConfiguredRetryStrategy } = awsSdk().retry();
    const attempts = async () => (this.#isClosed ? 1 : this.#limits.attempts);
    client.config.retryStrategy = async () =>
      new ConfiguredRetryStrategy(attempts, (attempt) => this.#backoffMs(attempt));
    client.middlewareStack.add((next) => (request) => next(request).catch(markRetryable), {
      step: 'deserialize',
      priority: 'high',
    });
    // The client names each operation in the query. S3 does not need that, and some stores reject it.
    client.middlewareStack.add(
      (next) => (args) => {
        Reflect.deleteProperty((args as { request: { query: object } }).request.query, 'x-id');
        return next(args);
      },
      { step: 'build' },
    );
    return { address, client };
  }

  #backoffMs(attempt: number): number {
    return exponentialMs(this.#limits.backoffMs, attempt - 1) * (0.5 + Math.random() / 2);
  }
}

/** Adds to the errors that AWS's client retries. It retries for clock skew only if our clock is still far off. */
function markRetryable(cause: ServiceError): never {
  const code = String(cause.Code);
  const isRetryable = cause.$response?.statusCode === 408 || transientCodes.includes(code) || clockSkewCodes.test(code);
  throw isRetryable ? Object.assign(cause, { $retryable: {} }) : cause;
}

/** The bucket's region, if the store says that the request went to another. */
function otherRegionIn({ $response, Region }: ServiceError, { signingRegion }: Address): string | undefined {
  const region = String($response?.headers['x-amz-bucket-region'] ?? Region ?? '');
  return isRegion(region) && region !== signingRegion ? region : undefined;
}

function errorOf({ $response, Code, message }: ServiceError, request: string, region: string | undefined): S3Error {
  const described = (reason: string) =>
    `${request}: ${visibleText(reason.slice(0, 300))}${region ? ` (the bucket is in the region ${region})` : ''}`;
  if ($response === undefined) return new S3Error(described(message), '', true);
  const { statusCode, reason } = $response;
  if (statusCode < 300)
    return new S3Error(described(`cannot parse the store's response: ${message.split('\n', 1)}`), '', true);
  const isTransient = statusCode >= 500;
  return Code
    ? new S3Error(described(`${Code}: ${message}`), String(Code), isTransient)
    : new S3Error(described(`${statusCode} ${reason}`), String(statusCode), isTransient);
}

/** The offset in the object at which a response begins. rclone sends ranges as 200. Some stores ignore `Range`. */
function rangeStartOf({ $metadata, ContentRange = '' }: S3Outputs['GetObject'], requested: number): number {
  const start = /^bytes (\d+)-/.exec(ContentRange)?.[1];
  return start !== undefined ? Number(start) : $metadata.httpStatusCode === 206 ? requested : 0;
}
