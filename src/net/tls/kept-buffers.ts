/**
 * Limits the memory that TLS connections keep after they have carried large messages.
 *
 * Node passes encrypted bytes through a ring of buffers in each direction (`NodeBIO`). It allocates them as large as one
 * read or write, and keeps two of each ring until the connection closes. Smaller writes would slow large responses.
 *
 * So the buffers are counted. If they exceed their room, the connections that have not needed theirs for longest are
 * closed as at a shutdown: their requests in flight are answered first. A client that is still in use connects again,
 * with small buffers.
 */
import type { Duplex } from 'node:stream';

/** The basic cost of a connection covers reads and writes up to this size. */
const smallBytesMax = 8192;
const buffersPerRing = 2;

interface Holder {
  /** Closes the connection gracefully. */
  readonly leave: () => void;
  isLeaving: boolean;
}

export class KeptBuffers {
  readonly #roomBytes: () => number;
  readonly #closed: () => void;
  /** What each connection keeps, in the order of their last large read or write. */
  readonly #kept = new Map<Holder, number>();
  #totalBytes = 0;

  constructor(roomBytes: () => number, closed: () => void) {
    this.#roomBytes = roomBytes;
    this.#closed = closed;
  }

  /** Observes a TLS socket below its stream, which joins the writes that have had to wait. */
  observe(socket: Duplex, beneath: { readonly bytesRead: number }, leave: () => void): void {
    const holder: Holder = { leave, isLeaving: false };
    const largest = { read: 0, write: 0 };
    const carried = (way: keyof typeof largest, bytes: number) => {
      if (bytes <= smallBytesMax || socket.destroyed || holder.isLeaving) return;
      largest[way] = Math.max(largest[way], bytes);
      this.#count(holder, buffersPerRing * (largest.read + largest.write));
    };
    const { push, _write: write, _writev: writev } = socket;
    let readBytes = beneath.bytesRead;
    socket.push = (chunk, encoding) => {
      const before = readBytes;
      readBytes = beneath.bytesRead;
      carried('read', readBytes - before);
      return push.call(socket, chunk, encoding);
    };
    socket._write = (chunk, encoding, done) => {
      carried('write', chunk.length);
      write.call(socket, chunk, encoding, done);
    };
    if (writev)
      socket._writev = (chunks, done) => {
        carried('write', socket.writableLength);
        writev.call(socket, chunks, done);
      };
    socket.once('close', () => this.#forget(holder));
    this.shed();
  }

  /** Closes connections until the rest fit. The last one stays, so that a response of any size can be sent. */
  shed(): void {
    const roomBytes = this.#roomBytes();
    if (this.#totalBytes <= roomBytes) return;
    for (const holder of this.#kept.keys()) {
      if (this.#totalBytes <= roomBytes || this.#kept.size === 1) return;
      this.#forget(holder);
      holder.isLeaving = true;
      // This may run within a read or a write of a connection.
      queueMicrotask(holder.leave);
      this.#closed();
    }
  }

  #count(holder: Holder, bytes: number): void {
    const before = this.#totalBytes;
    this.#forget(holder);
    this.#kept.set(holder, bytes);
    this.#totalBytes += bytes;
    if (this.#totalBytes > before) this.shed();
  }

  #forget(holder: Holder): void {
    this.#totalBytes -= this.#kept.get(holder) ?? 0;
    this.#kept.delete(holder);
  }
}
