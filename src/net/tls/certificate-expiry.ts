/** Reads the expiry times, in Unix seconds, of local certificate files and of certificates that a server presents. */
import type { TLSSocket } from 'node:tls';
import { silentLogger } from '../../base/logger.js';
import { timerDelayMs } from '../../base/timers/timer-limit.js';
import { FileBacked } from '../file-backed.js';
import { HttpDialer } from '../http-dialer.js';
import { peerAddress } from '../peers/peer-url.js';
import { readCas, readKeyPair } from './certificate-files.js';
import { SecureDialing } from './secure-dialing.js';
import type { TlsSettings } from './tls-settings.js';
import { type Certificate, parseCertificate } from './x509/parse.js';
import { readPem } from './x509/pem.js';

/** Expiry times. A field is undefined if its file is not configured. */
export interface Expiry {
  /** The earliest expiry of the certificate and its intermediates. */
  readonly cert: number | undefined;
  readonly ca: number | undefined;
}

/**
 * Tracks expiry times as the files change. As for connections, the old certificate is used until the new one matches
 * its key. Throws if the files are invalid initially.
 */
export function trackExpiry({ cert, key, ca }: Pick<TlsSettings, 'cert' | 'key' | 'ca'>): FileBacked<Expiry> {
  const named = (content: Uint8Array) => ({ name: 'the given file', content });
  const read = ([certificate, privateKey, bundle]: readonly (Uint8Array | undefined)[]): Expiry => {
    const pem = certificate && privateKey ? readKeyPair(named(certificate), named(privateKey)).cert : '';
    const chain = readPem(Buffer.from(pem)).blocks.map(({ bytes }) => parseCertificate(bytes));
    return {
      cert: chain.length === 0 ? undefined : Math.min(...chain.map(expiresAt)),
      ca: bundle && caExpiry(readCas(named(bundle)), chain),
    };
  };
  // Ignore reload errors, because the code that uses these files for connections logs them.
  return new FileBacked([cert, key, ca], read, () => {});
}

const expiresAt = ({ notAfterMs }: Certificate): number => notAfterMs / 1000;

/**
 * Returns the expiry of the CAs that signed our own chain, because a bundle may also hold retired or future CAs. If
 * none signed it, returns the latest expiry in the bundle.
 */
function caExpiry(cas: readonly Certificate[], chain: readonly Certificate[]): number {
  const issuers = cas.filter(({ subject, key }) =>
    chain.some(({ issuer, signature }) => issuer.id === subject.id && key.checkSignature(signature) === undefined),
  );
  return Math.max(...(issuers.length > 0 ? issuers : cas).map(expiresAt));
}

/**
 * Reads a server's certificate expiry from a TLS handshake. Verification is off, so that expired certificates are
 * reported too. Returns undefined if no certificate arrives.
 */
export async function presentedExpiry(url: string, tls: TlsSettings, timeoutMs: number): Promise<number | undefined> {
  try {
    const dialing = new SecureDialing({ ...tls, isSelfSigned: true }, silentLogger);
    const socket = (await new HttpDialer(peerAddress(url), { dialing }).dial(
      AbortSignal.timeout(timerDelayMs(timeoutMs)),
    )) as TLSSocket;
    const { raw } = socket.getPeerCertificate();
    // Flush our last handshake message before closing, or the server logs a failed handshake.
    socket.end(() => socket.destroy());
    return expiresAt(parseCertificate(raw));
  } catch {
    return undefined;
  }
}
