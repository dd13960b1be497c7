/** Decides whether the certificates of the other side of a connection are accepted. The errors are etcd's. */
import type { Bytes } from '../../base/bytes.js';
import { faultText } from '../../base/fault.js';
import { quote } from '../../base/go-text.js';
import { FileBacked } from '../file-backed.js';
import type { Chain } from './presented-chain.js';
import { type RevokedSerials, revokedSerials, serialText } from './revocation-list.js';
import type { Alert } from './tls-alert.js';
import type { TlsSettings } from './tls-settings.js';
import { hostFault } from './x509/hosts.js';
import { type Certificate, parseCertificate } from './x509/parse.js';
import { rsaBitsMax } from './x509/public-key.js';
import { CertificatePool, chainFault } from './x509/verify.js';

export type Verdict = { readonly ok: true; readonly leaf: Certificate } | Refusal;

export interface Refusal {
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

const refusal = (error: string, alert: Alert = 'badCertificate'): Refusal => ({ ok: false, error, alert });
const alerts = { unknownCa: 'unknownCa', expired: 'expiredCertificate', invalid: undefined } as const;

export function checkChain(chain: Chain, { trusted, host, isAllowed, revocations }: CertificateRules): Verdict {
  const owner = host === undefined ? 'client' : 'server';
  let certificates: readonly Certificate[];
  try {
    certificates = chain.map(parseCertificate);
  } catch (cause) {
    return refusal(`tls: failed to parse ${owner} certificate: ${faultText(cause)}`, 'decodeError');
  }
  const [leaf, ...others] = certificates;
  if (leaf === undefined) return refusal(`tls: ${owner} didn't provide a certificate`, 'certificateRequired');
  if (certificates.some(({ key }) => key.rsaBits > rsaBitsMax))
    return refusal(`tls: ${owner} sent certificate containing RSA key larger than ${rsaBitsMax} bits`);
  const intermediates = new CertificatePool(others);
  const fault = chainFault(leaf, { trusted, intermediates, purpose: owner, nowMs: Date.now() });
  const error = (host === undefined ? undefined : hostFault(leaf, host)) ?? fault?.error;
  if (error !== undefined)
    return refusal(
      `tls: failed to verify certificate: ${error}`,
      fault && owner === 'client' ? alerts[fault.kind] : undefined,
    );
  if (leaf.key.fault !== undefined)
    return refusal(`tls: ${owner} certificate cannot be used: ${leaf.key.fault}`, 'unsupportedCertificate');
  const unwanted = isAllowed(leaf)
    ? revocations?.refusalOf(certificates, trusted)
    : 'client certificate authentication failed';
  return unwanted === undefined ? { ok: true, leaf } : { ...refusal(unwanted), leaf };
}

/**
 * Returns a predicate that checks a certificate against the allowed common names or hosts. Throws etcd's error if both
 * lists are set.
 */
export function allowanceOf({ allowedCommonNames: names = [], allowedHosts: hosts = [] }: TlsSettings) {
  const shown = (texts: readonly string[]) => `[${texts.map(quote).join(' ')}]`;
  if (names.length > 0 && hosts.length > 0) {
    const given = `cns=${shown(names)}, hostnames=${shown(hosts)}`;
    throw new Error(`AllowedCNs and AllowedHostnames are mutually exclusive (${given})`);
  }
  return (certificate: Certificate): boolean => {
    if (names.length > 0) return names.includes(certificate.subject.commonName);
    return hosts.length === 0 || hosts.some((host) => hostFault(certificate, host) === undefined);
  };
}

const isRoot = ({ issuer, subject, keyId, issuerKeyId = keyId }: Certificate): boolean =>
  issuer.id === subject.id && issuerKeyId === keyId;

/** A certificate revocation list, reloaded when its file changes. */
export class Revocations {
  readonly #serials: FileBacked<RevokedSerials> | undefined;

  /** Throws if the file cannot be read. Later errors go to `failed`, and the previous list stays in use. */
  constructor({ crl }: TlsSettings, failed: (cause: unknown) => void) {
    if (crl === undefined) return;
    this.#serials = new FileBacked([crl], ([list]) => revokedSerials(list as Bytes), failed);
  }

  /**
   * Checks all certificates that a client has sent. Returns etcd's error, or undefined.
   *
   * As in etcd, a serial number matches whoever has issued it. But OpenSSL also sends CAs from its CA file, and their
   * numbers often equal a leaf's. So a trusted CA is revoked only by the CA above it, and a root never is.
   */
  refusalOf(certificates: readonly Certificate[], trusted: CertificatePool): string | undefined {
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
