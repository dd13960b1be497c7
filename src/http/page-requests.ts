/**
 * When the name in a client certificate counts as the user of an HTTP request. A browser presents its certificate whichever
 * page asks, and a proxy presents its own whoever is behind it. So the name counts only for the dashboard, asking directly.
 *
 * The dashboard marks its requests with a header. A page of another origin can add a header only if the member allows it
 * in `Access-Control-Allow-Headers`, and `access.ts` never allows this one. Forms and WebSockets cannot add any.
 */
import type { HttpHead } from './message.js';

/** Its value does not matter. */
export const dashboardHeader = 'quorate-dashboard';

const proxyHeaders = ['forwarded', 'via', 'x-forwarded-for', 'x-forwarded-host', 'x-forwarded-proto', 'x-real-ip'];

export function isFromDashboard({ headers }: Pick<HttpHead, 'headers'>): boolean {
  return headers[dashboardHeader] !== undefined && (headers['sec-fetch-site'] ?? 'same-origin') === 'same-origin';
}

/** Undefined if the request has no certificate, or if its name must not count. */
export function trustedCommonName(head: Pick<HttpHead, 'headers' | 'commonName'>): string | undefined {
  return isFromDashboard(head) && !isProxied(head) ? head.commonName || undefined : undefined;
}

export const isProxied = ({ headers }: Pick<HttpHead, 'headers'>): boolean =>
  proxyHeaders.some((name) => headers[name] !== undefined);
