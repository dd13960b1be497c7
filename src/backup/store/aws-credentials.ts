/**
 * Finds the credentials for each request. Static keys are reread each time, because they can be rotated while a member
 * runs. The AWS SDK fetches temporary credentials from a service or program, and renews them before they expire.
 */
import { Readable } from 'node:stream';
import { errorText } from '../../base/error-text.js';
import { visibleText } from '../../base/text/visible-text.js';
import { request } from '../../net/http-client.js';
import type { SecureDialing } from '../../net/tls/secure-dialing.js';
import { BackupError } from '../errors.js';
import { onlyFile, readAwsFiles } from './aws-files.js';
import { awsSdk, type CredentialProvider, type Credentials, type Section, type ServiceRequest } from './aws-sdk.js';

const requestTimeoutMs = 10_000;
/** The total timeout for all credential sources. The library would wait forever for a `credential_process`. */
const timeoutMs = 60_000;

export class AwsCredentials {
  readonly #file: string | undefined;
  readonly #region: string;
  readonly #dialing: SecureDialing;
  #provider: CredentialProvider | undefined;
  /** The text of the shared files when the provider was created. */
  #filesText = '';
  /** Why each source was skipped. The library's final error does not say. */
  readonly #reasons = new Set<string>();

  /** If `file` is given, it is the only source. */
  constructor(file: string | undefined, region: string, dialing: SecureDialing) {
    this.#file = file || undefined;
    this.#region = region;
    this.#dialing = dialing;
  }

  async get(): Promise<Credentials> {
    const file = this.#file;
    // As in AWS's CLI, keys in the environment take precedence over AWS_PROFILE. The library does the opposite.
    const envKeys = file === undefined ? keysFromEnv() : undefined;
    if (envKeys !== undefined) return envKeys;
    const { profileName, sections, text } = await readAwsFiles(file, this.#region);
    const profile = (file ? await awsSdk().config().parseKnownFiles(onlyFile(file)) : sections)[profileName] ?? {};
    if (text !== this.#filesText) this.invalidate();
    this.#filesText = text;
    const keys = keysOf(profile.aws_access_key_id, profile.aws_secret_access_key, profile.aws_session_token);
    if (keys !== undefined && !hasRole(profile)) return keys;
    if (file !== undefined && !hasCredentialSource(profile))
      throw new BackupError(`${file} has no aws_access_key_id and aws_secret_access_key under [${profileName}]`);
    return this.#fromProvider(profile);
  }

  async #fromProvider(profile: Section): Promise<Credentials> {
    let timer: NodeJS.Timeout | undefined;
    try {
      this.#provider ??= this.#createProvider(profile);
      const timeout = new Promise<never>((_, reject) => {
        timer = setTimeout(() => reject(new Error(`no response for ${timeoutMs / 1000}s`)), timeoutMs);
      });
      return await Promise.race([this.#provider(), timeout]);
    } catch (cause) {
      const reasons = [...this.#reasons, serviceCodeOf(cause) + errorText(cause)].filter(
        (reason) => hasCredentialSource(profile) || !notConfigured.test(reason),
      );
      const details =
        visibleText([...new Set(reasons.map(redactCommand))].join('; ').slice(0, 600)) ||
        `${lastSource()} returned none`;
      this.invalidate();
      throw new BackupError(
        `no credentials for S3: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or a role (${details})`,
      );
    } finally {
      clearTimeout(timer);
      this.#reasons.clear();
    }
  }

  /** Discards the cached credentials. Returns false if there were none. */
  invalidate(): boolean {
    const wasUsed = this.#provider !== undefined;
    this.#provider = undefined;
    return wasUsed;
  }

  #createProvider(profile: Section): CredentialProvider {
    const debug = (line: unknown) => {
      const [, reason] = /^@smithy\/property-provider \S+ (.*)/s.exec(String(line)) ?? [];
      if (reason !== undefined) this.#reasons.add(reason);
    };
    const requestHandler = { handle: (sent: ServiceRequest) => this.#send(sent) };
    const options = {
      ...(this.#file && onlyFile(this.#file)),
      logger: { debug, info() {}, warn() {}, error() {} },
      clientConfig: { requestHandler },
      parentClientConfig: { region: this.#region, requestHandler },
    };
    // If the profile's own source fails, the default chain would go on to another identity, such as the instance's.
    if (!hasCredentialSource(profile)) return awsSdk().chain().defaultProvider(options);
    const { role_arn: roleArn, role_session_name: roleSessionName, web_identity_token_file: tokenFile } = profile;
    if (!roleArn || !tokenFile) return awsSdk().profile().fromIni(options);
    // `fromIni` would prefer the profile's keys to this role.
    return awsSdk()
      .webIdentity()
      .fromTokenFile({ ...options, roleArn, roleSessionName, webIdentityTokenFile: tokenFile });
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
      timeoutMs: requestTimeoutMs,
    });
    return {
      response: { statusCode: reply.status, headers: reply.headers, body: Readable.from([Buffer.from(reply.body)]) },
    };
  }
}

const hasRole = ({ role_arn, source_profile, credential_source, web_identity_token_file }: Section): boolean =>
  Boolean(role_arn && (source_profile || credential_source || web_identity_token_file));

const hasCredentialSource = (profile: Section): boolean =>
  hasRole(profile) || Boolean(profile.credential_process || profile.sso_account_id || profile.login_session);

function keysFromEnv(): Credentials | undefined {
  const { AWS_ACCESS_KEY_ID: id, AWS_SECRET_ACCESS_KEY: secret, AWS_SESSION_TOKEN: token } = process.env;
  const keys = keysOf(id, secret, token);
  if (keys === undefined && (id || secret))
    throw new BackupError('AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must both be set');
  return keys;
}

/** Builds credentials from trimmed keys, because a variable filled from a file often ends with a newline. */
function keysOf(id = '', secret = '', token = ''): Credentials | undefined {
  const [accessKeyId, secretAccessKey, sessionToken] = [id.trim(), secret.trim(), token.trim()];
  if (accessKeyId === '' || secretAccessKey === '') return undefined;
  return { accessKeyId, secretAccessKey, ...(sessionToken !== '' && { sessionToken }) };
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
const redactCommand = (reason: string): string =>
  reason.replace(/Command failed:.*/s, "the profile's credential_process failed");

const notConfigured =
  /skipping|environment variable credentials|not specified|did not contain|could not be found|\[default\]|from any providers/i;
