/**
 * Parses the URL lists of flags: comma separated, each `scheme://host:port` without a path, or a unix socket.
 *
 * Errors are worded as in Go's `net/url` and etcd, because scripts and operators know those texts.
 */
import { type Parsed, parsed, parseFailure, quote } from '../text/go-text.js';
import { parseIp } from './ip.js';

export type Url = {
  readonly scheme: string;
  /** The host and port as written, with IPv6 in brackets. For a unix socket, the part before the first slash. */
  readonly host: string;
  readonly path: string;
  /** The URL as Go prints it. */
  readonly text: string;
};

/** Parses a list, removes duplicates and sorts: `http://b:1, http://a:1,http://b:1` -> `http://a:1`, `http://b:1`. */
export function parseUrls(list: string): Parsed<readonly string[]> {
  const urls = new Set<string>();
  for (const item of list.split(',')) {
    const url = parseMemberUrl(item.trim());
    if (!url.ok) return url;
    urls.add(url.value.text);
  }
  return parsed([...urls].sort());
}

/** Parses and sorts the URLs of one member, of which there must be at least one. Like etcd, it keeps duplicates. */
export function parseMemberUrls(texts: readonly string[]): Parsed<readonly string[]> {
  if (texts.length === 0) return parseFailure('no valid URLs given');
  const urls: string[] = [];
  for (const text of texts) {
    const url = parseMemberUrl(text.trim());
    if (!url.ok) return url;
    const error = checkAsGo(url.value.text);
    if (error !== undefined) return parseFailure(`parse ${quote(text)}: ${error}`);
    urls.push(url.value.text);
  }
  return parsed(urls.sort());
}

/** Go checks more of a URL than a member needs, and etcd crashes on a logged peer URL that it cannot parse. */
function checkAsGo(url: string): string | undefined {
  const [, userInfo = ''] = /^[^/?#]*\/\/([^/?#]*)@/.exec(url) ?? [];
  if (!/^[\w.:~!$&'()*+,;=%@-]*$/.test(userInfo)) return 'net/url: invalid userinfo';
  const [, zone = ''] = /\[[^%\]]*%25([^\]]*)\]/.exec(url) ?? [];
  if (!/^[\w.~-]*$/.test(zone)) return `invalid zone ${quote(zone)}`;
  const escaped = /%(?![\da-f]{2}).{0,2}/i.exec(url);
  return escaped === null ? undefined : `invalid URL escape ${quote(escaped[0])}`;
}

/** Parses one URL by etcd's rules. */
export function parseMemberUrl(text: string): Parsed<Url> {
  const url = parseUrl(text);
  if (!url.ok) return url;
  switch (url.value.scheme) {
    case 'http':
    case 'https':
      if (splitHostPort(url.value.host) === undefined)
        return parseFailure(`URL address does not have the form "host:port": ${text}`);
      if (url.value.path !== '') return parseFailure(`URL must not contain a path: ${text}`);
      return url;
    case 'unix':
    case 'unixs':
      return url;
    default:
      return parseFailure(`URL scheme must be http, https, unix, or unixs: ${text}`);
  }
}

/** Splits `[::1]:2379` into `::1` and `2379`, or fails like Go's `net.SplitHostPort`. The port may be empty. */
export function splitHostPort(text: string): { readonly host: string; readonly port: string } | undefined {
  const match = /^(?:\[([^[\]]*)\]|([^:[\]]*)):([^:[\]]*)$/.exec(text);
  if (match === null) return undefined;
  return { host: match[1] ?? match[2] ?? '', port: match[3] ?? '' };
}

export interface HostPort {
  /** A name, or an address without brackets. */
  readonly host: string;
  readonly port: number;
}

const portMax = 65_535;

/** Returns the host and, if there is one, the port of any URL: `fe80::1%eth0` and 2379 for `http://[fe80::1%25eth0]:2379/a`. */
export function urlAddress(text: string): Parsed<{ readonly host: string; readonly port: number | undefined }> {
  const url = parseUrl(text);
  if (!url.ok) return url;
  const { host = '', port = '' } = splitHostPort(url.value.host) ?? splitHostPort(`${url.value.host}:`) ?? {};
  if (Number(port) > portMax) return parseFailure(`address ${port}: invalid port`);
  return parsed({ host: unescapeHost(host), port: port === '' ? undefined : Number(port) });
}

function unescapeHost(host: string): string {
  try {
    return decodeURIComponent(host);
  } catch {
    return host;
  }
}

/** Builds a URL from `host:port`, escaping the `%` that precedes an IPv6 zone. */
export const urlOf = (scheme: string, hostAndPort: string): string =>
  `${scheme}://${hostAndPort.replace(/^(\[[^%\]]*)%(?!25.+\])/, '$1%25')}`;

function parseUrl(text: string): Parsed<Url> {
  const fail = (reason: string) => parseFailure(`parse ${quote(text)}: ${reason}`);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: Go rejects exactly these.
  if (/[\u0000-\u001f\u007f]/.test(text)) return fail('net/url: invalid control character in URL');
  const [, scheme = '', rest = ''] = /^(?:([a-zA-Z][a-zA-Z0-9+.-]*):)?(.*)$/s.exec(text.replace(/#.*$/s, '')) ?? [];
  if (scheme === '' && rest.startsWith(':')) return fail('missing protocol scheme');
  const [beforeQuery = ''] = rest.split('?', 1);
  if (scheme === '' && /^[^/]*:/.test(beforeQuery)) return fail('first path segment in URL cannot contain colon');
  const printed = scheme.toLowerCase() + text.slice(scheme.length);
  if (!beforeQuery.startsWith('//')) {
    // `localhost:2379` has the scheme `localhost`, which etcd rejects as unknown.
    const path = beforeQuery.startsWith('/') || scheme === '' ? beforeQuery : '';
    return parsed({ scheme: scheme.toLowerCase(), host: '', path, text: printed });
  }
  const [, authority = '', path = ''] = /^\/\/([^/]*)(.*)$/s.exec(beforeQuery) ?? [];
  const host = authority.slice(authority.lastIndexOf('@') + 1);
  const hostError = checkHost(host);
  if (hostError !== undefined) return fail(hostError);
  return parsed({ scheme: scheme.toLowerCase(), host, path, text: printed });
}

function checkHost(host: string): string | undefined {
  if (host.lastIndexOf('[') > 0) return 'invalid IP-literal';
  if (host.startsWith('[')) {
    const end = host.lastIndexOf(']');
    if (end < 0) return "missing ']' in host";
    return checkPort(host.slice(end + 1)) ?? checkIpLiteral(host.slice(1, end));
  }
  const invalid = /[\s"<>\\^`{|}]/.exec(host);
  if (invalid !== null) return `invalid character ${quote(invalid[0])} in host name`;
  // In a host, only letters beyond ASCII and the percent sign may be escaped.
  const escaped = /%(?!25|[89a-f][0-9a-f]).{0,2}/i.exec(host);
  if (escaped !== null) return `invalid URL escape ${quote(escaped[0])}`;
  const colon = host.indexOf(':');
  return colon < 0 ? undefined : checkPort(host.slice(colon));
}

/** Only an IPv6 address may be in brackets. */
function checkIpLiteral(literal: string): string | undefined {
  const escaped = /^[^%]*(%(?!25).{0,2})/.exec(literal)?.[1];
  if (escaped !== undefined) return `invalid URL escape ${quote(escaped)}`;
  const address = unescapeHost(literal);
  if (parseIp(address) === undefined || /[^!-~]/.test(address))
    return `invalid host: ParseAddr(${quote(address)}): unable to parse IP`;
  return address.includes(':') ? undefined : 'invalid IP-literal';
}

function checkPort(colonAndPort: string): string | undefined {
  return /^(?::\d*)?$/.test(colonAndPort) ? undefined : `invalid port ${quote(colonAndPort)} after host`;
}
