/** Verifies a TLS peer's certificate chain, with etcd's error messages. */
import type { Bytes } from '../../base/bytes.js';
import { errorText } from '../../base/error-text.js';
import { quote } from '../../base/text/go-text.js';
import { FileBacked } from '../file-backed.js';
import type { Chain } from './presented-chain.js';
import { type RevokedSerials, revokedSerials, serialText } from './revocation-list.js';
import type { Alert } from './tls-alert.js';
import type { TlsSettings } from './tls-settings.js';
import { checkHostname } from './x509/hosts.js';
import { type Certificate, parseCertificate } from './x509/parse.js';
import { rsaBitsMax } from './x509/public-key.js';
import { CertificatePool, verifyChain } from './x509/verify.js';

export type VerifyResult = { readonly ok: true; readonly leaf: Certificate } | VerifyFailure;

export interface VerifyFailure {
  readonly ok: false;
  readonly error: string;
  readonly alert: Alert;
  /** The rejected certificate, if it was signed by a trusted CA. */
  readonly leaf?: Certificate;
}

export interface CertificateRules {
  readonly trusted: CertificatePool;
  /** Set if the other side is a server: the name or address that its certificate must be valid for. */
  readonly host?: string;
  readonly isAllowed: (leaf: Certificate) => boolean;
  readonly revocations?: Revocations;
}

const failure = (error: string, alert: Alert = 'badCertificate'): VerifyFailure => ({ ok: false, error, alert });
const alerts = { unknownCa: 'unknownCa', expired: 'expiredCertificate', invalid: undefined } as const;

export function checkChain(chain: Chain, { trusted, host, isAllowed, revocations }: CertificateRules): VerifyResult {
  const owner = host === undefined ? 'client' : 'server';
  let certificates: readonly Certificate[];
  try {
    certificates = chain.map(parseCertificate);
  } catch (cause) {
    return failure(`tls: failed to parse ${owner} certificate: ${errorText(cause)}`, 'decodeError');
  }
  const [leaf, ...others] = certificates;
  if (leaf === undefined) return failure(`tls: ${owner} didn't provide a certificate`, 'certificateRequired');
  if (certificates.some(({ key }) => key.rsaBits > rsaBitsMax))
    return failure(`tls: ${owner} sent certificate containing RSA key larger than ${rsaBitsMax} bits`);
  const intermediates = new CertificatePool(others);
  const chainError = verifyChain(leaf, { trusted, intermediates, purpose: owner, nowMs: Date.now() });
  const error = (host === undefined ? undefined : checkHostname(leaf, host)) ?? chainError?.error;
  if (error !== undefined)
    return failure(
      `tls: failed to verify certificate: ${error}`,
      chainError && owner === 'client' ? alerts[chainError.kind] : undefined,
    );
  if (leaf.key.error !== undefined)
    return failure(`tls: ${owner} certificate cannot be used: ${leaf.key.error}`, 'unsupportedCertificate');
  const rejection = isAllowed(leaf)
    ? revocations?.check(certificates, trusted)
    : 'client certificate authentication failed';
  return rejection === undefined ? { ok: true, leaf } : { ...failure(rejection), leaf };
}

/** Returns a predicate for the allowed common names or hosts. Throws etcd's error if both lists are set. */
export function allowListOf({ allowedCommonNames: names = [], allowedHosts: hosts = [] }: TlsSettings) {
  const formatList = (texts: readonly string[]) => `[${texts.map(quote).join(' ')}]`;
  if (names.length > 0 && hosts.length > 0) {
    const details = `cns=${formatList(names)}, hostnames=${formatList(hosts)}`;
    throw new Error(`AllowedCNs and AllowedHostnames are mutually exclusive (${details})`);
  }
  return (certificate: Certificate): boolean => {
    if (names.length > 0) return names.includes(certificate.subject.commonName);
    return hosts.length === 0 || hosts.some((host) => checkHostname(certificate, host) === undefined);
  };
}

const isRoot = ({ issuer, subject, keyId, issuerKeyId = keyId }: Certificate): boolean =>
  issuer.id === subject.id && issuerKeyId === keyId;

/** A certificate revocation list, reloaded when its file changes. */
export class Revocations {
  readonly #serials: FileBacked<RevokedSerials> | undefined;

  /** Throws if the file cannot be read. Later errors go to `onError`, and the previous list stays in use. */
  constructor({ crl }: TlsSettings, onError: (cause: unknown) => void) {
    if (crl === undefined) return;
    this.#serials = new FileBacked([crl], ([list]) => revokedSerials(list as Bytes), onError);
  }

  /**
   * Checks all certificates that a client has sent. Returns etcd's error, or undefined.
   *
   * As in etcd, serial numbers match regardless of issuer. But OpenSSL also sends CAs from its CA file, whose serials
   * often collide with a leaf's. So only its own issuer can revoke a trusted CA, and a root is never revoked.
   */
  check(certificates: readonly Certificate[], trusted: CertificatePool): string | undefined {
    const serials = this.#serials?.value;
    const isRevoked = (certificate: Certificate, at: number) => {
      const { serial, issuer } = certificate;
      const revokers = serials?.get(serialText(serial.toString(16)));
      if (revokers === undefined || (at > 0 && isRoot(certificate))) return false;
      return at === 0 || !trusted.has(certificate) || revokers.some((name) => issuer.id.endsWith(name));
    };
    const revoked = certificates.find(isRevoked)?.serial.toString(16);
    if (revoked === undefined) return undefined;
    return `transport: certificate serial ${revoked.length % 2 === 0 ? '' : '0'}${revoked} revoked`;
  }
}
