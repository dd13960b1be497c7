/** Tracks the expiry times of a member's certificates, for its metrics. */
import type { Logger } from '../../base/logger.js';
import { thresholds } from '../../diagnosis/thresholds.js';
import { type CertificateUse, certificateFlags, type Expirations } from '../../diagnosis/vitals.js';
import { isSecure } from '../../net/address.js';
import { trackExpiry } from '../../net/tls/certificate-expiry.js';
import type { MemberUrls } from '../logging/lifecycle-log.js';
import type { MemberTls } from '../ports.js';

/** Starts tracking, and warns once of certificates that expire soon. Bind the ports first, to validate the files. */
export function watchCertificates(tls: MemberTls, urls: MemberUrls, log: Logger): () => Expirations {
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, listenPeerUrls } = urls;
  // Certificates are unused on plaintext URLs, so their expiry does not matter.
  const clientTls = [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls].some(isSecure) && tls.client;
  const peerTls = listenPeerUrls.some(isSecure) && tls.peer;
  const client = clientTls ? trackExpiry(clientTls) : undefined;
  const peer = peerTls ? trackExpiry(peerTls) : undefined;
  const peerClient = peerTls ? trackExpiry({ cert: peerTls.clientCert, key: peerTls.clientKey }) : undefined;
  const current = () => {
    const all: readonly (readonly [CertificateUse, number | undefined])[] = [
      ['client', client?.value.cert],
      ['client-ca', client?.value.ca],
      ['peer', peer?.value.cert],
      ['peer-client', peerClient?.value.cert],
      ['peer-ca', peer?.value.ca],
    ];
    return all.flatMap(([use, expiresAt]) => (expiresAt === undefined ? [] : [[use, expiresAt] as const]));
  };
  for (const [use, expiresAt] of current()) {
    const leftSeconds = expiresAt - Date.now() / 1000;
    if (leftSeconds >= thresholds.certificateSeconds) continue;
    const fields = { flag: certificateFlags[use], 'not-after': new Date(expiresAt * 1000).toISOString() };
    log.warn(leftSeconds < 0 ? 'certificate has expired' : 'certificate expires soon', fields);
  }
  return () => Object.fromEntries(current());
}
