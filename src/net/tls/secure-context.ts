/** Builds a TLS context from certificate files, and rebuilds it when they change. */
import { constants, X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext } from 'node:tls';
import { FileBacked, type FileOrContent, pathOf } from '../file-backed.js';
import { readCas, readKeyPair } from './certificate-files.js';
import { openSslCiphers } from './cipher-suites.js';
import { systemBundle, systemCas } from './system-cas.js';
import { contextErrorText } from './tls-errors.js';
import type { TlsSettings } from './tls-settings.js';
import { type Certificate, parseCertificate } from './x509/parse.js';
import { readPem, writePem } from './x509/pem.js';
import { CertificatePool } from './x509/verify.js';

export interface ContextFiles {
  readonly cert: FileOrContent | undefined;
  readonly key: FileOrContent | undefined;
  /** If undefined, the system's CAs apply. */
  readonly ca?: FileOrContent | undefined;
  /** Whether the other side's certificate is verified. If not, the system's CAs are not read. */
  readonly verifies: boolean;
}

export interface TlsContext {
  readonly secureContext: SecureContext;
  readonly trusted: CertificatePool;
}

/**
 * Disables session resumption: no tickets, and no session cache. A resumed session would skip the checks of a
 * certificate that has expired or been revoked in the meantime.
 */
const secureOptions = () => constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

/** Loads a context, and throws if it is invalid. A failed reload calls `onError`, and keeps the previous context. */
export function reloadingContext(
  tls: TlsSettings,
  { cert, key, ca, verifies }: ContextFiles,
  onError: (cause: unknown) => void,
): FileBacked<TlsContext> {
  checkPairs(tls);
  const { cipherSuites = [], minVersion = 'TLSv1.2', maxVersion = 'TLSv1.3' } = tls;
  const protocolOptions = { ciphers: withSecurityLevel(openSslCiphers(cipherSuites)), minVersion, maxVersion };
  const usesSystem = verifies && ca === undefined;
  const named = (file: FileOrContent | undefined, content: Uint8Array) => ({
    name: pathOf(file) ?? 'the given text',
    content,
  });
  return new FileBacked(
    [cert, key, usesSystem ? systemBundle() : ca],
    ([certificate, privateKey, bundle]) => {
      const keyPair = certificate && privateKey && readKeyPair(named(cert, certificate), named(key, privateKey));
      const cas = usesSystem ? systemCas(bundle) : bundle ? readCas(named(ca, bundle)) : [];
      const trusted = new CertificatePool(cas);
      try {
        const secureContext = createSecureContext({
          ...(keyPair && { key: keyPair.key, cert: withRoot(keyPair.cert, trusted) }),
          ...protocolOptions,
          // OpenSSL advertises these CAs to clients and completes our own chain with them. We verify peers ourselves.
          ca: withoutCycles(cas).map(({ raw }) => writePem({ label: 'CERTIFICATE', bytes: raw })),
          secureOptions: secureOptions(),
          honorCipherOrder: true,
          allowPartialTrustChain: true,
        });
        return { secureContext, trusted };
      } catch (cause) {
        throw new Error(contextErrorText(cause), { cause });
      }
    },
    onError,
  );
}

/**
 * Appends the issuing root CA to a certificate without intermediates. OpenSSL would send that CA anyway, but it would
 * search for it and verify our own certificate in every handshake. Other chains are left to OpenSSL, which chooses
 * among several issuers by the current time.
 */
export function withRoot(cert: string, trusted: CertificatePool): string {
  if (readPem(Buffer.from(cert)).blocks.length > 1) return cert;
  const leaf = new X509Certificate(cert);
  const [issuer, ...others] = trusted.issuersOf(parseCertificate(leaf.raw));
  if (issuer === undefined || others.length > 0 || issuer.key.error !== undefined) return cert;
  const root = new X509Certificate(issuer.raw);
  return root.checkIssued(root) && leaf.checkIssued(root) && !leaf.checkIssued(leaf) ? cert + root.toString() : cert;
}

/**
 * Sets OpenSSL's security level to 1 through the TLS 1.2 cipher list, to allow 1024-bit RSA keys as Go does. Node 24
 * defaults to level 2.
 */
function withSecurityLevel(ciphers: string): string {
  // Bun has BoringSSL, which has no levels and rejects the setting.
  if ('bun' in process.versions) return ciphers;
  return /(^|:)(?!TLS_)/.test(ciphers) ? `${ciphers}:@SECLEVEL=1` : ciphers;
}

/** Removes CAs that cross-sign in a cycle, because `getPeerCertificate` would follow them forever. */
function withoutCycles(cas: readonly Certificate[]): readonly Certificate[] {
  // Check signatures only for CAs that another CA in the list could have issued. Most are plain roots.
  const signed = new Map(
    cas
      .filter((each) => cas.some((other) => other !== each && other.subject.id === each.issuer.id))
      .map((each) => [each, new X509Certificate(each.raw)]),
  );
  return cas.filter((certificate) => {
    const start = signed.get(certificate);
    if (start === undefined || start.checkIssued(start)) return true;
    const issuersOf = (child: X509Certificate) =>
      [...signed.values()].filter((each) => each !== child && child.checkIssued(each));
    const ancestors = new Set(issuersOf(start));
    for (const each of ancestors) for (const issuer of issuersOf(each)) ancestors.add(issuer);
    return !ancestors.has(start);
  });
}

/** Checks that certificates and keys are given in pairs, with etcd's error messages. */
function checkPairs({ cert, key, clientCert, clientKey }: TlsSettings): void {
  const describe = (file: FileOrContent | undefined) => (file === undefined ? '' : (pathOf(file) ?? 'given as text'));
  if ((cert === undefined) !== (key === undefined))
    throw new Error(`KeyFile and CertFile must both be present[key: ${describe(key)}, cert: ${describe(cert)}]`);
  if ((clientCert === undefined) === (clientKey === undefined)) return;
  const details = `key: ${describe(clientKey)}, cert: ${describe(clientCert)}]`;
  throw new Error(`ClientKeyFile and ClientCertFile must both be present or both absent: ${details}`);
}
