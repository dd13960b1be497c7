/** When certificates expire, in seconds since 1970: those in a program's files, and those that a server presents. */
import type { TLSSocket } from 'node:tls';
import { silentLogger } from '../../base/logger.js';
import { FileBacked } from '../file-backed.js';
import { HttpRoute } from '../http-route.js';
import { peerAddress } from '../peers/peer-url.js';
import { readCas, readKeyPair } from './certificate-files.js';
import { SecureDialing } from './secure-dialing.js';
import type { TlsSettings } from './tls-settings.js';
import { type Certificate, parseCertificate } from './x509/parse.js';
import { readPem } from './x509/pem.js';

/** Undefined if there is no such file. */
export interface Expiry {
  /** The first of the certificate and its intermediate ones to expire. */
  readonly cert: number | undefined;
  readonly ca: number | undefined;
}

/**
 * Follows the files by the same rule as connections do: until a new certificate fits its key, the previous one counts.
 * Throws if the files cannot be used at first.
 */
export function followExpiry({ cert, key, ca }: Pick<TlsSettings, 'cert' | 'key' | 'ca'>): FileBacked<Expiry> {
  const named = (content: Uint8Array) => ({ name: 'the given file', content });
  const read = ([certificate, privateKey, bundle]: readonly (Uint8Array | undefined)[]): Expiry => {
    const pem = certificate && privateKey ? readKeyPair(named(certificate), named(privateKey)).cert : '';
    const chain = readPem(Buffer.from(pem)).blocks.map(({ bytes }) => parseCertificate(bytes));
    return {
      cert: chain.length === 0 ? undefined : Math.min(...chain.map(expiresAt)),
      ca: bundle && caExpiry(readCas(named(bundle)), chain),
    };
  };
  // Whoever makes connections with these files logs what is wrong with them.
  return new FileBacked([cert, key, ca], read, () => {});
}

const expiresAt = ({ notAfterMs }: Certificate): number => notAfterMs / 1000;

/**
 * A bundle may keep CAs that are no longer used, or already have the next one. So those count that have signed our
 * own chain. If none has, it is not known which are used, and the last to expire counts.
 */
function caExpiry(cas: readonly Certificate[], chain: readonly Certificate[]): number {
  const issuers = cas.filter(({ subject, key }) =>
    chain.some(({ issuer, signature }) => issuer.id === subject.id && key.signatureFault(signature) === undefined),
  );
  return Math.max(...(issuers.length > 0 ? issuers : cas).map(expiresAt));
}

/**
 * Makes a handshake and sends nothing. The server is not verified, because an expired certificate must be seen too.
 * Undefined if the handshake does not get as far.
 */
export async function presentedExpiry(url: string, tls: TlsSettings, timeoutMs: number): Promise<number | undefined> {
  try {
    const dialing = new SecureDialing({ ...tls, isSelfSigned: true }, silentLogger);
    const socket = (await new HttpRoute(peerAddress(url), { dialing }).dial(
      AbortSignal.timeout(timeoutMs),
    )) as TLSSocket;
    const { raw } = socket.getPeerCertificate();
    // Closing before our last message has left would make the server log a failed handshake.
    socket.end(() => socket.destroy());
    return expiresAt(parseCertificate(raw));
  } catch {
    return undefined;
  }
}
