/** The CAs that this system trusts, which apply where no file with CAs is configured. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import tls from 'node:tls';
import { type Certificate, parseCertificate } from './x509/parse.js';
import { readPem } from './x509/pem.js';

/** Source: Go's `crypto/x509`. Distributions keep the files in different places. */
const bundles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
];
const folders = ['/etc/ssl/certs', '/etc/pki/tls/certs'];

/** Returns the path of the system's file in PEM, or undefined if it has none. */
export function systemBundle(): string | undefined {
  return process.env.SSL_CERT_FILE || bundles.find((path) => existsSync(path));
}

/**
 * Returns the certificates in `bundle`, the content of that file, and in the system's folders. As in Go, what cannot be
 * read is skipped. If the system has no file and no folder is named, Node's own list applies.
 */
export function systemCas(bundle: Uint8Array | undefined): readonly Certificate[] {
  const named = process.env.SSL_CERT_DIR;
  const paths = (named ? named.split(delimiter) : folders).flatMap(pathsIn);
  const files = [...(bundle === undefined ? (named ? [] : nodeCas()) : [bundle]), ...paths.flatMap(contentOf)];
  const blocks = files.flatMap((file) => readPem(file).blocks).filter(({ label }) => label === 'CERTIFICATE');
  const distinct = new Map(blocks.map(({ bytes }) => [bytes.toString('latin1'), bytes]));
  return [...distinct.values()].flatMap((bytes) => orNone(() => [parseCertificate(bytes)]));
}

function nodeCas(): readonly Uint8Array[] {
  // Since Node 22.15, this list includes the CAs that `--use-system-ca` adds.
  const listed: readonly string[] = Reflect.get(tls, 'getCACertificates')?.() ?? tls.rootCertificates;
  return [Buffer.from(listed.join('\n')), ...contentOf(process.env.NODE_EXTRA_CA_CERTS ?? '')];
}

const pathsIn = (folder: string) => orNone(() => readdirSync(folder).map((name) => join(folder, name)));
const contentOf = (path: string) => orNone(() => [readFileSync(path)]);

function orNone<T>(read: () => readonly T[]): readonly T[] {
  try {
    return read();
  } catch {
    return [];
  }
}
