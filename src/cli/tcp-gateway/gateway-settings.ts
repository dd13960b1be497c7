/** Reads the flags of `quorate gateway start`. The error texts are etcd's. */
import { type Parsed, parseDurationMs, parsed, quote, refused } from '../../base/go-text.js';
import { splitHostPort } from '../../base/urls.js';
import type { NetAddress } from '../../net/address.js';
import type { Endpoint } from '../../proxy/tcp/remotes.js';
import type { FlagValues } from '../command-tree.js';

export interface GatewaySettings {
  /** As it was given. */
  readonly listenAddr: string;
  readonly address: NetAddress;
  /** Used if there is no domain. */
  readonly endpoints: readonly Endpoint[];
  /** The domain whose records name the endpoints, or empty. */
  readonly domain: string;
  readonly srvName: string;
  /** Endpoints from records are used without looking at their certificates, and also if they have none. */
  readonly isInsecure: boolean;
  readonly ca: string | undefined;
  readonly retryDelayMs: number;
}

const portMax = 65_535;
/** etcd takes 0 for this. */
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
  if (listen === undefined) return refused(`failed to validate listen address: ${listenAddr}`);
  return parsed({
    ...{ listenAddr, endpoints, domain, ca },
    address: { ...listen, path: '', secure: false },
    srvName: value('discovery-srv-name'),
    isInsecure: value('insecure-discovery') === 'true',
    retryDelayMs: parseDurationMs(value('retry-delay')) || retryDelayMsDefault,
  });
}

/**
 * Reads `10.0.0.1:2379` or `https://10.0.0.1:2379`. With CAs to verify certificates with, an endpoint must have
 * one (CVE-2020-15136: etcd ignores the flag here).
 */
function endpointOf(text: string, hasCas: boolean): Parsed<Endpoint> {
  const [, scheme, address = text] = /^([a-z]+):\/\/([^/]*)/i.exec(text.trim()) ?? [];
  const target = hostAndPort(address.trim());
  if (target === undefined || target.port === 0) return refused(`error parsing endpoint ${quote(address)}`);
  if (hasCas && scheme === 'http')
    return refused(`${quote(text)} is insecure, and --trusted-ca-file requires a certificate`);
  return parsed({ ...target, priority: 0, weight: 0, needsProof: hasCas });
}

/** Go reads ports that are no numbers as 0. */
function hostAndPort(text: string): { readonly host: string; readonly port: number } | undefined {
  const { host = '', port = '' } = splitHostPort(text) ?? {};
  return /^\d+$/.test(port) && Number(port) <= portMax ? { host, port: Number(port) } : undefined;
}
