/** The options of `startMember`, and their validation. Each error is one line that names the option. */
import { type BackupOptions, backupFaults, type S3Options } from '../backup/options.js';
import { quote } from '../base/go-text.js';
import { type Logger, silentLogger } from '../base/logger.js';
import { type ClientLogger, loggerOf } from '../client/log.js';
import { type MemberOptions, memberDefaults } from '../member/config/options.js';
import { isSecure } from '../net/address.js';
import type { TlsSettings } from '../net/tls/tls-settings.js';
import type { SrvDiscovery } from './bootstrap/discovery/by-srv.js';
import type { TokenDiscovery } from './bootstrap/discovery/by-token.js';
import type { Discovery } from './bootstrap/discovery/discovery.js';
import type { UrlDiscovery } from './bootstrap/discovery/url-registry.js';
import { authAdvice, findMisplaced } from './embed-misplaced.js';
import { warnOfMistakes } from './embed-warnings.js';

export interface EmbedOptions {
  /**
   * The data directory, or `memory` to write nothing and lose all data when the member stops. In a cluster of several
   * members, do not restart an in-memory member, because it has forgotten its votes and its log.
   */
  readonly dir?: string;
  /** URLs for clients, separated by commas. Port 0 picks a free port. Default `http://127.0.0.1:0`. */
  readonly listenClientUrls?: string;
  readonly name?: string;
  /** URLs for other members, separated by commas. Default: none, for a member that runs alone. */
  readonly listenPeerUrls?: string;
  /**
   * TLS settings for the client port. Without `listenClientUrls`, the member then listens on `https://127.0.0.1:0`.
   * Files are read again when they are replaced.
   *
   *     tls: { cert: 'server.crt', key: 'server.key', ca: 'clients-ca.crt' }
   */
  readonly tls?: TlsSettings;
  /** TLS settings for peer connections, both incoming and outgoing. */
  readonly peerTls?: TlsSettings;
  /** The peer URLs to advertise to other members. Default: `listenPeerUrls`. */
  readonly advertisePeerUrls?: string;
  /**
   * All members by name and peer URL, including this one: `a=http://127.0.0.1:2380,b=http://...`. Default: only this
   * one.
   */
  readonly initialCluster?: string;
  /**
   * Discovers the members of a new cluster through a token or DNS SRV records. An alternative to `initialCluster`.
   *
   *     discovery: { token: '...', endpoints: ['http://10.0.0.9:2379'] }
   *     discovery: { url: 'http://10.0.0.9:2379/v2/keys/discovery/TOKEN' }
   *     discovery: { srv: 'example.com' }
   */
  readonly discovery?: Discovery;
  /** `existing` joins a running cluster to which this member has been added. Default `new`. */
  readonly initialClusterState?: 'new' | 'existing';
  /** Distinguishes clusters whose members have the same URLs. */
  readonly initialClusterToken?: string;
  /** The tokens that users get when they log in: `simple`, which is the default, or `jwt,sign-method=...`. */
  readonly authToken?: string;
  /**
   * Backs up the cluster continuously, as `--backup-to` does. It needs `dir`.
   *
   *     backup: { to: 's3://bucket/prefix', encryptionKeyFile: 'backup.key' }
   */
  readonly backup?: BackupOptions;
  /** If true, the member does not keep the process alive. */
  readonly isBackground?: boolean;
  /** `console`, or a pino, Bunyan or winston logger, which receives no debug lines. Default: nothing is logged. */
  readonly log?: Logger | ClientLogger;
  /** Overrides etcd's defaults. See `MemberOptions`. */
  readonly member?: Partial<Omit<MemberOptions, 'memberId' | 'clusterId' | 'name' | 'clientUrls'>>;
}

type Fault = string | undefined;
type Check = (value: unknown) => Fault;

/** A validator for each option, which returns an error message for an invalid value. */
const faults: Readonly<Record<keyof EmbedOptions, Check>> = {
  dir: textFault,
  listenClientUrls: (value) => (value === '' ? mustBe('at least one URL', value) : urlsFault(value)),
  name: textFault,
  listenPeerUrls: urlsFault,
  advertisePeerUrls: urlsFault,
  initialCluster: textFault,
  discovery: discoveryFault,
  initialClusterState: (value) =>
    value === 'new' || value === 'existing' ? undefined : mustBe('"new" or "existing"', value),
  initialClusterToken: (value) => (typeof value === 'number' ? undefined : textFault(value)),
  authToken: textFault,
  isBackground: booleanFault,
  backup: backupFault,
  tls: tlsFault,
  peerTls: tlsFault,
  log: logFault,
  member: objectFault,
};

/** `false` turns these off, as in `tls: isSecure && { ... }`. */
const switchable: readonly string[] = ['tls', 'peerTls', 'discovery', 'backup'];

/**
 * Returns the options that are set, and throws if one is invalid. `null` counts as not set. Unknown properties are
 * ignored with a warning, because programs pass objects that also hold their own settings.
 */
export function readOptions(given: EmbedOptions): EmbedOptions & { readonly log: Logger } {
  if (objectFault(given) !== undefined) refuse(`cannot use its options: ${objectFault(given)}`);
  const options = setIn(given, Object.keys(faults), (name, value) => value === false && switchable.includes(name));
  for (const [name, value] of Object.entries(options)) {
    const fault = faults[name as keyof EmbedOptions](value);
    if (fault !== undefined) refuse(`cannot use ${name}: ${fault}`);
  }
  refuseMisplaced(given, '', options);
  refuseMisplaced(options.member ?? {}, 'member.', options);
  checkRelations(options);
  const log = memberLogger(options.log ?? silentLogger);
  warnOfMistakes(given, Object.keys(faults), log);
  return { ...options, log, member: setIn(options.member ?? {}, Object.keys(memberDefaults)) };
}

function refuseMisplaced(given: object, prefix: string, options: EmbedOptions): void {
  const found = findMisplaced(given, options);
  if (found === undefined) return;
  refuse(`has no option ${quote(prefix + found.name)}: ${found.correctPath ? `use ${found.correctPath}` : authAdvice}`);
}

/** Adapts a third-party logger. Debug lines are off, because a member writes one for every request. */
function memberLogger(log: Logger | ClientLogger): Logger {
  if ('named' in log) return log;
  const adapted: Logger = { ...loggerOf(log), debugEnabled: false, debug() {}, named: () => adapted };
  return adapted;
}

function setIn<Options extends object>(
  options: Options,
  names: readonly string[],
  isOff = (_name: string, _value: unknown) => false,
): Partial<Options> {
  const entries = names.map((name) => [name, Reflect.get(options, name)] as const);
  const set = entries.filter(([name, value]) => value !== undefined && value !== null && !isOff(name, value));
  return Object.fromEntries(set) as Partial<Options>;
}

function checkRelations(options: EmbedOptions): void {
  const { initialCluster, discovery, listenPeerUrls = '' } = options;
  checkTls('tls', options.tls, 'listenClientUrls', options.listenClientUrls ?? defaultClientUrls(options));
  checkTls('peerTls', options.peerTls, 'listenPeerUrls', listenPeerUrls);
  if (options.backup !== undefined && (options.dir ?? 'memory') === 'memory')
    refuse('needs dir for backup, because the changes are read from the log on disk');
  if (initialCluster !== undefined && discovery !== undefined)
    refuse('cannot use discovery: initialCluster already names the members');
  if (discovery !== undefined && listenPeerUrls === '')
    refuse('needs listenPeerUrls, because discovered members must be able to connect to this one');
}

export const defaultClientUrls = ({ tls }: EmbedOptions): string =>
  tls === undefined ? 'http://127.0.0.1:0' : 'https://127.0.0.1:0';

/** Checks that TLS settings have a secure URL, and vice versa. */
function checkTls(name: string, tls: TlsSettings | undefined, urlsName: string, urls: string): void {
  const secure = urls.split(',').find(isSecure);
  if (tls !== undefined && secure === undefined)
    refuse(`cannot use ${name}: no URL in ${urlsName} begins with "https:" or "unixs:"`);
  if (secure !== undefined && (tls?.cert === undefined || tls.key === undefined))
    refuse(`needs ${name}.cert and ${name}.key for ${secure}`);
}

function refuse(what: string): never {
  throw new Error(`startMember ${what}`);
}

function textFault(value: unknown): Fault {
  return typeof value === 'string' ? undefined : mustBe('a string', value);
}

function urlsFault(value: unknown): Fault {
  if (typeof value !== 'string') return mustBe('a comma-separated string of URLs', value);
  const bad = value.split(',').find((url) => !URL.canParse(url));
  return bad === undefined || value === '' ? undefined : mustBe('a URL such as "http://127.0.0.1:2379"', bad);
}

function booleanFault(value: unknown): Fault {
  return typeof value === 'boolean' ? undefined : mustBe('a boolean', value);
}

function logFault(value: unknown): Fault {
  const hasMethod = (name: string) => typeof Reflect.get(Object(value), name) === 'function';
  const isLogger = hasMethod('named') || ['debug', 'info', 'warn', 'error'].every(hasMethod);
  return isLogger ? undefined : 'it must have debug, info, warn and error methods, like console';
}

function objectFault(value: unknown): Fault {
  return typeof value === 'object' && value !== null ? undefined : mustBe('an object', value);
}

const textOrBytes = (value: unknown): Fault =>
  value instanceof Uint8Array || typeof value === 'string' ? undefined : mustBe('a path or PEM', value);
const numberFault = (value: unknown): Fault =>
  typeof value === 'number' && value >= 0 ? undefined : mustBe('a number of milliseconds', value);
const listFault = (value: unknown): Fault =>
  Array.isArray(value) && value.every((item) => typeof item === 'string')
    ? undefined
    : mustBe('an array of strings', value);
const versionFault = (value: unknown): Fault =>
  value === 'TLSv1.2' || value === 'TLSv1.3' ? undefined : mustBe('"TLSv1.2" or "TLSv1.3"', value);

const tlsFaults: Readonly<Record<keyof TlsSettings, Check>> = {
  cert: textOrBytes,
  key: textOrBytes,
  ca: textOrBytes,
  requestCert: booleanFault,
  crl: textOrBytes,
  allowedCommonNames: listFault,
  allowedHosts: listFault,
  clientCert: textOrBytes,
  clientKey: textOrBytes,
  skipAddressCheck: booleanFault,
  isSelfSigned: booleanFault,
  cipherSuites: listFault,
  minVersion: versionFault,
  maxVersion: versionFault,
};

type DiscoverySetting = keyof TokenDiscovery | keyof SrvDiscovery | keyof UrlDiscovery;
const discoveryFaults: Readonly<Record<DiscoverySetting, Check>> = {
  srv: textFault,
  srvName: textFault,
  url: textFault,
  proxy: textFault,
  token: textFault,
  endpoints: listFault,
  tls: tlsFault,
  serverName: textFault,
  user: textFault,
  password: textFault,
  authToken: textFault,
  dialTimeoutMs: numberFault,
  requestTimeoutMs: numberFault,
  keepaliveTimeMs: numberFault,
  keepaliveTimeoutMs: numberFault,
};

const s3Faults: Readonly<Record<keyof S3Options, Check>> = {
  endpoint: textFault,
  region: textFault,
  addressingStyle: textFault,
  caFile: textFault,
  credentialsFile: textFault,
  sse: textFault,
  sseKmsKeyId: textFault,
  partBytes: numberFault,
};

const backupTypeFaults: Readonly<Record<keyof BackupOptions, Check>> = {
  to: textFault,
  intervalMs: numberFault,
  snapshotIntervalMs: numberFault,
  retentionMs: numberFault,
  verifyIntervalMs: numberFault,
  encryptionKeyFile: textFault,
  allowUnencrypted: booleanFault,
  compressAboveBytes: numberFault,
  s3: (value) => settingsFault(value, s3Faults),
};

function backupFault(value: unknown): Fault {
  const fault = settingsFault(value, backupTypeFaults);
  if (fault !== undefined) return fault;
  const options = value as Partial<BackupOptions>;
  const [first] = backupFaults({ ...options, to: options.to ?? '' });
  return first?.join(': ');
}

function tlsFault(value: unknown): Fault {
  return settingsFault(value, tlsFaults);
}

function discoveryFault(value: unknown): Fault {
  const fault = settingsFault(value, discoveryFaults);
  if (fault !== undefined || typeof value !== 'object' || value === null) return fault;
  const ways = ['srv' in value, 'url' in value, 'token' in value && 'endpoints' in value];
  const isWhole = ways.filter(Boolean).length === 1;
  return isWhole ? undefined : 'it needs either "srv", or "url", or "token" and "endpoints"';
}

/** Validates the fields of a nested option. */
function settingsFault(value: unknown, faultOf: Readonly<Record<string, Check>>): Fault {
  if (typeof value !== 'object' || value === null) return objectFault(value);
  for (const [name, setting] of Object.entries(value)) {
    if (!Object.hasOwn(faultOf, name)) return `it has no setting ${quote(name)}`;
    const fault = setting === undefined ? undefined : faultOf[name]?.(setting);
    if (fault !== undefined) return `${name}: ${fault}`;
  }
  return undefined;
}

function mustBe(expected: string, value: unknown): string {
  const shown = typeof value === 'bigint' ? value : (JSON.stringify(value) ?? String(value));
  return `it must be ${expected}, not ${shown}`;
}
