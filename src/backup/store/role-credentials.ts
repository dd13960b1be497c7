/**
 * Credentials that a service or a program hands out: roles of profiles, pods and instances, SSO and `credential_process`.
 * AWS's library finds them and renews them before they expire. It is loaded only if there are no static credentials.
 */
import { createRequire } from 'node:module';
import { Readable } from 'node:stream';
import { fileURLToPath } from 'node:url';
import { faultText } from '../../base/fault.js';
import { visibleText } from '../../base/visible-text.js';
import { request } from '../../net/http-client.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { awsCredentialsUrl } from '../entry-points.js';
import { BackupError } from '../errors.js';
import type { Credentials } from './aws-config.js';

/** The part of the library that is used. Its own types would add a thousand files to each compilation. */
interface Library {
  defaultProvider(options: object): () => Promise<Credentials>;
}

interface ServiceRequest {
  readonly method: string;
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Record<string, string>;
  readonly headers: Record<string, string>;
  readonly body?: string | Uint8Array;
}

const requestMs = 10_000;
/** The total timeout for all credential sources. The library would wait forever for a `credential_process`. */
const timeoutMs = 60_000;

export class RoleCredentials {
  readonly #region: string;
  readonly #dialing: SecureDialing;
  #provider: (() => Promise<Credentials>) | undefined;
  /** Why each source was skipped. The library's final error does not say. */
  readonly #reasons = new Set<string>();

  constructor(region: string, dialing: SecureDialing) {
    this.#region = region;
    this.#dialing = dialing;
  }

  async get(): Promise<Credentials> {
    let late: NodeJS.Timeout | undefined;
    try {
      this.#provider ??= this.#createProvider();
      const timeout = new Promise<never>((_, reject) => {
        late = setTimeout(() => reject(new Error(`no response for ${timeoutMs / 1000}s`)), timeoutMs);
      });
      return await Promise.race([this.#provider(), timeout]);
    } catch (cause) {
      const reasons = [...this.#reasons, serviceCodeOf(cause) + faultText(cause)].filter(
        (reason) => !notConfigured.test(reason),
      );
      const why =
        visibleText([...new Set(reasons.map(withoutCommand))].join('; ').slice(0, 600)) ||
        `${lastSource()} returned none`;
      this.forget();
      throw new BackupError(
        `no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role (${why})`,
      );
    } finally {
      clearTimeout(late);
      this.#reasons.clear();
    }
  }

  /** Discards the cached credentials. Returns false if there were none. */
  forget(): boolean {
    const wasUsed = this.#provider !== undefined;
    this.#provider = undefined;
    return wasUsed;
  }

  #createProvider(): () => Promise<Credentials> {
    // The library's notice about versions of Node would end up in the member's log.
    process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= 'true';
    const { defaultProvider }: Library = createRequire(import.meta.url)(fileURLToPath(awsCredentialsUrl()));
    const debug = (line: unknown) => {
      const [, reason] = /^@smithy\/property-provider \S+ (.*)/s.exec(String(line)) ?? [];
      if (reason !== undefined) this.#reasons.add(reason);
    };
    const requestHandler = { handle: (sent: ServiceRequest) => this.#send(sent) };
    return defaultProvider({
      ignoreCache: true,
      logger: { debug, info() {}, warn() {}, error() {} },
      clientConfig: { requestHandler },
      parentClientConfig: { region: this.#region },
    });
  }

  /** Requests to STS and SSO follow the same proxy and DNS rules as those to S3. */
  async #send({ method, protocol, hostname, port, path, query, headers, body }: ServiceRequest) {
    const search = String(new URLSearchParams(query));
    const reply = await request(`${protocol}//${hostname}${port ? `:${port}` : ''}`, {
      method,
      path: search === '' ? path : `${path}?${search}`,
      headers,
      body: body === undefined ? undefined : Buffer.from(body).toString(),
      dialing: this.#dialing,
      timeoutMs: requestMs,
    });
    return {
      response: { statusCode: reply.status, headers: reply.headers, body: Readable.from([Buffer.from(reply.body)]) },
    };
  }
}

/** STS and SSO errors carry the service's error code in `name`. */
const serviceCodeOf = (cause: unknown): string =>
  cause instanceof Error && '$fault' in cause ? `${cause.name}: ` : '';

/** Names the last source tried, the container agent or instance metadata, because the library discards their errors. */
function lastSource(): string {
  const variable = ['RELATIVE', 'FULL']
    .map((kind) => `AWS_CONTAINER_CREDENTIALS_${kind}_URI`)
    .find((name) => process.env[name]);
  return variable === undefined ? 'the instance metadata service' : `the agent at ${variable}`;
}

/** Redacts a `credential_process` error, because the command line and its output may contain secrets. */
const withoutCommand = (reason: string): string =>
  reason.replace(/Command failed:.*/s, "the profile's credential_process failed");

const notConfigured =
  /skipping|environment variable credentials|not specified|did not contain|could not be found|\[default\]|from any providers/i;
