/**
 * How one side of a member, its clients' or its peers', uses TLS: what it presents, and which certificates it accepts.
 *
 * Files may be replaced at any time. Connections that begin afterwards use the new ones.
 */
import type { FileOrContent } from '../file-backed.js';

export interface TlsSettings {
  /** The certificate, followed by the intermediate ones that others need to verify it. */
  readonly cert?: FileOrContent | undefined;
  /** The private key of `cert`. */
  readonly key?: FileOrContent | undefined;
  /**
   * The CAs that must have signed the certificates of others. If it is set, whoever connects must present such
   * a certificate.
   */
  readonly ca?: FileOrContent | undefined;
  /**
   * Requires a certificate from whoever connects, signed by `ca`, or else by a CA that this system trusts. For
   * clients, its common name then counts as the name of a user.
   */
  readonly requestCert?: boolean | undefined;
  /** A list of revoked certificates (CRL). */
  readonly crl?: FileOrContent | undefined;
  /** If set, a certificate is accepted only if its common name is in this list. */
  readonly allowedCommonNames?: readonly string[] | undefined;
  /** If set, a certificate is accepted only if it is valid for a host name or address in this list. */
  readonly allowedHosts?: readonly string[] | undefined;
  /** What this member presents when it connects to others, if not `cert`. */
  readonly clientCert?: FileOrContent | undefined;
  /** The private key of `clientCert`. */
  readonly clientKey?: FileOrContent | undefined;
  /** Accepts a peer's certificate from any address. Otherwise, the hosts in the certificate must fit the address. */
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

/** Whether whoever connects must present a certificate. */
export const requiresCertificates = ({ ca, requestCert = false }: TlsSettings): boolean =>
  requestCert || ca !== undefined;
