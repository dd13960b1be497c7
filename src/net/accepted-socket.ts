/**
 * Accepted connections that are read and written without a stream.
 *
 * For each chunk, Node's sockets allocate memory and run a readable stream, which costs 3 us. A client with one request
 * at a time pays that for every request. Here all connections are read into the same memory, and its content is passed
 * on directly.
 *
 * Node offers this for the sockets that a program connects (`onread`), but not for those that a server accepts. So an
 * accepted socket is replaced by one with this option.
 */
import { readSync, writeSync } from 'node:fs';
import { Socket, type SocketConstructorOpts } from 'node:net';
import type { Duplex } from 'node:stream';
import { smallInputBytes } from '../wire/transit/paced-input.js';
import type { TurnMemory } from './turn-memory.js';

/** Receives each chunk of a connection. The memory may be reused after the call. */
export type OnChunk = (chunk: Buffer) => void;

const sharedReadBuffer = /* @__PURE__ */ Buffer.alloc(65_536);
const smallReadBuffer = /* @__PURE__ */ sharedReadBuffer.subarray(0, smallInputBytes);
/** The chunk callback of each socket. */
const readers = new WeakMap<Duplex, { onChunk?: OnChunk }>();
const descriptors = new WeakMap<Duplex, number>();

/**
 * Moves a newly accepted connection to a socket with `onread` and `noDelay`. Returns it unchanged if unsupported. With
 * `readsSmall`, each read takes only the start of the input, and its receiver decides when to call `readRest`.
 */
export function takeOver(accepted: Socket, readsSmall = false): Socket {
  // Bun's handles belong to the socket that accepted them.
  if ('bun' in process.versions) return accepted;
  // Node has no public API for this.
  const handle: unknown = Reflect.get(accepted, '_handle');
  if (typeof handle !== 'object' || handle === null) return accepted;
  const reader: { onChunk?: OnChunk } = {};
  const callback = (length: number): boolean => {
    const chunk = sharedReadBuffer.subarray(0, length);
    // Until `readChunks` is called, chunks go through the socket's stream, which applies backpressure.
    if (reader.onChunk === undefined) return socket.push(Buffer.from(chunk));
    reader.onChunk(chunk);
    return true;
  };
  // Sockets on Windows have no descriptor.
  const descriptor: unknown = Reflect.get(handle, 'fd');
  const hasDescriptor = typeof descriptor === 'number' && descriptor >= 0;
  const buffer = readsSmall && hasDescriptor ? smallReadBuffer : sharedReadBuffer;
  const options: SocketConstructorOpts = { onread: { buffer, callback } };
  const socket = new Socket(Object.assign(options, { handle, noDelay: true }));
  if (Reflect.get(socket, '_handle') !== handle) return accepted;
  Reflect.set(accepted, '_handle', null);
  readers.set(socket, reader);
  if (hasDescriptor) descriptors.set(socket, descriptor);
  return socket;
}

/** Passes everything that arrives from now on to `onChunk`. */
export function readChunks(socket: Duplex, onChunk: OnChunk): void {
  // TLS sockets deliver all data through their stream. On plain sockets, the stream still holds the bytes read for
  // protocol detection.
  socket.on('data', onChunk);
  const reader = readers.get(socket);
  if (reader !== undefined) reader.onChunk = onChunk;
}

/** Appends what the kernel holds to the socket's latest chunk, if that has filled a small read. */
export function readRest(socket: Duplex, chunk: Buffer): Buffer {
  const descriptor = chunk.length === smallInputBytes ? descriptors.get(socket) : undefined;
  // What the stream holds comes first.
  if (descriptor === undefined || socket.destroyed || socket.readableLength > 0) return chunk;
  try {
    const length = readSync(descriptor, sharedReadBuffer, chunk.length, sharedReadBuffer.length - chunk.length, null);
    if (chunk.buffer !== sharedReadBuffer.buffer) sharedReadBuffer.set(chunk);
    return sharedReadBuffer.subarray(0, chunk.length + length);
  } catch (error) {
    // The kernel reports a reset only once, so Node would take it for an orderly end.
    if (error instanceof Error && Reflect.get(error, 'code') !== 'EAGAIN') socket.destroy(error);
    return chunk;
  }
}

/** Sends chunks, which may point into `memory`, in one write. A single chunk skips the stream if none is queued. */
export function writeChunks(
  socket: Duplex,
  chunks: readonly Uint8Array[],
  memory: TurnMemory,
  onWritten?: () => void,
): void {
  const first = chunks[0];
  if (first !== undefined && chunks.length === 1) {
    const written = writeNow(socket, first);
    if (written < first.length) socket.write(memory.retain(first.subarray(written)), onWritten);
    return;
  }
  socket.cork();
  for (const chunk of chunks) socket.write(memory.retain(chunk), onWritten);
  socket.uncork();
}

/** Like `socket.write`, but bypasses the stream if nothing is queued. Then `onWritten` is not called. */
export function writeChunk(socket: Duplex, chunk: Uint8Array, onWritten?: () => void): void {
  const written = writeNow(socket, chunk);
  if (written < chunk.length) socket.write(written === 0 ? chunk : chunk.subarray(written), onWritten);
}

/** Writes directly to the descriptor, if possible. Returns the number of bytes written. */
function writeNow(socket: Duplex, chunk: Uint8Array): number {
  const descriptor = descriptors.get(socket);
  // A destroyed socket's descriptor may have been reused for another file.
  if (descriptor === undefined || !socket.writable || socket.writableLength > 0) return 0;
  try {
    return writeSync(descriptor, chunk);
  } catch {
    // Fall back to the stream, which waits if the kernel buffer is full and reports any other error.
    return 0;
  }
}
