/**
 * Limits the memory that TLS connections keep after they have carried large messages.
 *
 * Node passes encrypted bytes through a ring of buffers in each direction (`NodeBIO`). It allocates them as large as one
 * read or write, and keeps two of each ring until the connection closes. Smaller writes would slow large responses.
 *
 * This module tracks those buffers. If `buffer-policy.ts` finds that they use too much memory, connections are closed
 * gracefully, after their requests in flight. Active clients reconnect, and start with small buffers.
 */
import { performance } from 'node:perf_hooks';
import type { Duplex } from 'node:stream';
import {
  type BufferHolder,
  BufferPolicy,
  type BufferUsage,
  chooseToClose,
  type ProcessMemory,
} from './buffer-policy.js';

/** The memory that an idle TLS connection takes after messages of a few kilobytes, as measured on Linux. */
export const secureConnectionBytes = 96 * 1024;
/** Reads and writes up to this size are included in `secureConnectionBytes`. */
const smallBytesMax = 8192;
const buffersPerRing = 2;
const checkEveryMs = 50;
/** A trim takes longer in a large process, so the pause after a check is at least this many times its duration. */
const pauseFactor = 4;
/** A closing connection counts as freed memory for this long. After that it may be stuck, so others are evicted. */
const closingMsMax = 1000;

interface Holder extends BufferHolder {
  bytes: number;
  /** Closes the connection gracefully. */
  readonly close: () => void;
  isClosing: boolean;
}

export class TlsBuffers {
  readonly #budgetBytes: () => number;
  readonly #onEvict: () => void;
  readonly #policy: BufferPolicy;
  readonly #nowMs: () => number;
  /** The connections that keep large buffers, in the order of their last large read or write. */
  readonly #holders = new Set<Holder>();
  /** The eviction time of each connection that is still closing. */
  readonly #closing = new Map<Holder, number>();
  #retainedBytes = 0;
  #totalBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(budgetBytes: () => number, onEvict: () => void, memory?: ProcessMemory, nowMs = () => performance.now()) {
    this.#budgetBytes = budgetBytes;
    this.#onEvict = onEvict;
    this.#policy = new BufferPolicy(memory);
    this.#nowMs = nowMs;
  }

  /** Observes a TLS socket below its stream layer, because the stream merges queued writes. */
  observe(socket: Duplex, raw: { readonly bytesRead: number }, close: () => void, isWaiting = () => false): void {
    const holder: Holder = { bytes: 0, close, isWaiting, isClosing: false };
    const largest = { read: 0, write: 0 };
    const record = (direction: keyof typeof largest, bytes: number) => {
      if (bytes <= smallBytesMax || socket.destroyed || holder.isClosing) return;
      largest[direction] = Math.max(largest[direction], bytes);
      this.#setUsage(holder, buffersPerRing * (largest.read + largest.write));
    };
    const { push, _write: write, _writev: writev } = socket;
    let readBytes = raw.bytesRead;
    socket.push = (chunk, encoding) => {
      const before = readBytes;
      readBytes = raw.bytesRead;
      record('read', readBytes - before);
      return push.call(socket, chunk, encoding);
    };
    socket._write = (chunk, encoding, done) => {
      record('write', chunk.length);
      write.call(socket, chunk, encoding, done);
    };
    if (writev)
      socket._writev = (chunks, done) => {
        record('write', socket.writableLength);
        writev.call(socket, chunks, done);
      };
    socket.once('close', () => this.#release(holder));
    this.#grow(secureConnectionBytes);
  }

  /**
   * Enforces a budget that may have shrunk. If a check is already scheduled, that check does it instead, so that polling
   * never shortens the pause after a slow trim.
   */
  checkBudget(): void {
    if (this.#timer === undefined) this.#evictExcess();
  }

  /** Closes the connections whose buffers cost too much. */
  #evictExcess(): void {
    const startedMs = this.#nowMs();
    const excessBytes = this.#policy.excessBytes(this.#usage(), this.#closingBytes(startedMs));
    for (const holder of chooseToClose(this.#holders, excessBytes)) {
      this.#untrack(holder);
      holder.isClosing = true;
      this.#closing.set(holder, startedMs);
      // Defer the close, because this may run inside a socket read or write.
      queueMicrotask(holder.close);
      this.#onEvict();
    }
    this.#schedule(pauseFactor * (this.#nowMs() - startedMs));
  }

  #usage(): BufferUsage {
    return { retainedBytes: this.#retainedBytes, budgetBytes: this.#budgetBytes(), totalBytes: this.#totalBytes };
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
    if (this.#timer !== undefined || !this.#policy.needsChecks(this.#usage())) return;
    const check = () => {
      this.#timer = undefined;
      this.#evictExcess();
    };
    this.#timer = setTimeout(check, Math.max(checkEveryMs, pauseMs)).unref();
  }

  #setUsage(holder: Holder, bytes: number): void {
    const addedBytes = bytes - holder.bytes;
    this.#untrack(holder);
    holder.bytes = bytes;
    this.#holders.add(holder);
    this.#retainedBytes += bytes;
    if (addedBytes > 0) this.#grow(addedBytes);
  }

  #grow(addedBytes: number): void {
    this.#totalBytes += addedBytes;
    if (this.#policy.recordGrowth(this.#usage(), addedBytes)) this.#evictExcess();
    else this.#schedule();
  }

  #untrack(holder: Holder): void {
    if (this.#holders.delete(holder)) this.#retainedBytes -= holder.bytes;
  }

  #release(holder: Holder): void {
    this.#untrack(holder);
    this.#closing.delete(holder);
    this.#totalBytes -= secureConnectionBytes + holder.bytes;
    this.#schedule();
  }
}
