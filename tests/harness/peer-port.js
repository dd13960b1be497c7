// @ts-check
/** Tries a certificate at a member's peer port. */
import { silentLogger } from '../../dist/base/logger.js';
import { fetchCluster } from '../../dist/net/running-cluster.js';
import { SecureDialing } from '../../dist/net/tls/secure-dialing.js';

/**
 * Resolves to whether the port lists the members for this certificate. The member's own is not verified.
 *
 * @param {string} url
 * @param {import('../../dist/net/tls/tls-settings.js').TlsSettings} tls
 */
export function peerPortAccepts(url, tls) {
  const dialing = new SecureDialing({ ...tls, isSelfSigned: true }, silentLogger);
  return fetchCluster(url, { timeoutMs: 60_000, dialing }).then(
    ({ ok }) => ok,
    () => false,
  );
}
