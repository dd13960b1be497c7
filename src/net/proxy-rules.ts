/**
 * Which connections go through a proxy: `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`, by the rules of Go's `net/http`.
 *
 * The URL of a proxy may contain a password. So no error quotes it, and `ProxyServer` is never logged.
 */
import { unescape as percentDecode } from 'node:querystring';
import { type Ip, isLoopback, parseIp, parseSubnet, subnetContains } from '../base/addresses/ip.js';
import { type HostPort, splitHostPort, urlAddress } from '../base/addresses/urls.js';
import { asciiName } from './dns/resolver.js';

export interface ProxyServer extends HostPort {
  readonly protocol: 'http' | 'https' | 'socks5';
  readonly login?: { readonly user: string; readonly password: string };
}

/** The protocol of a connection. gRPC uses `HTTPS_PROXY` even without TLS, and never `HTTP_PROXY`. */
export type Traffic = 'http' | 'https' | 'grpc';

type Environment = Readonly<Record<string, string | undefined>>;

/** Returns the proxy for a connection, or undefined for a direct one. */
export function proxyFor(target: HostPort, traffic: Traffic, env: Environment = process.env): ProxyServer | undefined {
  const text = traffic === 'http' ? env.HTTP_PROXY || env.http_proxy : env.HTTPS_PROXY || env.https_proxy;
  const proxy = text ? parseProxy(text, traffic) : undefined;
  if (proxy === undefined || isExempt(target, env.NO_PROXY || env.no_proxy || '')) return undefined;
  // Under CGI, a remote client can set `HTTP_PROXY` by sending a `Proxy` header.
  if (traffic === 'http' && env.REQUEST_METHOD) throw new Error('refusing to use HTTP_PROXY value in CGI environment');
  return proxy;
}

const portsDefault = { http: 80, https: 443, socks5: 1080 } as const;

/** Reads `[scheme://][user[:password]@]host[:port]`. As in Go, an invalid URL means no proxy. */
export function parseProxy(text: string, traffic: Traffic): ProxyServer | undefined {
  const [, scheme = 'http', userInfo, authority = ''] =
    /^(?:([a-z][a-z\d+.-]*):\/\/)?(?:([^/?#]*)@)?([^/?#@]+)(?:[/?#][^@]*)?$/i.exec(text.trim()) ?? [];
  const address = urlAddress(`http://${authority}`);
  if (!address.ok || authority === '') return undefined;
  const protocol = /^socks5h?$/i.test(scheme) ? 'socks5' : /^https$/i.test(scheme) ? 'https' : 'http';
  // Regardless of the scheme, Go's gRPC talks to a proxy without TLS, by default on port 443.
  const isGrpcProxy = traffic === 'grpc' && protocol !== 'socks5';
  const { host, port = portsDefault[isGrpcProxy ? 'https' : protocol] } = address.value;
  const [, user = '', password = ''] = /^([^:]*):?(.*)$/s.exec(userInfo ?? '') ?? [];
  const login = { user: percentDecode(user), password: percentDecode(password) };
  return { protocol: isGrpcProxy ? 'http' : protocol, host, port, ...(userInfo !== undefined && { login }) };
}

function isExempt({ host, port }: HostPort, noProxy: string): boolean {
  const name = asciiName(host).toLowerCase();
  const ip = parseIp(host);
  if (name === '' || name === 'localhost' || (ip !== undefined && isLoopback(ip))) return true;
  return noProxy.split(',').some((entry) => matches(entry.trim().toLowerCase(), ip ?? name, port));
}

/** Matches a host against a `NO_PROXY` entry, without DNS: addresses match only addresses, and domains only names. */
function matches(entry: string, target: Ip | string, targetPort: number): boolean {
  if (entry === '*') return true;
  const subnet = parseSubnet(entry);
  if (subnet !== undefined) return typeof target !== 'string' && subnetContains(subnet, target);
  const { host, port } = splitHostPort(entry) ?? { host: entry, port: '' };
  if (host === '' || (port !== '' && port !== String(targetPort))) return false;
  const ip = parseIp(host);
  if (typeof target !== 'string') return ip?.zone === '' && ip.bits === target.bits;
  if (ip !== undefined) return false;
  // `example.com` includes its subdomains. `.example.com` and `*.example.com` match only the subdomains.
  const domain = asciiName(host.replace(/^\*?\./, ''));
  return target.endsWith(`.${domain}`) || (target === domain && !/^\*?\./.test(host));
}

/** The header with the credentials for an HTTP proxy. */
export function proxyAuthHeader({ login }: ProxyServer): Readonly<Record<string, string>> {
  if (login === undefined) return {};
  return { 'Proxy-Authorization': `Basic ${Buffer.from(`${login.user}:${login.password}`).toString('base64')}` };
}
