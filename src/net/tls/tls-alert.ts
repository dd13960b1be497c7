/**
 * Tells the other side of a handshake why its certificate is rejected.
 *
 * Node cannot reject a certificate during a handshake, and has no call that sends an alert. But it reports the end of
 * the handshake before it writes its own last messages. So the alert is written here, straight to the connection, and
 * takes their place. In TLS 1.3 it is encrypted with a secret from Node's `keylog` event, as the first record under
 * that secret.
 *
 * Source: RFC 8446, sections 5.2, 6 and 7.3.
 */
import { type CipherGCM, createCipheriv, createHmac } from 'node:crypto';
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';

const alertCodes = {
  handshakeFailure: 40,
  badCertificate: 42,
  unsupportedCertificate: 43,
  expiredCertificate: 45,
  unknownCa: 48,
  decodeError: 50,
  certificateRequired: 116,
} as const;

export type Alert = keyof typeof alertCodes;
export type Side = 'server' | 'client';

/** The traffic secret that encrypts each side's alert. A server has already sent `Finished`, but a client has not. */
const secretLabels = { server: 'SERVER_TRAFFIC_SECRET_0', client: 'CLIENT_HANDSHAKE_TRAFFIC_SECRET' } as const;
const secrets = new WeakMap<TLSSocket, Buffer>();

/** Saves the traffic secret that `sendAlert` needs. Call it for each `keylog` event. */
export function recordSecret(socket: TLSSocket, side: Side, line: Buffer): void {
  const [label, , secret = ''] = line.toString().trim().split(' ');
  if (label === secretLabels[side]) secrets.set(socket, Buffer.from(secret, 'hex'));
}

/** Drops the saved secret. Call it once verification is done. */
export function forgetSecret(socket: TLSSocket): void {
  secrets.delete(socket);
}

/** Sends a fatal alert. Call it only in the handshake's final event handler, and destroy the socket there too. */
export function sendAlert(socket: TLSSocket, side: Side, alert: Alert): void {
  const secret = secrets.get(socket);
  const suite = suites[socket.getCipher().standardName];
  if (secret !== undefined && suite !== undefined) writeRaw(socket, encryptAlert(alert, secret, suite));
  // In TLS 1.2, the server's records are still unencrypted at this point. The client's are not, so it sends no alert.
  else if (side === 'server' && socket.getProtocol() === 'TLSv1.2') {
    const description = alertCodes[alert === 'certificateRequired' ? 'handshakeFailure' : alert];
    writeRaw(socket, Buffer.of(recordType.alert, 3, 3, 0, 2, fatal, description));
  }
}

const recordType = { alert: 21, encryptAlert: 23 } as const;
const fatal = 2;
const tagBytes = 16;

interface Suite {
  readonly cipher: string;
  readonly keyBytes: number;
  readonly hash: string;
}

const suites: Readonly<Record<string, Suite>> = {
  TLS_AES_128_GCM_SHA256: { cipher: 'aes-128-gcm', keyBytes: 16, hash: 'sha256' },
  TLS_AES_256_GCM_SHA384: { cipher: 'aes-256-gcm', keyBytes: 32, hash: 'sha384' },
  TLS_CHACHA20_POLY1305_SHA256: { cipher: 'chacha20-poly1305', keyBytes: 32, hash: 'sha256' },
};

function encryptAlert(alert: Alert, secret: Buffer, { cipher, keyBytes, hash }: Suite): Buffer {
  const derive = (name: string, length: number) => {
    const label = Buffer.from(`tls13 ${name}`);
    const info = Buffer.of(0, length, label.length, ...label, 0, 1);
    return createHmac(hash, secret).update(info).digest().subarray(0, length);
  };
  const content = Buffer.of(fatal, alertCodes[alert], recordType.alert);
  const head = Buffer.of(recordType.encryptAlert, 3, 3, 0, content.length + tagBytes);
  const aead = createCipheriv(cipher, derive('key', keyBytes), derive('iv', 12)) as CipherGCM;
  aead.setAAD(head);
  return Buffer.concat([head, aead.update(content), aead.final(), aead.getAuthTag()]);
}

function writeRaw(socket: TLSSocket, record: Buffer): void {
  const raw = rawSocketOf(socket);
  if (raw !== socket) return void raw.write(record, () => {});
  try {
    writeSync(Reflect.get(socket, '_handle').fd, record);
  } catch {
    // The peer has disconnected, or this is Windows, where sockets have no descriptors.
  }
}

/** Returns the accepted socket beneath a TLS socket. Returns any other socket itself. */
export function rawSocketOf(socket: Socket): Socket {
  // Node has no public API for this.
  const raw: unknown = Reflect.get(socket, '_parent');
  return raw instanceof Socket ? raw : socket;
}
