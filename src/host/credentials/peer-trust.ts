/** Detects a peer port that accepts clients' certificates. That port serves all data, and checks no permissions. */

import { isLoopback, parseIp } from '../../base/addresses/ip.js';
import type { Logger } from '../../base/logger.js';
import { addressOfUrl, isSecure } from '../../net/address.js';
import { FileBacked } from '../../net/file-backed.js';
import { readCas } from '../../net/tls/certificate-files.js';
import { requiresCertificates } from '../../net/tls/tls-settings.js';
import type { MemberUrls } from '../logging/lifecycle-log.js';
import type { MemberTls } from '../ports.js';

type Urls = Pick<MemberUrls, 'listenClientUrls' | 'listenClientHttpUrls' | 'listenPeerUrls'>;

/**
 * Warns if the peer port accepts clients, and returns a function that checks again, because CA files can be replaced.
 * Call it after binding the ports, which validates the files.
 */
export function watchPeerTrust({ client = {}, peer = {} }: MemberTls, urls: Urls, log: Logger): () => boolean {
  const checksClients =
    [...urls.listenClientUrls, ...urls.listenClientHttpUrls].some(isSecure) && requiresCertificates(client);
  const checksPeers = urls.listenPeerUrls.some(isSecure) && requiresCertificates(peer);
  const checksNames = Boolean(peer.allowedCommonNames?.length || peer.allowedHosts?.length);
  const isUnchecked = (url: string) => !(isSecure(url) && checksPeers) && (checksNames || !isLocal(url));
  if ((checksClients || checksNames) && urls.listenPeerUrls.some(isUnchecked)) {
    log.warn('the peer port asks for no certificate, and serves all data without checking permissions', {
      'what-to-do':
        'with https peer URLs, set --peer-trusted-ca-file; with http, follow docs/how-to/tls.md#enable-tls-on-a-running-cluster',
    });
    return () => true;
  }
  if (!checksClients || !checksPeers || checksNames) return () => false;
  // Ignore reload errors here, because the listeners log them.
  const isShared = new FileBacked([client.ca, peer.ca], sharesCa, () => {});
  if (isShared.value)
    log.warn("the peer port accepts clients' certificates, and serves all data without checking permissions", {
      'what-to-do':
        "list the common names of all members' certificates in --peer-cert-allowed-cn (tls.peerCommonName in the Helm chart), or give the members their own CA; see docs/how-to/tls.md",
    });
  return () => isShared.value;
}

/** Whether `url` is a Unix socket or a loopback address, like the default peer URL of a standalone server. */
function isLocal(url: string): boolean {
  const { host, path } = addressOfUrl(url);
  const ip = parseIp(host);
  return path !== '' || host === 'localhost' || (ip !== undefined && isLoopback(ip));
}

/** Whether a peer CA is also a client CA, or has signed one. An undefined file means the system's CAs. */
function sharesCa(files: readonly (Uint8Array | undefined)[]): boolean {
  const [clientCas, peerCas] = files.map((content) => content && readCas({ name: 'the CA file', content }));
  if (clientCas === undefined || peerCas === undefined) return clientCas === peerCas;
  return peerCas.some(({ key }) =>
    clientCas.some((ca) => key.encoded.equals(ca.key.encoded) || key.checkSignature(ca.signature) === undefined),
  );
}
