/** Parses the flags of `quorate grpc-proxy start`, using etcd's error messages where they exist. */

import { parseUrls, splitHostPort } from '../../base/addresses/urls.js';
import { type Parsed, parseDurationMs, parsed, parseFailure, quote } from '../../base/text/go-text.js';
import { checkCipherSuites } from '../../net/tls/cipher-suites.js';
import type { TlsSettings, TlsVersion } from '../../net/tls/tls-settings.js';
import type { FlagValues } from '../command-tree.js';
import { unusedDiscoveryWarning } from '../unused-discovery.js';
import { unusedTlsWarning } from '../unused-tls.js';

export interface GrpcProxySettings {
  readonly listenAddr: string;
  /** An additional URL for serving metrics, or empty. */
  readonly metricsAddr: string;
  readonly endpoints: readonly string[];
  /** The domain for SRV discovery, or empty. */
  readonly domain: string;
  readonly srvName: string;
  /** Whether to accept discovered endpoints that do not use TLS. */
  readonly isInsecure: boolean;
  readonly syncIntervalMs: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** The advertised client URL, or empty. */
  readonly advertised: string;
  /** Where the proxy registers itself, or undefined if it does not. */
  readonly resolver: { readonly prefix: string; readonly ttlSeconds: number } | undefined;
  readonly namespace: string;
  /** The origins whose web pages may call. */
  readonly cors: readonly string[];
  readonly hasPprof: boolean;
  readonly sentBytesMax: number;
  readonly receivedBytesMax: number;
  readonly clientLimits: {
    readonly minTimeMs: number;
    readonly intervalMs: number;
    readonly timeoutMs: number;
    readonly streamsMax: number;
  };
  /** TLS settings for connections to members. If undefined, only `https` endpoints use TLS. */
  readonly upstreamTls: TlsSettings | undefined;
  /** TLS settings for the listener, or undefined if the proxy has no certificate. */
  readonly listenTls: TlsSettings | undefined;
  /** Set if the proxy should generate a self-signed certificate. */
  readonly autoTls: { readonly dataDir: string; readonly validityYears: number; readonly tls: TlsSettings } | undefined;
  readonly isOrdered: boolean;
  readonly logsCalls: boolean;
  readonly isDebug: boolean;
  /** Names the flags that have no effect. etcd starts with them, so they are no errors. */
  readonly warnings: readonly string[];
}

const tlsVersions: Readonly<Record<string, TlsVersion | undefined>> = {
  '': undefined,
  'TLS1.2': 'TLSv1.2',
  'TLS1.3': 'TLSv1.3',
};

export function readGrpcProxySettings(flags: FlagValues): Parsed<GrpcProxySettings> {
  const value = (name: string): string => flags.get(name) ?? '';
  const isOn = (name: string): boolean => value(name) === 'true';
  const file = (name: string): string | undefined => value(name) || undefined;
  const list = (name: string): readonly string[] => value(name).split(',').filter(Boolean);
  const ms = (name: string): number => parseDurationMs(value(name)) ?? 0;
  const error = validateFlags(value, list('listen-cipher-suites'));
  if (error !== undefined) return parseFailure(error);
  const cors = ['', '*'].includes(value('cors')) ? parsed(list('cors')) : parseUrls(value('cors'));
  if (!cors.ok) return parseFailure(`invalid cors ${quote(value('cors'))}: ${cors.why}`);
  const upstream = { cert: file('cert'), key: file('key'), ca: file('cacert') };
  const listen = { cert: file('cert-file'), key: file('key-file'), ca: file('trusted-ca-file') };
  const versions = {
    cipherSuites: list('listen-cipher-suites'),
    minVersion: tlsVersions[value('tls-min-version')],
    maxVersion: tlsVersions[value('tls-max-version')],
    crl: file('client-crl-file'),
  };
  const isSelfSigned = isOn('insecure-skip-tls-verify');
  const hasListenTls = hasFiles(listen) || isOn('auto-tls');
  if (!hasListenTls && /^(https|unixs):/.test(value('metrics-addr')))
    return parseFailure(`--metrics-addr ${value('metrics-addr')} needs --cert-file and --key-file, or --auto-tls`);
  const upstreamFlags = [...['cacert', 'cert', 'key'].filter(file), ...['insecure-skip-tls-verify'].filter(isOn)];
  const unusedListenFlags = hasListenTls
    ? []
    : ['client-crl-file', 'listen-cipher-suites', 'tls-max-version'].filter(file);
  const warnings = [
    unusedDiscoveryWarning(flags),
    value('discovery-srv') === '' ? unusedTlsWarning(list('endpoints'), upstreamFlags) : undefined,
    ...unusedListenFlags.map((flag) => `--${flag} has no effect, because the proxy listens without TLS`),
  ];
  return parsed({
    warnings: warnings.filter((text) => text !== undefined),
    listenAddr: value('listen-addr'),
    metricsAddr: value('metrics-addr'),
    endpoints: list('endpoints'),
    domain: value('discovery-srv'),
    srvName: value('discovery-srv-name'),
    isInsecure: isOn('insecure-discovery'),
    syncIntervalMs: ms('endpoints-auto-sync-interval'),
    keepaliveTimeMs: ms('dial-keepalive-time'),
    keepaliveTimeoutMs: ms('dial-keepalive-timeout'),
    advertised: value('advertise-client-url'),
    resolver:
      value('resolver-prefix') === ''
        ? undefined
        : { prefix: value('resolver-prefix'), ttlSeconds: Number(value('resolver-ttl')) },
    namespace: value('namespace'),
    cors: cors.value,
    hasPprof: isOn('enable-pprof'),
    // As in etcd, 0 selects the default limit.
    sentBytesMax: Number(value('max-send-bytes')) || 2 << 20,
    receivedBytesMax: Number(value('max-recv-bytes')) || 0x7fff_ffff,
    clientLimits: {
      minTimeMs: ms('grpc-keepalive-min-time'),
      intervalMs: ms('grpc-keepalive-interval') || Number.POSITIVE_INFINITY,
      timeoutMs: ms('grpc-keepalive-timeout') || Number.POSITIVE_INFINITY,
      streamsMax: Number(value('max-concurrent-streams')),
    },
    upstreamTls: isSelfSigned || hasFiles(upstream) ? { ...upstream, isSelfSigned } : undefined,
    listenTls: hasFiles(listen) ? { ...listen, ...versions } : undefined,
    autoTls:
      isOn('auto-tls') && !hasFiles(listen)
        ? { dataDir: value('data-dir'), validityYears: Number(value('self-signed-cert-validity')), tls: versions }
        : undefined,
    isOrdered: isOn('experimental-serializable-ordering'),
    logsCalls: isOn('experimental-enable-grpc-logging'),
    isDebug: isOn('debug'),
  });
}

const hasFiles = (files: TlsSettings): boolean => Object.values(files).some((file) => file !== undefined);

/** Returns the first validation error, checking in the same order as etcd. */
function validateFlags(value: (name: string) => string, ciphers: readonly string[]): string | undefined {
  const [prefix, ttl, url] = [value('resolver-prefix'), Number(value('resolver-ttl')), value('advertise-client-url')];
  if (prefix !== '' && ttl < 1) return `invalid resolver-ttl ${ttl}`;
  if (prefix === '' && ttl > 0) return `invalid resolver-prefix ${quote(prefix)}`;
  if (prefix !== '' && url === '') return `invalid advertise-client-url ${quote(url)}`;
  if (value('auto-tls') === 'true' && value('self-signed-cert-validity') === '0')
    return 'selfSignedCertValidity is invalid,it should be greater than 0';
  const [min, max] = [value('tls-min-version'), value('tls-max-version')];
  for (const [flag, version] of [
    ['tls-min-version', min],
    ['tls-max-version', max],
  ] as const)
    if (!Object.hasOwn(tlsVersions, version))
      return `${flag} is invalid: unexpected TLS version ${quote(version)} (must be one of: TLS1.2, TLS1.3)`;
  if (max !== '' && min > max) return `min version (${min}) is greater than max version (${max})`;
  if (min === 'TLS1.3' && ciphers.length > 0) return 'cipher suites cannot be configured when only TLS1.3 is enabled';
  if (value('experimental-leasing-prefix') !== '')
    return '--experimental-leasing-prefix is not supported: remove it, and the cluster will serve linearizable reads';
  const address = splitHostPort(value('listen-addr'));
  if (address === undefined) return `listen tcp: address ${value('listen-addr')}: missing port in address`;
  return checkCipherSuites(ciphers);
}
