/**
 * Connections that wait until their port is served. They are read meanwhile, because that is the only way to notice that a
 * client has given up. Its request must not run minutes later, after it has made newer ones elsewhere.
 */
import type { Socket } from 'node:net';

/** A connection whose bytes would exceed this total is closed. */
const heldBytesMax = 16 << 20;

export class HeldConnections {
  /** For each connection, the function that passes it on. */
  readonly #releases = new Map<Socket, () => void>();
  #bytes = 0;

  get size(): number {
    return this.#releases.size;
  }

  /** When `begin` is called, the socket delivers all its bytes again. */
  add(socket: Socket, begin: () => void): void {
    const chunks: Buffer[] = [];
    const close = () => socket.destroy();
    const read = () => {
      for (let chunk: Buffer | null = socket.read(); chunk !== null; chunk = socket.read()) {
        chunks.push(chunk);
        this.#bytes += chunk.length;
        if (this.#bytes > heldBytesMax) close();
      }
    };
    const forget = () => {
      this.#releases.delete(socket);
      socket.off('readable', read).off('end', close).off('close', forget);
      for (const { length } of chunks.splice(0)) this.#bytes -= length;
    };
    socket.on('readable', read).on('end', close).on('close', forget).on('error', close);
    this.#releases.set(socket, () => {
      const received = Buffer.concat(chunks);
      forget();
      if (socket.destroyed) return;
      if (received.length > 0) socket.unshift(received);
      begin();
    });
  }

  release(): void {
    for (const release of this.#releases.values()) release();
  }

  close(): void {
    for (const socket of this.#releases.keys()) socket.destroy();
  }
}
