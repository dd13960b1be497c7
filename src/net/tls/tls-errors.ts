/** Formats handshake errors as Go does, because operators know them from etcd's log. */

import { errorText } from '../../base/error-text.js';

export type TlsError = NodeJS.ErrnoException & { readonly reason?: string };

const notTls = 'tls: first record does not look like a TLS handshake';
const handshakeTexts: Readonly<Record<string, string>> = {
  ERR_SSL_HTTP_REQUEST: notTls,
  ERR_SSL_WRONG_VERSION_NUMBER: notTls,
  ERR_SSL_NO_APPLICATION_PROTOCOL: 'tls: client requested unsupported application protocols',
  ERR_SSL_UNSUPPORTED_PROTOCOL: 'tls: client offered only unsupported versions',
  ERR_SSL_NO_SHARED_CIPHER: 'tls: no cipher suite supported by both client and server',
  ERR_SSL_ECC_CERT_NOT_FOR_SIGNING:
    'tls: the key usage of an ECDSA certificate must include digitalSignature in TLS 1.2',
  ERR_SSL_WRONG_CURVE: 'tls: the certificate key uses an unsupported curve',
  ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE: 'remote error: tls: bad certificate',
  ERR_SSL_SSLV3_ALERT_HANDSHAKE_FAILURE: 'remote error: tls: handshake failure',
  ERR_SSL_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE: 'remote error: tls: unsupported certificate',
  ERR_SSL_TLSV1_ALERT_DECODE_ERROR: 'remote error: tls: error decoding message',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN: 'remote error: tls: unknown certificate',
  ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED: 'remote error: tls: expired certificate',
  ERR_SSL_TLSV1_ALERT_UNKNOWN_CA: 'remote error: tls: unknown certificate authority',
  ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED: 'remote error: tls: certificate required',
};

/** OpenSSL 3.2 has renamed the alerts of `SSLV3` to `SSL/TLS`. */
const goTextOfCode = (code: string): string | undefined =>
  handshakeTexts[code.replace(/^ERR_SSL_SSL.TLS_/, 'ERR_SSL_SSLV3_')] ?? contextTexts[code];

const unknownCa = /^(UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)|.*SELF_SIGNED_CERT)/;

const contextTexts: Readonly<Record<string, string>> = {
  ERR_SSL_CA_MD_TOO_WEAK:
    'tls: the local certificate, or an intermediate one, is signed with SHA-1 or MD5, which are insecure',
  ERR_SSL_CA_KEY_TOO_SMALL:
    'tls: a CA in the local certificate chain has an insecure key: RSA needs at least 1024 bits',
};

/** Formats the error of an incoming handshake. */
export function tlsErrorText(error: TlsError): string {
  const { code = '', reason, message, syscall } = error;
  // Node also reports a plain disconnect as ECONNRESET, but without `syscall`.
  if (code === 'ECONNRESET') return syscall === undefined ? 'EOF' : errorText(error);
  return goTextOfCode(String(code)) ?? reason ?? message;
}

/** Formats the error of a connection that this member has opened. */
export function dialErrorText(error: TlsError): string {
  // An aborted dial throws a `DOMException`, whose code is a number.
  const code = String(error.code);
  if (unknownCa.test(code)) return 'tls: failed to verify certificate: x509: certificate signed by unknown authority';
  return goTextOfCode(code) ?? errorText(error);
}

/** Formats the error for a local certificate that OpenSSL rejects. */
export function contextErrorText(cause: unknown): string {
  const { code = '', message }: TlsError = cause instanceof Error ? cause : new Error(String(cause));
  return contextTexts[code] ?? message;
}
