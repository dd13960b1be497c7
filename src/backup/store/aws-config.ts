/**
 * Finds the endpoint, the region and the credentials where AWS's tools do: in options, then in variables, then in the
 * shared files. Credentials that need a network request are in `role-credentials.ts`.
 */
import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { faultText } from '../../base/fault.js';
import { quote } from '../../base/go-text.js';
import { encodingOf, savedText } from '../../base/saved-text.js';
import { codeOf } from '../../disk/platform.js';
import { BackupError } from '../errors.js';
import type { S3Options } from '../options.js';
import { endpointFault } from './location.js';

export type Environment = Readonly<Record<string, string | undefined>>;

export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

export interface AwsConfig {
  /** Undefined for AWS itself. */
  readonly endpoint: string | undefined;
  readonly region: string | undefined;
  readonly addressingStyle: string;
  readonly caFile: string | undefined;
}

export const isRegion = (text: string): boolean => /^[\w-]+$/.test(text);

export function awsConfig(options: S3Options, env: Environment): AwsConfig {
  const profile = configProfile(env);
  const endpoint = options.endpoint || env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL || profile.get('endpoint_url');
  const fault = endpoint ? endpointFault(endpoint) : undefined;
  if (fault !== undefined) throw new BackupError(`the S3 endpoint is invalid: ${fault}`);
  const region = (options.region || env.AWS_REGION || env.AWS_DEFAULT_REGION || profile.get('region'))?.trim();
  if (region && !isRegion(region)) throw new BackupError(`${quote(region)} is not an S3 region`);
  const style = options.addressingStyle === 'auto' ? undefined : options.addressingStyle;
  return {
    endpoint: endpoint || undefined,
    region: region || undefined,
    addressingStyle: style ?? profile.get('addressing_style') ?? 'auto',
    caFile: options.caFile || env.AWS_CA_BUNDLE || profile.get('ca_bundle') || undefined,
  };
}

/** The URL that a key is appended to. It ends with a slash. */
export function bucketUrl(bucket: string, { endpoint, addressingStyle }: AwsConfig, region: string): URL {
  const url = new URL(endpoint ?? `https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`);
  const path = url.pathname.replace(/\/*$/, '/');
  // AWS's wildcard certificate does not cover bucket names with dots.
  const isVirtual =
    addressingStyle === 'auto' ? endpoint === undefined && /^[a-z\d-]+$/.test(bucket) : addressingStyle === 'virtual';
  if (isVirtual) url.hostname = `${bucket}.${url.hostname}`;
  url.pathname = isVirtual ? path : `${path}${bucket}/`;
  return url;
}

/** Reads the files at each call, because credentials expire and are replaced. Undefined if there are no static ones. */
export function awsCredentials({ credentialsFile }: S3Options, env: Environment): Credentials | undefined {
  const name = profileName(env);
  if (credentialsFile) {
    const found = credentialsIn(readProfile(credentialsFile, [name], true));
    if (found !== undefined) return found;
    throw new BackupError(`${credentialsFile} has no aws_access_key_id and aws_secret_access_key under [${name}]`);
  }
  const ofVariables = credentialsOf(env.AWS_ACCESS_KEY_ID, env.AWS_SECRET_ACCESS_KEY, env.AWS_SESSION_TOKEN);
  if (ofVariables !== undefined) return ofVariables;
  if (env.AWS_ACCESS_KEY_ID || env.AWS_SECRET_ACCESS_KEY)
    throw new BackupError('AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY must both be set');
  const shared = env.AWS_SHARED_CREDENTIALS_FILE || inHome(env, 'credentials');
  const found =
    credentialsIn(readProfile(shared, [name], Boolean(env.AWS_SHARED_CREDENTIALS_FILE))) ??
    credentialsIn(configProfile(env));
  if (found === undefined) for (const path of [shared, configPath(env)]) refuseUtf16Role(path, name);
  return found;
}

/** AWS's library reads these files itself, and only as UTF-8. It would skip the profile and use another identity. */
function refuseUtf16Role(path: string, name: string): void {
  const settings = [...readProfile(path, [name, `profile ${name}`], false).keys()];
  const setting = settings.find((key) => /^(role_arn|credential_process|login_session|sso_\w+)$/.test(key));
  if (setting !== undefined && encodingOf(readFileSync(path)) !== 'utf-8')
    throw new BackupError(`cannot read ${path}: save the file as UTF-8 to use ${setting}`);
}

type Profile = ReadonlyMap<string, string>;

const credentialsIn = (profile: Profile) =>
  credentialsOf(
    profile.get('aws_access_key_id'),
    profile.get('aws_secret_access_key'),
    profile.get('aws_session_token'),
  );

/** A variable that was filled from a file often ends with a line break. */
function credentialsOf(id = '', secret = '', token = ''): Credentials | undefined {
  const [accessKeyId, secretAccessKey, sessionToken] = [id.trim(), secret.trim(), token.trim()];
  if (accessKeyId === '' || secretAccessKey === '') return undefined;
  return { accessKeyId, secretAccessKey, ...(sessionToken !== '' && { sessionToken }) };
}

const profileName = (env: Environment): string => env.AWS_PROFILE || 'default';

const configPath = (env: Environment): string => env.AWS_CONFIG_FILE || inHome(env, 'config');

function configProfile(env: Environment): Profile {
  const name = profileName(env);
  return readProfile(configPath(env), [name, `profile ${name}`], false);
}

function inHome(env: Environment, name: string): string {
  try {
    return join(env.HOME || homedir(), '.aws', name);
  } catch {
    // In a container, the user may have no entry in /etc/passwd.
    return join('/', '.aws', name);
  }
}

/** Reads the named sections. Nested settings, such as those under `s3 =`, are flattened. */
function readProfile(path: string, sections: readonly string[], isRequired: boolean): Profile {
  const profile = new Map<string, string>();
  let isInside = false;
  for (const line of readConfigFile(path, isRequired).split(/\r\n?|\n/)) {
    const section = /^\s*\[([^\]]*)\]/.exec(line)?.[1];
    if (section !== undefined) isInside = sections.includes(section.trim().replace(/\s+/, ' '));
    const [, key, value = ''] = /^\s*(\w+)\s*=(.*)$/.exec(line) ?? [];
    if (isInside && key !== undefined) profile.set(key.toLowerCase(), unquote(value.replace(/\s[#;].*/, '').trim()));
  }
  return profile;
}

const unquote = (value: string): string => value.replace(/^(["'])([^"']*)\1$/, '$2');

function readConfigFile(path: string, isRequired: boolean): string {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (cause) {
    if (!isRequired && ['ENOENT', 'ENOTDIR', 'EACCES'].includes(codeOf(cause))) return '';
    throw new BackupError(`cannot read ${path}: ${faultText(cause).replace(/.*: /, '')}`);
  }
  const text = savedText(bytes);
  if (text.ok) return text.value;
  throw new BackupError(`cannot read ${path}: ${text.why}`);
}
