/**
 * Opens TLS connections that verify the server's certificate by our rules instead of OpenSSL's.
 *
 * Node still enforces the result: after a rejection, it destroys the socket before `secureConnect`, and sends nothing
 * that was written to it.
 */
import { type ConnectionOptions, connect, type TLSSocket } from 'node:tls';
import type { VerifyResult } from './certificate-rules.js';
import { forgetSecret, recordSecret, sendAlert } from './tls-alert.js';

export interface SecureOptions extends ConnectionOptions {
  /** Verifies the server at the end of the handshake. Without it, Node's own rules apply. */
  readonly verifyPeer?: (socket: TLSSocket) => VerifyResult;
}

/** Replaces `connect` of `node:tls`. Sessions are never resumed, because that would skip certificate verification. */
export function connectSecurely({ verifyPeer, ...options }: SecureOptions): TLSSocket {
  if (verifyPeer === undefined) return connect(options);
  // Bun verifies before it emits `secure`, so a certificate must pass both Bun's rules and `checkServerIdentity`.
  if ('bun' in process.versions) return connect({ ...options, session: undefined, rejectUnauthorized: true });
  let result: VerifyResult | undefined;
  const verify = (): Error | undefined => {
    if (result === undefined) {
      result = verifyPeer(socket);
      if (!result.ok) sendAlert(socket, 'client', result.alert);
      forgetSecret(socket);
    }
    return result.ok ? undefined : new Error(result.error);
  };
  const socket = connect({ ...options, session: undefined, rejectUnauthorized: true, checkServerIdentity: verify });
  socket.on('keylog', (line) => recordSecret(socket, 'client', line));
  // Override the internal method from which Node gets OpenSSL's result, because there is no public API. If Node changes
  // these internals, this fails safe: both OpenSSL's rules and `checkServerIdentity` apply.
  socket.prependOnceListener('secure', () => {
    const error = verify();
    Reflect.set(Object(Reflect.get(socket, '_handle')), 'verifyError', () => error);
  });
  return socket;
}
