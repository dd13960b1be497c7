/** Reads endpoints as users write them: `http://10.0.0.1:2379`, `10.0.0.1:2379`, `unix:///run/etcd.sock`. */
import { basename } from 'node:path';
import { quote } from '../../base/go-text.js';
import { canonicalHost, joinHostPort } from '../../base/ip.js';
import { urlAddress, urlOf } from '../../base/urls.js';
import { addressOfUrl, isSecure } from '../../net/address.js';
import { asciiName } from '../../net/dns/resolver.js';

export interface Endpoint {
  /** The normalized URL, with scheme and port. It identifies the endpoint. */
  readonly url: string;
  /** Where to connect: a host and port, or the path of a unix socket. */
  readonly place: { readonly host: string; readonly port: number } | { readonly path: string };
  readonly isSecure: boolean;
  /** Value of the header `:authority`. */
  readonly authority: string;
  /** The name that the server's certificate must be valid for, unless the user gives another one. */
  readonly serverName: string;
}

const portDefault = 2379;

/**
 * Parses a list of endpoints. Each string may hold several, separated by commas. Endpoints without a scheme use TLS if
 * `isSecureByDefault`. Throws if an endpoint is invalid or the list is empty.
 */
export function endpointsOf(given: string | readonly string[], isSecureByDefault: boolean): readonly Endpoint[] {
  const endpoints = new Map<string, Endpoint>();
  for (const text of [given].flat().flatMap((list) => list.split(','))) {
    if (text.trim() === '') continue;
    const endpoint = endpointOf(text.trim(), isSecureByDefault);
    endpoints.set(endpoint.url, endpoint);
  }
  if (endpoints.size === 0) throw new Error('no endpoints were given');
  return [...endpoints.values()];
}

function endpointOf(text: string, isSecureByDefault: boolean): Endpoint {
  const unix = /^(unixs?):(?:\/\/)?(.+)$/.exec(text);
  if (unix !== null) return unixEndpoint(`${unix[1]}://${unix[2]}`);
  const scheme = /^([^:/]*):\/\//.exec(text)?.[1]?.toLowerCase();
  if (scheme !== undefined && scheme !== 'http' && scheme !== 'https')
    throw new Error(`invalid endpoint ${quote(text)}: its scheme must be http, https, unix or unixs`);
  const rest = scheme === undefined ? text : text.slice(`${scheme}://`.length);
  return tcpEndpoint(scheme ?? (isSecureByDefault ? 'https' : 'http'), rest, text);
}

function unixEndpoint(url: string): Endpoint {
  const { path } = addressOfUrl(url);
  return { url, place: { path }, isSecure: isSecure(url), authority: 'localhost', serverName: basename(path) };
}

/** `rest` is what follows the scheme in `text`. */
function tcpEndpoint(scheme: string, rest: string, text: string): Endpoint {
  if (/^[^/?#]*@/.test(rest))
    throw new Error(
      `invalid endpoint ${quote(rest.replace(/^.*@|\/$/g, ''))}: pass the user and password as separate options`,
    );
  const address = urlAddress(urlOf(scheme, rest));
  if (!address.ok || /^(?:$|\/)/.test(rest))
    throw new Error(`invalid endpoint ${quote(text)}: it must have the form "host:port"`);
  if (/[/?#]./.test(rest)) throw new Error(`invalid endpoint ${quote(text)}: it must not have a path`);
  // `:2379` is this machine, as in Go.
  const name = address.value.host || '127.0.0.1';
  const host = name.includes(':') ? canonicalHost(name) : asciiName(name).toLowerCase();
  const { port = portDefault } = address.value;
  const url = urlOf(scheme, joinHostPort(host, port));
  // Strip the IPv6 zone, which is meaningful only on this machine.
  const serverName = host.replace(/%.*/, '');
  return { url, place: { host, port }, isSecure: isSecure(url), authority: joinHostPort(serverName, port), serverName };
}
