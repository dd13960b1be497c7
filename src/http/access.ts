/**
 * The first checks on every client port request. Rewrites old gateway paths, and adds CORS headers. Without TLS, it
 * rejects unknown host names, because otherwise a web page could reach the store by DNS rebinding.
 */

import { splitHostPort } from '../base/addresses/urls.js';
import type { Logger } from '../base/logger.js';
import { quote } from '../base/text/go-text.js';
import { isFromDashboard } from './dashboard-requests.js';
import { bodiless, type Serve } from './exchange.js';
import { errorResponse, type HttpHead, okEmpty } from './message.js';

export type AccessRules = {
  /** Empty or `*` allows all. */
  readonly cors: readonly string[];
  /** Empty or `*` allows all. */
  readonly hostWhitelist: readonly string[];
};

const oldPrefix = '/v3beta/';

export function withAccess(rules: AccessRules, log: Logger, inner: Serve): Serve {
  const anyOrigin = allowsAll(rules.cors);
  const corsByOrigin = new Map(rules.cors.map((origin) => [origin, corsHeadersOf(origin)]));
  const anyHost = allowsAll(rules.hostWhitelist);
  const hosts = new Set(rules.hostWhitelist);
  return (exchange) => {
    const { path, secure, headers } = exchange.head;
    const host = secure || anyHost ? undefined : hostName(exchange.head.host);
    if (host !== undefined && !hosts.has(host)) {
      log.warn('rejecting HTTP request to prevent DNS rebinding attacks', { host });
      return bodiless((_, respond) => respond(errorResponse(421, unknownHostText(host))))(exchange);
    }
    const { origin = '' } = headers;
    const corsHeaders = anyOrigin ? anyOriginHeaders : corsByOrigin.get(origin);
    if (corsHeaders !== undefined) exchange.addHeaders(corsHeaders);
    // Guard against CSRF: a browser sends its certificate for any page, and even for prefetches and history navigation.
    // Only the dashboard's header rules those out.
    const mayBeCrossSite =
      headers['sec-fetch-site'] === undefined ? isCrossSite(exchange.head) : !isFromDashboard(exchange.head);
    if (exchange.head.commonName !== undefined && mayBeCrossSite && !corsByOrigin.has(origin))
      exchange.head = { ...exchange.head, commonName: undefined };
    if (path.startsWith(oldPrefix)) {
      const newPath = `/v3/${path.slice(oldPrefix.length)}`;
      exchange.head = { ...exchange.head, path: newPath, escapedPath: undefined };
    }
    return exchange.head.method === 'OPTIONS' ? preflight(exchange) : inner(exchange);
  };
}

/** Falls back to `Origin`, because a WebSocket handshake has no `Sec-Fetch-Site`. */
export function isCrossSite({ headers, host }: Pick<HttpHead, 'headers' | 'host'>): boolean {
  const { origin, 'sec-fetch-site': site } = headers;
  if (site !== undefined) return site === 'cross-site' || site === 'same-site';
  return origin !== undefined && origin.replace(/^[a-z]+:\/\//, '') !== host;
}

const preflight = bodiless((_, respond) => respond(okEmpty));
const allowsAll = (list: readonly string[]): boolean => list.length === 0 || list.includes('*');
const hostName = (host: string): string => splitHostPort(host)?.host ?? host;

const corsHeadersOf = (origin: string) => ({
  'Access-Control-Allow-Headers': 'accept, content-type, authorization',
  'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Origin': origin,
});

const anyOriginHeaders = corsHeadersOf('*');

const unknownHostText = (host: string): string => `
etcd received your request, but the Host header was unrecognized.

To fix this, choose one of the following options:
- Enable TLS, then any HTTPS request will be allowed.
- Add the hostname you want to use to the whitelist in settings.
  - e.g. etcd --host-whitelist ${quote(host)}

This requirement has been added to help prevent "DNS Rebinding" attacks (CVE-2018-5702).
`;
