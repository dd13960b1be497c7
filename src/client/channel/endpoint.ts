/**
 * Parses endpoints such as `http://10.0.0.1:2379`, `10.0.0.1:2379`, `unix:///run/etcd.sock`. It accepts what etcd's
 * client accepts, except as docs/reference/compatibility.md says.
 */
import { existsSync, readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { canonicalHost, joinHostPort } from '../../base/addresses/ip.js';
import { splitHostPort, urlAddress, urlOf } from '../../base/addresses/urls.js';
import { quote } from '../../base/text/go-text.js';
import { isSecure } from '../../net/address.js';
import { asciiName } from '../../net/dns/resolver.js';

export interface Endpoint {
  /** The normalized URL, with scheme and port. It identifies the endpoint. */
  readonly url: string;
  /** Where to connect: a host and port, or the path of a unix socket. */
  readonly addr: { readonly host: string; readonly port: number } | { readonly path: string };
  readonly isSecure: boolean;
  /** Value of the header `:authority`. */
  readonly authority: string;
  /** The name that the server's certificate must be valid for, unless the user gives another one. */
  readonly serverName: string;
}

const defaultPort = 2379;

/**
 * Parses a list of endpoints. Each string may hold several, separated by commas. Endpoints without a scheme use TLS if
 * `isSecureByDefault`. Throws if an endpoint is invalid or the list is empty.
 */
export function endpointsOf(input: string | readonly string[], isSecureByDefault: boolean): readonly Endpoint[] {
  const endpoints = new Map<string, Endpoint>();
  for (const text of [input].flat().flatMap((list) => list.split(','))) {
    // etcdctl reads its list as CSV, in which an item may be quoted.
    const item = text.trim().replace(/^"(.*)"$/, '$1');
    if (item === '') continue;
    const endpoint = endpointOf(item, isSecureByDefault);
    endpoints.set(endpoint.url, endpoint);
  }
  if (endpoints.size === 0) throw new Error('no endpoints were given');
  return [...endpoints.values()];
}

function endpointOf(text: string, isSecureByDefault: boolean): Endpoint {
  const unix = /^(unixs?):(?:\/\/)?(.+)$/.exec(text) ?? /^(unixs?):\/\/(.+)$/i.exec(text);
  if (unix !== null) return unixEndpoint(String(unix[1]).toLowerCase(), String(unix[2]));
  const scheme = /^([^:/]*):\/\//.exec(text)?.[1]?.toLowerCase();
  if (scheme !== undefined && scheme !== 'http' && scheme !== 'https')
    throw new Error(`invalid endpoint ${quote(text)}: its scheme must be http, https, unix or unixs`);
  const rest = scheme === undefined ? text : text.slice(`${scheme}://`.length);
  // Reject embedded credentials. Only a URL with a user name and no password is allowed, and the name is ignored.
  if ((scheme === undefined ? /^[^/?#]*@/ : /:.*@/).test(rest))
    throw new Error(
      `invalid endpoint ${quote(text.replace(/^.*@|\/$/g, ''))}: pass the user and password as separate options`,
    );
  // etcd's client takes only the host and port from a URL.
  if (scheme !== undefined) return tcpEndpoint(scheme, rest.replace(/[/?#].*/, ''), text);
  return tcpEndpoint(isSecureByDefault ? 'https' : 'http', normalizeAddress(text), text);
}

function unixEndpoint(scheme: string, name: string): Endpoint {
  const [url, file] = [`${scheme}://${name}`, basename(name)];
  // Resolve the path on every dial, because the socket may not exist yet.
  const addr = {
    get path() {
      return socketPathOf(name);
    },
  };
  // Sockets are often named like `127.0.0.1:0`, and their certificates have only the host.
  return { url, addr, isSecure: isSecure(url), authority: 'localhost', serverName: splitHostPort(file)?.host || file };
}

/** Rewrites what Go's dialer accepts but a URL does not: brackets around any host, and a signed or named port. */
function normalizeAddress(address: string): string {
  const { host, port } = splitHostPort(address) ?? {};
  if (host === undefined || port === undefined) return address;
  return `${host.includes(':') ? `[${host}]` : host}:${(/^[a-z]/i.test(port) && portNamed(port)) || port.replace(/^\+/, '')}`;
}

/** `rest` is the `host:port` part of `text`, the endpoint as the user wrote it. */
function tcpEndpoint(scheme: string, rest: string, text: string): Endpoint {
  const address = urlAddress(urlOf(scheme, rest));
  if (!address.ok || /^(?:$|\/)/.test(rest))
    throw new Error(`invalid endpoint ${quote(text)}: it must have the form "host:port"`);
  if (/[/?#]./.test(rest)) throw new Error(`invalid endpoint ${quote(text)}: it must not have a path`);
  // An empty host, as in `:2379`, means localhost, as in Go.
  const name = address.value.host || '127.0.0.1';
  const host = name.includes(':') ? canonicalHost(name) : asciiName(name).toLowerCase();
  const { port = defaultPort } = address.value;
  const url = urlOf(scheme, joinHostPort(host, port));
  // Strip the IPv6 zone, which is meaningful only on this machine.
  const serverName = host.replace(/%.*/, '');
  return { url, addr: { host, port }, isSecure: isSecure(url), authority: joinHostPort(serverName, port), serverName };
}

/** Looks up a port that is given by its service's name, as in `localhost:etcd-client`. Go's dialer does the same. */
export function portNamed(name: string, services = readServices()): string | undefined {
  for (const line of `${services}\nhttp 80/tcp\nhttps 443/tcp`.toLowerCase().split('\n')) {
    const [service, port = '', ...aliases] = line.replace(/#.*/, '').trim().split(/\s+/);
    if (port.endsWith('/tcp') && [service, ...aliases].includes(name.toLowerCase())) return port.replace('/tcp', '');
  }
  return undefined;
}

function readServices(): string {
  try {
    return readFileSync('/etc/services', 'latin1');
  } catch {
    return '';
  }
}

/** Returns `name` if that file exists. Otherwise interprets `name` as etcd's Go client does. */
function socketPathOf(name: string): string {
  const goPath = goPathOf(name);
  return goPath === name || existsSync(name) ? name : goPath;
}

/** In Go, `@` begins the name of an abstract socket, and an absolute path is part of a URL. */
function goPathOf(name: string): string {
  if (name.startsWith('@') && process.platform === 'linux') return `\0${name.slice(1)}`;
  if (!name.startsWith('/')) return name;
  try {
    return decodeURIComponent(name.replace(/[?#].*/, ''));
  } catch {
    return name;
  }
}
