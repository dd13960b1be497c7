/**
 * A member's self-signed certificate (`--auto-tls`, `--peer-auto-tls`), in `fixtures` in its data directory.
 *
 * It encrypts connections, but nobody can verify it without a copy of the file. As in etcd, existing files are reused
 * at startup. Unlike in etcd, an expired certificate is replaced.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Logger } from '../../base/logger.js';
import { selfSigned } from '../../net/tls/certificate.js';

const yearMs = 365 * 24 * 60 * 60 * 1000;

export interface SelfSignedOptions {
  readonly dataDir: string;
  readonly traffic: 'client' | 'peer' | 'proxy';
  /** The host names and addresses that the member listens on. */
  readonly hosts: readonly string[];
  readonly validityYears: number;
}

export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/** Returns the paths of the certificate and its key. */
export function ensureSelfSigned(options: SelfSignedOptions, log: Logger): CertificateFiles {
  const { dataDir, traffic, hosts, validityYears } = options;
  const dir = resolve(dataDir, 'fixtures', traffic);
  const files = { cert: join(dir, 'cert.pem'), key: join(dir, 'key.pem') };
  if (isUsable(files)) return files;
  if (validityYears === 0) {
    const error = 'selfSignedCertValidity is invalid,it should be greater than 0';
    log.warn('cannot generate cert', { error });
    throw new Error(error);
  }
  const notBefore = new Date();
  const notAfter = new Date(notBefore.getTime() + validityYears * yearMs);
  log.warn('automatically generate certificates', { 'certificate-validity-bound-not-after': notAfter.toISOString() });
  const pair = selfSigned({ organization: 'etcd', hosts, isCa: true, notBefore, notAfter });
  mkdirSync(dir, { recursive: true, mode: 0o700 });
  chmodSync(dir, 0o700);
  writeFileSync(files.cert, pair.cert);
  log.info('created cert file', { path: files.cert });
  writeFileSync(files.key, pair.key, { mode: 0o600 });
  log.info('created key file', { path: files.key });
  return files;
}

function isUsable({ cert, key }: CertificateFiles): boolean {
  try {
    const certificate = new X509Certificate(readFileSync(cert));
    const isValid = Date.parse(certificate.validTo) > Date.now();
    return isValid && certificate.checkPrivateKey(createPrivateKey(readFileSync(key)));
  } catch {
    return false;
  }
}
