/**
 * Decides when a client certificate identifies the user of an HTTP request. A browser sends its certificate for any
 * page, and a proxy sends its own for any client. So the common name counts only for direct dashboard requests.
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

/** The certificate's common name, or undefined if there is none or it must not identify a user. */
export function trustedCommonName(head: Pick<HttpHead, 'headers' | 'commonName'>): string | undefined {
  return isFromDashboard(head) && !isProxied(head) ? head.commonName || undefined : undefined;
}

export const isProxied = ({ headers }: Pick<HttpHead, 'headers'>): boolean =>
  proxyHeaders.some((name) => headers[name] !== undefined);
