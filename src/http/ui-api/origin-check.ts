/**
 * Rejects cross-site browser requests under `/quorate/`. Without authentication, anyone who can reach a member can read
 * it. A web page that such a person opens could do so in two ways:
 *
 * - It sends a request to the member. The browser then names the site in `Sec-Fetch-Site` or `Origin`.
 * - It points its own host name at the member's address (DNS rebinding). Only `Host` reveals this.
 *
 * With authentication, the page would need a token, which browsers never send automatically.
 */
import { splitHostPort } from '../../base/addresses/urls.js';
import { type AccessRules, isCrossSite } from '../access.js';
import type { HttpHead } from '../message.js';

export interface OriginPolicy {
  readonly rules: AccessRules;
  /** True if authentication is enabled. */
  readonly hasUsers: boolean;
  /** The client URLs of all members. */
  readonly clientUrls: readonly string[];
}

type RequestOrigin = Pick<HttpHead, 'headers' | 'host' | 'secure'>;

/** Returns the reason if the request must be rejected. */
export function checkOrigin({ headers, host, secure }: RequestOrigin, { rules, hasUsers, clientUrls }: OriginPolicy) {
  const { origin } = headers;
  if (origin !== undefined && rules.cors.includes(origin)) return undefined;
  if (isCrossSite({ headers, host })) return crossSiteError;
  if (secure || hasUsers || rules.hostWhitelist.some((name) => name !== '*')) return undefined;
  const name = hostNameOf(host);
  const isKnown = isIpAddress(name) || isLocal(name) || clientUrls.some((url) => hostNameOf(url) === name);
  return isKnown ? undefined : unknownHostError(name);
}

const crossSiteError = 'this request comes from another site, which --cors does not allow';

const unknownHostError = (name: string): string =>
  `${name} is not a known host name of this cluster. A web page could use it to read cluster data (DNS rebinding).
Enable authentication, serve clients over TLS, or add the host to --advertise-client-urls or --host-whitelist.`;

const isIpAddress = (name: string) => /^[\d.]+$/.test(name) || name.includes(':');
const isLocal = (name: string) => name === 'localhost' || name.endsWith('.localhost') || name === '';

const hostOf = (url: string) => url.replace(/^[a-z]+:\/\//, '');
/** Browsers always send host names in lower case. */
const hostNameOf = (url: string) => (splitHostPort(hostOf(url))?.host ?? hostOf(url)).toLowerCase();
