/** The source address and TLS settings of outgoing connections. Server certificates are verified as in etcd. */
import { isIP } from 'node:net';
import type { DetailedPeerCertificate } from 'node:tls';
import type { Logger } from '../../base/logger.js';
import type { FileBacked } from '../file-backed.js';
import { allowanceOf, type CertificateRules, checkChain } from './certificate-rules.js';
import { linkedChain, presentedChains } from './presented-chain.js';
import { followedContext, type TlsContext } from './secure-context.js';
import type { SecureOptions } from './secure-socket.js';
import { hasCertificate, type TlsSettings } from './tls-settings.js';
import { warnOfFiles } from './tls-warnings.js';

export class SecureDialing {
  /** Options for every connection, secure or not. */
  readonly from: { readonly localAddress?: string };
  readonly #tls: TlsSettings;
  readonly #log: Logger;
  readonly #isAllowed: CertificateRules['isAllowed'];
  #context: FileBacked<TlsContext> | undefined;
  #domain: string | undefined;

  /** Throws if the settings contradict each other, or if a file cannot be read. */
  constructor(tls: TlsSettings, log: Logger, localAddress?: string) {
    this.from = localAddress === undefined ? {} : { localAddress };
    this.#tls = tls;
    this.#log = log;
    this.#isAllowed = allowanceOf(tls);
    // Load configured files now. The system's CAs are loaded lazily, because that takes milliseconds.
    if (hasCertificate(tls) || tls.ca !== undefined) this.#context = this.#followed();
  }

  /**
   * Requires certificates to be valid for this domain instead of the host. This protects DNS discovery: an attacker who
   * forges the records can get certificates for the listed hosts, but not for the domain. A cluster with its own CA
   * does not need it.
   */
  requireDomain(domain: string): void {
    if (this.#tls.ca === undefined) this.#domain = domain;
  }

  /** Options for `connectSecurely`. */
  to(dialled: string): SecureOptions {
    this.#context ??= this.#followed();
    const { secureContext, trusted } = this.#context.value;
    const host = this.#domain ?? dialled;
    // The name to ask for (SNI) must not be an address.
    const options = { secureContext, servername: isIP(host) === 0 ? host : '' };
    if (this.#tls.isSelfSigned === true) return { ...options, rejectUnauthorized: false };
    const rules = { trusted, host, isAllowed: this.#isAllowed };
    return {
      ...options,
      verifyPeer: (socket) => presentedChains.verify(socket, (chain) => checkChain(chain, rules)),
      // Node's own `connect` ignores `verifyPeer`. In that case, a certificate must pass OpenSSL's rules and then ours.
      rejectUnauthorized: true,
      checkServerIdentity: (_, leaf) => {
        const verdict = checkChain(linkedChain(leaf as DetailedPeerCertificate), rules);
        return verdict.ok ? undefined : new Error(verdict.error);
      },
    };
  }

  #followed(): FileBacked<TlsContext> {
    const { clientCert, clientKey, isSelfSigned, ca } = this.#tls;
    const { cert, key } = clientCert === undefined ? this.#tls : { cert: clientCert, key: clientKey };
    return followedContext(this.#tls, { cert, key, ca, verifies: isSelfSigned !== true }, (cause) =>
      warnOfFiles(this.#log, { use: 'client', cert, key, cause }),
    );
  }
}
