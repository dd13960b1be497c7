/**
 * The first checks on every client port request. Rewrites old gateway paths, adds CORS headers, and rejects foreign web
 * pages. Without TLS, it also rejects the host names that `--host-whitelist` omits.
 */

import { splitHostPort } from '../base/addresses/urls.js';
import type { Logger } from '../base/logger.js';
import { quote } from '../base/text/go-text.js';
import { isFromDashboard } from './dashboard-requests.js';
import { bodiless, type Serve } from './exchange.js';
import { errorResponse, okEmpty } from './message.js';
import { type AccessRules, type AccessState, browserOrigin, isCrossSite, pageCheck } from './web-pages.js';

export type { AccessRules };

const oldPrefix = '/v3beta/';

export function withAccess(rules: AccessRules, state: AccessState, log: Logger, inner: Serve): Serve {
  const anyOrigin = allowsAll(rules.cors);
  const corsByOrigin = new Map(rules.cors.map(browserOrigin).map((origin) => [origin, corsHeadersOf(origin)]));
  const anyHost = allowsAll(rules.hostWhitelist);
  const hosts = new Set(rules.hostWhitelist);
  const serve = withPageCheck(rules, state, log, (exchange) => {
    const { path, headers } = exchange.head;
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
  });
  return (exchange) => {
    const host = exchange.head.secure || anyHost ? undefined : hostName(exchange.head.host);
    if (host === undefined || hosts.has(host)) return serve(exchange);
    log.warn('rejecting HTTP request to prevent DNS rebinding attacks', { host });
    return bodiless((_, respond) => respond(errorResponse(421, unknownHostText(host))))(exchange);
  };
}

/** Rejects the requests of web pages that may not call. */
export function withPageCheck(rules: AccessRules, state: AccessState, log: Logger, inner: Serve): Serve {
  const check = pageCheck(rules, state);
  return (exchange) => {
    const reason = check(exchange.head);
    if (reason === undefined) return inner(exchange);
    log.warn('rejected a request from a web page', { reason });
    return bodiless((_, respond) => respond(errorResponse(403, reason)))(exchange);
  };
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
