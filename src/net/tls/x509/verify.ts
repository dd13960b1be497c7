/**
 * Verifies a certificate by the rules of Go's `crypto/x509`, which are those of etcd.
 *
 * OpenSSL is both stricter and laxer. It tries only one issuer per name, and checks the key usage and the Netscape type
 * of the leaf. But it accepts CAs without basic constraints, and keys that Go does not know.
 *
 * Here, every path from the leaf to a trusted certificate is tried, and one path that meets all rules is enough.
 * `tests/differential/certificates.test.js` compares the results with Go's.
 */
import { quote } from '../../../base/text/go-text.js';
import { checkNameConstraints } from './name-constraints.js';
import type { Certificate } from './parse.js';
import { hasValidPolicies } from './policies.js';

/** Certificates by their subject. */
export class CertificatePool {
  readonly #bySubject = new Map<string, Certificate[]>();

  constructor(certificates: Iterable<Certificate>) {
    for (const each of certificates)
      if (!this.has(each)) this.#bySubject.set(each.subject.id, [...this.#withSubject(each.subject.id), each]);
  }

  has({ subject, raw }: Certificate): boolean {
    return this.#withSubject(subject.id).some((each) => each.raw.equals(raw));
  }

  /** Returns the certificates whose subject matches the issuer's name. Key identifiers affect only the order. */
  issuersOf({ issuer, issuerKeyId = '' }: Certificate): readonly Certificate[] {
    const rank = ({ keyId = '' }: Certificate) => (keyId === issuerKeyId ? 0 : keyId && issuerKeyId ? 2 : 1);
    return this.#withSubject(issuer.id).toSorted((a, b) => rank(a) - rank(b));
  }

  #withSubject(id: string): readonly Certificate[] {
    return this.#bySubject.get(id) ?? [];
  }
}

export interface VerifyOptions {
  readonly trusted: CertificatePool;
  /** The other certificates that the peer sent with the leaf. */
  readonly intermediates: CertificatePool;
  readonly purpose: keyof typeof purposeIds;
  readonly nowMs: number;
}

export interface ChainError {
  readonly kind: 'unknownCa' | 'expired' | 'invalid';
  /** The error, in Go's wording. */
  readonly error: string;
}

const purposeIds = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;
const anyPurpose = '2.5.29.37.0';
/** Limits the work that untrusted certificates can cause. */
const issuersTriedMax = 100;

const invalid = (text: string): ChainError => ({ kind: 'invalid', error: `x509: ${text}` });

/** Verifies the leaf's chain, but not its host names. Returns undefined if it is valid. */
export function verifyChain(leaf: Certificate, options: VerifyOptions): ChainError | undefined {
  const leafError = checkCertificate(leaf, options.nowMs);
  if (leafError !== undefined) return leafError;
  if (options.trusted.has(leaf)) return checkPath([leaf], options);
  const search = new PathSearch(options);
  search.extend(leaf, [leaf]);
  const errors = search.paths.map((path) => checkPath(path, options));
  return errors.includes(undefined) ? undefined : (errors[0] ?? search.lastError);
}

class PathSearch {
  /** The paths found so far, each from the leaf to a trusted certificate. */
  readonly paths: (readonly Certificate[])[] = [];
  /** Why the last attempt has failed. */
  lastError: ChainError = { kind: 'unknownCa', error: unknownCa };
  #tried = 0;

  constructor(readonly options: VerifyOptions) {}

  /** Extends `path`, which ends with `child`, with every possible issuer. */
  extend(child: Certificate, path: readonly Certificate[]): void {
    const { trusted, intermediates, nowMs } = this.options;
    const candidates = [
      ...trusted.issuersOf(child).map((issuer) => ({ issuer, isTrusted: true })),
      ...intermediates.issuersOf(child).map((issuer) => ({ issuer, isTrusted: false })),
    ];
    for (const { issuer, isTrusted } of candidates) {
      if (++this.#tried > issuersTriedMax) {
        this.lastError = invalid('signature check attempts limit reached while verifying certificate chain');
        return;
      }
      if (path.some((each) => isSameEntity(each, issuer))) continue;
      const signatureError = checkSignedBy(child, issuer);
      if (signatureError !== undefined) {
        if (this.lastError.error === unknownCa) this.lastError = unknownCaError(signatureError, issuer);
        continue;
      }
      const error = checkCertificate(issuer, nowMs) ?? checkCa(issuer, path.length - 1, isTrusted);
      if (error !== undefined) this.lastError = error;
      else if (isTrusted) this.paths.push([...path, issuer]);
      else this.extend(issuer, [...path, issuer]);
    }
  }
}

const unknownCa = 'x509: certificate signed by unknown authority';

function unknownCaError(reason: string, { subject, serial }: Certificate): ChainError {
  const candidate = `candidate authority certificate ${quote(subject.commonName || `serial:${serial}`)}`;
  const error = `${unknownCa} (possibly because of ${quote(reason)} while trying to verify ${candidate})`;
  return { kind: 'unknownCa', error };
}

/** Whether two certificates identify the same entity. This detects loops among cross-signed CAs. */
const isSameEntity = (a: Certificate, b: Certificate): boolean =>
  a.subject.id === b.subject.id &&
  a.key.encoded.equals(b.key.encoded) &&
  a.alternativeNames?.id === b.alternativeNames?.id;

function checkSignedBy(child: Certificate, issuer: Certificate): string | undefined {
  // Certificates before X.509 v3 have no basic constraints, so they count as CAs.
  const isCa = issuer.basicConstraints?.isCa ?? issuer.version < 3;
  if (isCa && issuer.mayNotSignCertificates !== true) return issuer.key.checkSignature(child.signature);
  return 'x509: invalid signature: parent certificate cannot sign this kind of certificate';
}

/** Checks the rules that apply to each certificate in a path, including the trust anchor. */
function checkCertificate(certificate: Certificate, nowMs: number): ChainError | undefined {
  const { hasUnknownCritical, notBeforeMs, notAfterMs } = certificate;
  if (hasUnknownCritical) return invalid('unhandled critical extension');
  if (nowMs >= notBeforeMs && nowMs <= notAfterMs) return undefined;
  const formatTime = (ms: number) => new Date(ms).toISOString().replace(/\.\d+/, '');
  const limit = nowMs < notBeforeMs ? `before ${formatTime(notBeforeMs)}` : `after ${formatTime(notAfterMs)}`;
  const error = `x509: certificate has expired or is not yet valid: current time ${formatTime(nowMs)} is ${limit}`;
  return { kind: 'expired', error };
}

function checkCa(issuer: Certificate, intermediatesBelow: number, isTrusted: boolean): ChainError | undefined {
  const { isCa = false, intermediatesMax = intermediatesBelow } = issuer.basicConstraints ?? {};
  if (!isTrusted && !isCa) return invalid('certificate is not authorized to sign other certificates');
  if (intermediatesBelow > intermediatesMax) return invalid('too many intermediates for path length constraint');
  return undefined;
}

/** Checks the rules that apply to the entire path. */
function checkPath(path: readonly Certificate[], { purpose }: VerifyOptions): ChainError | undefined {
  if (!hasValidPolicies(path)) return invalid('no valid chains built: 1 candidate chains with invalid policies');
  const allowsPurpose = ({ purposes = [] }: Certificate) =>
    purposes.length === 0 || purposes.includes(anyPurpose) || purposes.includes(purposeIds[purpose]);
  if (!path.every(allowsPurpose)) return invalid('certificate specifies an incompatible key usage');
  for (const [at, { nameConstraints }] of path.entries()) {
    if (nameConstraints === undefined) continue;
    for (const { alternativeNames } of path.slice(0, at)) {
      const error = alternativeNames && checkNameConstraints(alternativeNames, nameConstraints);
      if (error !== undefined)
        return invalid(`a root or intermediate certificate is not authorized to sign for this name: ${error}`);
    }
  }
  return undefined;
}
