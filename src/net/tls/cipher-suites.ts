/**
 * Maps Go's cipher suite names, which `--cipher-suites` takes, to OpenSSL's.
 *
 * They apply to TLS 1.2. As in Go, all suites of TLS 1.3 are always offered.
 */
import { quote } from '../../base/text/go-text.js';
import type { TlsSettings } from './tls-settings.js';

/** Marks RC4 and 3DES suites, which OpenSSL has dropped. Their names are accepted, as in Go, but never offered. */
const unsupported = '';

const tls13Suites = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256'] as const;

/** Go's default cipher suites. */
const defaultSuites = {
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
};

const openSslNames: Readonly<Record<string, string>> = {
  ...Object.fromEntries(tls13Suites.map((name) => [name, name])),
  ...defaultSuites,
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: 'ECDHE-ECDSA-AES128-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: 'ECDHE-RSA-AES128-SHA256',
  TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  TLS_RSA_WITH_AES_256_CBC_SHA: 'AES256-SHA',
  TLS_RSA_WITH_AES_128_CBC_SHA256: 'AES128-SHA256',
  TLS_RSA_WITH_AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  TLS_RSA_WITH_AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  TLS_RSA_WITH_3DES_EDE_CBC_SHA: unsupported,
  TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA: unsupported,
  TLS_RSA_WITH_RC4_128_SHA: unsupported,
  TLS_ECDHE_ECDSA_WITH_RC4_128_SHA: unsupported,
  TLS_ECDHE_RSA_WITH_RC4_128_SHA: unsupported,
};

/** Returns etcd's error if a name is unknown. */
export function checkCipherSuites(names: readonly string[]): string | undefined {
  const unknown = names.find((name) => !Object.hasOwn(openSslNames, name));
  return unknown === undefined ? undefined : `unexpected TLS cipher suite ${quote(unknown)}`;
}

/** Returns the `ciphers` option of `node:tls`. Throws if a name is unknown. */
export function openSslCiphers(names: readonly string[]): string {
  const error = checkCipherSuites(names);
  if (error !== undefined) throw new Error(error);
  const chosen = names.length === 0 ? Object.values(defaultSuites) : names.map((name) => openSslNames[name]);
  return [...new Set([...tls13Suites, ...chosen])].filter((name) => name !== unsupported).join(':');
}

const http2Suites = ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'] as const;

/** Throws unless a TLS 1.2 suite that HTTP/2 requires is enabled, because some clients could not connect. */
export function checkHttp2Ciphers({ cipherSuites = [], minVersion }: TlsSettings): void {
  const isValid = cipherSuites.length === 0 || http2Suites.some((name) => cipherSuites.includes(name));
  if (isValid || minVersion === 'TLSv1.3') return;
  const needed = `need at least one of ${http2Suites.join(' or ')}`;
  throw new Error(`http2: TLSConfig.CipherSuites is missing an HTTP/2-required AES_128_GCM_SHA256 cipher (${needed})`);
}
