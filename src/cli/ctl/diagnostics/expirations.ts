/** Reads the expiry times of the members' certificates and of our own. */
import type { Expirations } from '../../../diagnosis/vitals.js';
import { securityOf } from '../connect.js';
import { endpointUrl } from '../metrics.js';
import type { Session } from '../session.js';

const loadModule = () => import('../../../net/tls/certificate-expiry.js');

/** Returns the expiry times of the certificates served at these URLs, omitting any URL that presents none. */
export async function presentedExpirations(
  session: Session,
  urls: { readonly client: string; readonly peer?: string | undefined },
  timeoutMs: number,
): Promise<Expirations> {
  const at = async (url = '') =>
    /^(https|unixs):/.test(url)
      ? (await loadModule()).presentedExpiry(url, securityOf(session).tls ?? {}, timeoutMs)
      : undefined;
  const [client, peer] = await Promise.all([at(urls.client && endpointUrl(session, urls.client)), at(urls.peer)]);
  return { ...(client !== undefined && { client }), ...(peer !== undefined && { peer }) };
}

/** Returns the expiry times of our own certificates, keyed by flag. */
export async function clientCertificateExpirations(session: Session): Promise<Readonly<Record<string, number>>> {
  const { tls } = securityOf(session);
  if (tls === undefined) return {};
  const { cert, ca } = (await loadModule()).trackExpiry(tls).value;
  return { ...(cert !== undefined && { '--cert': cert }), ...(ca !== undefined && { '--cacert': ca }) };
}
