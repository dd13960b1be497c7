/** Parses the flags of `quorate gateway start`, using etcd's error messages. */

import { splitHostPort } from '../../base/addresses/urls.js';
import { type Parsed, parseDurationMs, parsed, parseFailure, quote } from '../../base/text/go-text.js';
import type { NetAddress } from '../../net/address.js';
import type { Endpoint } from '../../proxy/tcp/remotes.js';
import type { FlagValues } from '../command-tree.js';

export interface GatewaySettings {
  /** The unparsed value of `--listen-addr`. */
  readonly listenAddr: string;
  readonly address: NetAddress;
  /** The static endpoints, used if `domain` is empty. */
  readonly endpoints: readonly Endpoint[];
  /** The domain for SRV discovery, or empty. */
  readonly domain: string;
  readonly srvName: string;
  /** Whether to use discovered endpoints without requiring or verifying a certificate. */
  readonly isInsecure: boolean;
  readonly ca: string | undefined;
  readonly retryDelayMs: number;
}

const portMax = 65_535;
/** The delay that etcd uses if `--retry-delay` is 0. */
const retryDelayMsDefault = 300_000;

export function readGatewaySettings(flags: FlagValues): Parsed<GatewaySettings> {
  const value = (name: string): string => flags.get(name) ?? '';
  const domain = value('discovery-srv');
  const ca = value('trusted-ca-file') || undefined;
  const endpoints: Endpoint[] = [];
  for (const text of domain === '' ? value('endpoints').split(',').filter(Boolean) : []) {
    const endpoint = endpointOf(text, ca !== undefined);
    if (!endpoint.ok) return endpoint;
    endpoints.push(endpoint.value);
  }
  const listenAddr = value('listen-addr');
  const listen = hostAndPort(listenAddr);
  if (listen === undefined) return parseFailure(`failed to validate listen address: ${listenAddr}`);
  return parsed({
    ...{ listenAddr, endpoints, domain, ca },
    address: { ...listen, path: '', secure: false },
    srvName: value('discovery-srv-name'),
    isInsecure: value('insecure-discovery') === 'true',
    retryDelayMs: parseDurationMs(value('retry-delay')) || retryDelayMsDefault,
  });
}

/**
 * Parses `10.0.0.1:2379` or `https://10.0.0.1:2379`. With `--trusted-ca-file`, the endpoint must present a valid
 * certificate. etcd ignores that flag here (CVE-2020-15136).
 */
function endpointOf(text: string, hasCaFile: boolean): Parsed<Endpoint> {
  const [, scheme, address = text] = /^([a-z]+):\/\/([^/]*)/i.exec(text.trim()) ?? [];
  const target = hostAndPort(address.trim());
  if (target === undefined || target.port === 0) return parseFailure(`error parsing endpoint ${quote(address)}`);
  if (hasCaFile && scheme === 'http')
    return parseFailure(`${quote(text)} is insecure, and --trusted-ca-file requires a certificate`);
  return parsed({ ...target, priority: 0, weight: 0, mustVerify: hasCaFile });
}

/** Splits an address. Returns undefined for a non-numeric port, which Go would read as 0. */
function hostAndPort(text: string): { readonly host: string; readonly port: number } | undefined {
  const { host = '', port = '' } = splitHostPort(text) ?? {};
  return /^\d+$/.test(port) && Number(port) <= portMax ? { host, port: Number(port) } : undefined;
}
