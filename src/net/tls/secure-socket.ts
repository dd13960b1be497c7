/**
 * Opens TLS connections on which our own rules decide about the server's certificate, instead of OpenSSL's.
 *
 * Node still enforces the verdict: after a refusal, it destroys the socket before `secureConnect`, and sends nothing that
 * was written to it.
 */
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import type { Verdict } from './certificate-rules.js';
import { forgetSecret, noteSecret, sendAlert } from './tls-alert.js';

export interface SecureOptions extends ConnectionOptions {
  /** Verifies the server at the end of the handshake. Without it, Node's own rules apply. */
  readonly verifyPeer?: (socket: TLSSocket) => Verdict;
}

/** Replaces `connect` of `node:tls`. It resumes no session, because that would skip the certificate. */
export function connectSecurely({ verifyPeer, ...options }: SecureOptions): TLSSocket {
  if (verifyPeer === undefined) return connect(options);
  // Bun has decided before it emits `secure`. There, a certificate must pass Bun's rules and `checkServerIdentity`.
  if ('bun' in process.versions) return connect({ ...options, session: undefined, rejectUnauthorized: true });
  let error: Error | undefined = new Error('tls: the certificate was not verified');
  const socket = connect({
    ...options,
    session: undefined,
    rejectUnauthorized: true,
    checkServerIdentity: () => error,
  });
  socket.on('keylog', (line) => noteSecret(socket, 'client', line));
  socket.prependOnceListener('secure', () => {
    const verdict = verifyPeer(socket);
    error = verdict.ok ? undefined : new Error(verdict.error);
    if (!verdict.ok) sendAlert(socket, 'client', verdict.alert);
    forgetSecret(socket);
    // Node asks this for OpenSSL's verdict next, and has no public way to overrule it. Should Node ever stop asking,
    // a certificate has to pass both sets of rules, because `checkServerIdentity` returns our verdict too.
    Reflect.get(socket, '_handle').verifyError = () => error;
  });
  return socket;
}
