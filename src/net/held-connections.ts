/**
 * Holds accepted connections until the port is served. An old connection with a buffered write request is closed
 * instead, because its client has probably timed out and sent newer writes elsewhere. Clients that send no request
 * before the server's preface, such as Go's, stay connected.
 */
import type { Socket } from 'node:net';

/** The default request timeout: any write may be in flight this long. */
const staleMs = 7_000;
const [tlsHandshake, prefaceBytes, frameHeadBytes, headersFrame] = [0x16, 24, 9, 1];

export class HeldConnections {
  readonly #held = new Map<Socket, { readonly sinceMs: number; readonly serve: () => void }>();

  get size(): number {
    return this.#held.size;
  }

  add(socket: Socket, serve: () => void): void {
    this.#held.set(socket, { sinceMs: performance.now(), serve });
    socket.on('error', () => socket.destroy()).on('close', () => this.#held.delete(socket));
  }

  release(): void {
    for (const [socket, { sinceMs, serve }] of this.#held) {
      if (performance.now() - sinceMs >= staleMs) this.#serveUnlessStaleWrite(socket, serve);
      else if (this.#held.delete(socket)) serve();
    }
  }

  #serveUnlessStaleWrite(socket: Socket, serve: () => void): void {
    const decide = () => {
      if (!this.#held.delete(socket) || socket.destroyed) return;
      const received: Buffer | null = socket.read();
      if (socket.readableEnded || (received !== null && mayContainWrite(received))) return void socket.destroy();
      if (received !== null) socket.unshift(received);
      serve();
    };
    // Data buffered in the kernel is read in the poll phase, which lies between two rounds of immediates.
    socket.read(0);
    setImmediate(() => setImmediate(decide));
  }

  close(): void {
    for (const socket of this.#held.keys()) socket.destroy();
  }
}

function mayContainWrite(bytes: Buffer): boolean {
  const method = bytes.toString('latin1', 0, 4);
  if (method !== 'PRI ') return method !== 'GET ' && bytes[0] !== tlsHandshake;
  for (let at = prefaceBytes; at + frameHeadBytes <= bytes.length; at += frameHeadBytes + bytes.readUIntBE(at, 3))
    if (bytes[at + 3] === headersFrame) return true;
  return false;
}
