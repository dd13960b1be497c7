/**
 * Limits the memory that TLS connections keep after they have carried large messages.
 *
 * Node passes encrypted bytes through a ring of buffers in each direction (`NodeBIO`). It allocates them as large as one
 * read or write, and keeps two of each ring until the connection closes. Smaller writes would slow large responses.
 *
 * So the buffers are counted. If `buffer-policy.ts` finds that they cost too much, connections are closed as at a
 * shutdown: their requests in flight are answered first. A client that is still in use connects again, with small buffers.
 */
import { performance } from 'node:perf_hooks';
import type { Duplex } from 'node:stream';
import { type BufferHolder, BufferPolicy, type BufferUse, chooseToClose, type ProcessMemory } from './buffer-policy.js';

/** The memory that an idle TLS connection takes after messages of a few kilobytes, as measured on Linux. */
export const secureConnectionBytes = 96 * 1024;
/** That basic cost covers reads and writes up to this size. */
const smallBytesMax = 8192;
const buffersPerRing = 2;
const checkEveryMs = 50;
/** A trim takes longer in a large process, so the pause after a check is at least this many times its duration. */
const pauseFactor = 4;
/** A connection that takes longer to close may never do so, and others must then make up for it. */
const closingMsMax = 1000;

interface Holder extends BufferHolder {
  bytes: number;
  /** Closes the connection gracefully. */
  readonly leave: () => void;
  isLeaving: boolean;
}

export class KeptBuffers {
  readonly #roomBytes: () => number;
  readonly #closed: () => void;
  readonly #policy: BufferPolicy;
  readonly #nowMs: () => number;
  /** The connections that keep large buffers, in the order of their last large read or write. */
  readonly #kept = new Set<Holder>();
  /** When each connection was told to leave, for those that are still expected to. */
  readonly #closing = new Map<Holder, number>();
  #keptBytes = 0;
  #heldBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(roomBytes: () => number, closed: () => void, memory?: ProcessMemory, nowMs = () => performance.now()) {
    this.#roomBytes = roomBytes;
    this.#closed = closed;
    this.#policy = new BufferPolicy(memory);
    this.#nowMs = nowMs;
  }

  /** Observes a TLS socket below its stream, which joins the writes that have had to wait. */
  observe(socket: Duplex, beneath: { readonly bytesRead: number }, leave: () => void, isWaiting = () => false): void {
    const holder: Holder = { bytes: 0, leave, isWaiting, isLeaving: false };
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
    socket.once('close', () => this.#release(holder));
    this.#grow(secureConnectionBytes);
  }

  /** Closes the connections whose buffers cost too much. Call it if their room may have shrunk. */
  shed(): void {
    const beganMs = this.#nowMs();
    const excessBytes = this.#policy.excessBytes(this.#use(), this.#closingBytes(beganMs));
    for (const holder of chooseToClose(this.#kept, excessBytes)) {
      this.#forget(holder);
      holder.isLeaving = true;
      this.#closing.set(holder, beganMs);
      // This may run within a read or a write of a connection.
      queueMicrotask(holder.leave);
      this.#closed();
    }
    this.#schedule(pauseFactor * (this.#nowMs() - beganMs));
  }

  #use(): BufferUse {
    return { keptBytes: this.#keptBytes, roomBytes: this.#roomBytes(), heldBytes: this.#heldBytes };
  }

  #closingBytes(nowMs: number): number {
    let bytes = 0;
    for (const [holder, sinceMs] of this.#closing) {
      if (nowMs - sinceMs < closingMsMax) bytes += holder.bytes;
      else this.#closing.delete(holder);
    }
    return bytes;
  }

  #schedule(pauseMs = 0): void {
    if (this.#timer !== undefined || !this.#policy.needsChecks(this.#use())) return;
    const check = () => {
      this.#timer = undefined;
      this.shed();
    };
    this.#timer = setTimeout(check, Math.max(checkEveryMs, pauseMs)).unref();
  }

  #count(holder: Holder, bytes: number): void {
    const addedBytes = bytes - holder.bytes;
    this.#forget(holder);
    holder.bytes = bytes;
    this.#kept.add(holder);
    this.#keptBytes += bytes;
    if (addedBytes > 0) this.#grow(addedBytes);
  }

  #grow(addedBytes: number): void {
    this.#heldBytes += addedBytes;
    if (this.#policy.grow(this.#use(), addedBytes)) this.shed();
    else this.#schedule();
  }

  #forget(holder: Holder): void {
    if (this.#kept.delete(holder)) this.#keptBytes -= holder.bytes;
  }

  #release(holder: Holder): void {
    this.#forget(holder);
    this.#closing.delete(holder);
    this.#heldBytes -= secureConnectionBytes + holder.bytes;
    this.#schedule();
  }
}
