/**
 * The TLS settings for a member's client or peer traffic: its own certificate, and the certificates that it accepts.
 *
 * Files may be replaced at any time. Connections that begin afterwards use the new ones.
 */
import type { FileOrContent } from '../file-backed.js';

export interface TlsSettings {
  /** The certificate, followed by any intermediate certificates. */
  readonly cert?: FileOrContent | undefined;
  /** The private key of `cert`. */
  readonly key?: FileOrContent | undefined;
  /** The trusted CAs. If set, incoming connections must present a certificate signed by one of them. */
  readonly ca?: FileOrContent | undefined;
  /**
   * Requires incoming connections to present a certificate signed by `ca`, or by a system CA if `ca` is unset. A
   * client's common name then serves as its user name.
   */
  readonly requestCert?: boolean | undefined;
  /** A list of revoked certificates (CRL). */
  readonly crl?: FileOrContent | undefined;
  /** If set, a certificate is accepted only if its common name is in this list. */
  readonly allowedCommonNames?: readonly string[] | undefined;
  /** If set, a certificate is accepted only if it is valid for a host name or address in this list. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** The certificate for outgoing connections. Default: `cert`. */
  readonly clientCert?: FileOrContent | undefined;
  /** The private key of `clientCert`. */
  readonly clientKey?: FileOrContent | undefined;
  /** Accepts a peer's certificate from any address. Otherwise, the hosts in the certificate must match the address. */
  readonly skipAddressCheck?: boolean | undefined;
  /** Accepts any certificate from members that this one connects to, because each member has signed its own. */
  readonly isSelfSigned?: boolean | undefined;
  /** Cipher suites for TLS 1.2, by their standard names, such as `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256`. */
  readonly cipherSuites?: readonly string[] | undefined;
  /** Default `TLSv1.2`. */
  readonly minVersion?: TlsVersion | undefined;
  /** Default `TLSv1.3`. */
  readonly maxVersion?: TlsVersion | undefined;
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';

/** Whether there is a certificate to serve secure URLs with. */
export const hasCertificate = ({ cert, key }: TlsSettings): boolean => cert !== undefined || key !== undefined;

/** Whether incoming connections must present a certificate. */
export const requiresCertificates = ({ ca, requestCert = false }: TlsSettings): boolean =>
  requestCert || ca !== undefined;
