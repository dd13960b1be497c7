/**
 * The output of an HTTP/1 connection. What one turn produces leaves in one write, unless it is long. Then the socket
 * gets it piece by piece, which shows the progress of a slow client, and keeps the buffers of Node's TLS small.
 */
import type { Duplex } from 'node:stream';
import type { SendLimits } from '../../wire/http2/limits.js';
import { writeChunks } from '../accepted-socket.js';
import type { TurnMemory } from '../turn-memory.js';

export class Http1Output {
  /** The bytes that the socket has not been given yet. */
  unsentBytes = 0;
  /** The bytes that it has been given. */
  sentBytes = 0;
  #unsent: Uint8Array[] = [];

  constructor(
    private readonly socket: Duplex,
    private readonly memory: TurnMemory,
    private readonly limits: Pick<SendLimits, 'outputBytesMax'>,
    /** Called when the socket has written something that it could not write at once. */
    private readonly onWritten: () => void,
  ) {}

  get queuedBytes(): number {
    return this.unsentBytes + this.socket.writableLength;
  }

  add(chunk: Uint8Array): void {
    this.#unsent.push(chunk);
    this.unsentBytes += chunk.length;
  }

  flush(): void {
    const { socket, memory } = this;
    const { outputBytesMax } = this.limits;
    while (this.unsentBytes > 0 && socket.writableLength < outputBytesMax / 2 && !socket.destroyed)
      writeChunks(socket, this.#take(outputBytesMax), memory, this.onWritten);
    if (socket.destroyed) this.#take(Number.POSITIVE_INFINITY);
    else if (this.unsentBytes > 0) this.#unsent = this.#unsent.map((chunk) => memory.retain(chunk));
  }

  #take(bytesMax: number): Uint8Array[] {
    const bytes = Math.min(bytesMax, this.unsentBytes);
    const taken = this.#unsent;
    this.#unsent = bytes === this.unsentBytes ? [] : splitOff(taken, bytes);
    this.unsentBytes -= bytes;
    this.sentBytes += bytes;
    return taken;
  }
}

/** Leaves the first `bytes` bytes in `chunks`, and returns the rest. */
function splitOff(chunks: Uint8Array[], bytes: number): Uint8Array[] {
  let [index, left] = [0, bytes];
  while (left >= (chunks[index] as Uint8Array).length) left -= (chunks[index++] as Uint8Array).length;
  const rest = chunks.splice(index);
  const split = rest[0] as Uint8Array;
  if (left > 0) chunks.push(split.subarray(0, left));
  rest[0] = split.subarray(left);
  return rest;
}
