/** Address and TLS identity of a connection. They are cached, because a closed socket no longer has them. */
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { joinHostPort } from '../base/addresses/ip.js';
import type { ConnectionInfo } from '../wire/connection-info.js';

const cache = new WeakMap<Duplex, ConnectionInfo>();

/** Detects a TLS socket without `instanceof`, which would load `node:tls` and its root certificates. */
export const isEncrypted = (socket: Duplex): socket is TLSSocket => (socket as Partial<TLSSocket>).encrypted === true;

export function connectionInfoOf(socket: Duplex): ConnectionInfo {
  const cached = cache.get(socket);
  if (cached !== undefined) return cached;
  const { remoteAddress, remotePort, localAddress, localPort } = socket instanceof Socket ? socket : {};
  const info = {
    // As in Go, `@` stands for no address.
    peer: addressText(remoteAddress, remotePort) ?? '@',
    local: addressText(localAddress, localPort),
    secure: isEncrypted(socket),
    commonName: undefined,
  };
  cache.set(socket, info);
  return info;
}

/** Records the common name of a client's certificate. Call this only after the certificate has passed all checks. */
export function setCommonName(socket: TLSSocket, commonName: string): void {
  cache.set(socket, { ...connectionInfoOf(socket), commonName });
}

/** Returns `127.0.0.1:51312`, or undefined if there is no address. */
function addressText(address: string | undefined, port = 0): string | undefined {
  // A socket that listens for IPv4 and IPv6 shows IPv4 clients as mapped addresses.
  return address === undefined ? undefined : joinHostPort(address.replace(/^::ffff:(?=\d+\.)/, ''), port);
}
