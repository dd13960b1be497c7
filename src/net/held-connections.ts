/**
 * Holds accepted connections until the port is served. An old connection with a buffered write request is closed
 * instead, because its client has probably timed out and sent newer writes elsewhere. Clients that send no request
 * before the server's preface, such as Go's, stay connected.
 */
import type { Socket } from 'node:net';
import { tlsHandshake } from './tls/client-hello.js';

/** The default request timeout: any write may be in flight this long. */
const staleMs = 7_000;
/** The size of the largest TLS record. */
const examinedBytesMax = 5 + 16_384;
const [prefaceBytes, frameHeadBytes, headersFrame] = [24, 9, 1];

interface Held {
  readonly sinceMs: number;
  readonly serve: () => void;
  /** How many of its bytes `releaseIf` has examined. */
  seenBytes: number;
}

export class HeldConnections {
  readonly #held = new Map<Socket, Held>();

  get size(): number {
    return this.#held.size;
  }

  add(socket: Socket, serve: () => void): void {
    this.#held.set(socket, { sinceMs: performance.now(), serve, seenBytes: 0 });
    socket.on('error', () => socket.destroy()).on('close', () => this.#held.delete(socket));
  }

  release(): void {
    for (const [socket, { sinceMs, serve }] of this.#held) {
      if (performance.now() - sinceMs >= staleMs) this.#serveUnlessStaleWrite(socket, serve);
      else if (this.#held.delete(socket)) serve();
    }
  }

  /** Releases the connections whose first bytes `matches` accepts. Call it repeatedly, because bytes arrive later. */
  releaseIf(matches: (received: Buffer) => boolean): void {
    for (const [socket, held] of this.#held) {
      // Each read makes Node take more from the kernel, so a connection that has sent enough is left alone.
      if (held.seenBytes >= examinedBytesMax) continue;
      socket.read(0);
      if (socket.readableLength === held.seenBytes || socket.destroyed) continue;
      const received = peek(socket);
      held.seenBytes = received.length;
      if (matches(received) && this.#held.delete(socket)) held.serve();
    }
  }

  #serveUnlessStaleWrite(socket: Socket, serve: () => void): void {
    const decide = () => {
      if (!this.#held.delete(socket) || socket.destroyed) return;
      const received = peek(socket);
      if (socket.readableEnded || (received.length > 0 && mayContainWrite(received))) return void socket.destroy();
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

/** Returns all buffered input, and leaves it buffered. Without a size, `read` returns only the first chunk on Node 26. */
function peek(socket: Socket): Buffer {
  const received: Buffer | null = socket.read(socket.readableLength);
  if (received !== null) socket.unshift(received);
  return received ?? Buffer.alloc(0);
}

/** The path of the HTTP/1 request in `bytes`, if that is a GET or a HEAD. */
export const readPathOf = (bytes: Buffer): string | undefined =>
  /^(?:GET|HEAD) (\/[^ ?]*)[ ?]/.exec(bytes.toString('latin1', 0, 256))?.[1];

function mayContainWrite(bytes: Buffer): boolean {
  const method = bytes.toString('latin1', 0, 4);
  if (method !== 'PRI ') return method !== 'GET ' && bytes[0] !== tlsHandshake;
  for (let at = prefaceBytes; at + frameHeadBytes <= bytes.length; at += frameHeadBytes + bytes.readUIntBE(at, 3))
    if (bytes[at + 3] === headersFrame) return true;
  return false;
}
