/** Converts the `--discovery-*` options to discovery and connection settings. */
import type { Discovery } from '../../../host/bootstrap/discovery/discovery.js';
import type { RegistryAccess } from '../../../host/bootstrap/discovery/registry-client.js';
import type { UrlDiscovery } from '../../../host/bootstrap/discovery/url-registry.js';
import type { Config } from '../options.js';

/** Returns the discovery method, or undefined if the members are listed statically. */
export function discoveryOf(config: Config): Discovery | undefined {
  if (config.discovery !== '') return urlDiscoveryOf(config);
  if (config.discoveryEndpoints.length > 0) return { token: config.discoveryToken, ...accessOf(config) };
  return config.discoverySrv === '' ? undefined : { srv: config.discoverySrv, srvName: config.discoverySrvName };
}

export function urlDiscoveryOf(config: Config): UrlDiscovery {
  const { discovery: url, discoveryProxy: proxy, discoveryRequestTimeoutMs: requestTimeoutMs } = config;
  return { url, proxy, requestTimeoutMs };
}

export type AccessOptions = Pick<Config, (typeof accessOptions)[number]>;

/** The options for connecting to the cluster that is used for discovery. */
export const accessOptions = [
  'discoveryEndpoints',
  'discoveryDialTimeoutMs',
  'discoveryRequestTimeoutMs',
  'discoveryKeepaliveTimeMs',
  'discoveryKeepaliveTimeoutMs',
  'discoveryInsecureTransport',
  'discoveryInsecureSkipTlsVerify',
  'discoveryCert',
  'discoveryKey',
  'discoveryCacert',
  'discoveryServerName',
  'discoveryUser',
  'discoveryPassword',
  'discoveryAuthToken',
] as const;

/** Splits a user given as `name:password`, a form that etcd documents but does not implement. */
export function withPassword(options: AccessOptions): AccessOptions {
  const [, discoveryUser, discoveryPassword] = /^([^:]*):(.*)$/s.exec(options.discoveryUser) ?? [];
  if (options.discoveryPassword !== '' || discoveryUser === undefined || discoveryPassword === undefined)
    return options;
  return { ...options, discoveryUser, discoveryPassword };
}

export function accessOf(options: AccessOptions): RegistryAccess {
  const { discoveryUser: user, discoveryPassword: password } = withPassword(options);
  return {
    endpoints: options.discoveryEndpoints,
    tls: tlsOf(options),
    serverName: options.discoveryServerName || undefined,
    user,
    password,
    authToken: options.discoveryAuthToken,
    dialTimeoutMs: options.discoveryDialTimeoutMs,
    requestTimeoutMs: options.discoveryRequestTimeoutMs,
    keepaliveTimeMs: options.discoveryKeepaliveTimeMs,
    keepaliveTimeoutMs: options.discoveryKeepaliveTimeoutMs,
  };
}

/** As in etcd, setting any TLS option enables TLS for endpoints without a scheme. */
function tlsOf(options: AccessOptions): RegistryAccess['tls'] {
  const [cert, key, ca] = [options.discoveryCert, options.discoveryKey, options.discoveryCacert].map(
    (path) => path || undefined,
  );
  const isSelfSigned = options.discoveryInsecureSkipTlsVerify;
  const isGiven = [cert, key, ca, options.discoveryServerName || undefined].some((value) => value !== undefined);
  return isGiven || isSelfSigned || !options.discoveryInsecureTransport ? { cert, key, ca, isSelfSigned } : undefined;
}
