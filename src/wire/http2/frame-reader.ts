/**
 * Splits incoming chunks into frames. A frame that lies within one chunk is passed on in place. A frame that spans
 * several chunks is first copied into a buffer of its exact length. The frame header gives that length, and it never
 * exceeds the maximum frame size.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { frameBytesMax, frameHeaderBytes, frameType, preface } from './protocol.js';

export interface FrameSink {
  /** Handles one complete frame at `bytes[start, end)`. Returning false stops the reader. */
  frame(bytes: Bytes, start: number, end: number): boolean;
  /** The input is not HTTP/2, or a frame exceeds the size limit. */
  unreadable(what: 'preface' | 'size'): void;
}

export class FrameReader {
  #prefaceRead: number;
  /** Buffer for a frame that spans several chunks: first for its header only, then for the entire frame. */
  #partial: Bytes = noBytes;
  readonly #partialHead: Bytes = new Uint8Array(frameHeaderBytes);
  #partialBytes = 0;
  /** Time at which the incomplete frame began to arrive. */
  #sinceMs = 0;
  #stopped = false;

  /** `expectsPreface` is true on the server side. */
  constructor(
    readonly sink: FrameSink,
    expectsPreface: boolean,
  ) {
    this.#prefaceRead = expectsPreface ? 0 : preface.length;
  }

  read(chunk: Bytes, nowMs: number): void {
    let at = 0;
    if (this.#prefaceRead < preface.length) at = this.#readPreface(chunk);
    if (this.#partialBytes > 0) at = this.#fillPartial(chunk, at);
    while (chunk.length - at >= frameHeaderBytes && !this.#stopped) {
      const length = frameLength(chunk, at);
      if (length > frameBytesMax) return this.#stop('size');
      const end = at + frameHeaderBytes + length;
      if (end > chunk.length) break;
      if (!this.sink.frame(chunk, at, end)) this.#stopped = true;
      at = end;
    }
    if (at < chunk.length && !this.#stopped) this.#bufferPartial(chunk, at, nowMs);
  }

  /** Age of an incomplete frame that may carry headers, or 0 if there is none. */
  incompleteMs(nowMs: number): number {
    const isData = this.#partialBytes >= frameHeaderBytes && this.#partial[3] === frameType.data;
    return this.#partialBytes === 0 || isData ? 0 : nowMs - this.#sinceMs;
  }

  /** Stops reading and releases the buffer. */
  end(): void {
    this.#stopped = true;
    this.#partial = noBytes;
    this.#partialBytes = 0;
  }

  #stop(what: 'preface' | 'size'): void {
    this.end();
    this.sink.unreadable(what);
  }

  #readPreface(chunk: Bytes): number {
    let at = 0;
    while (at < chunk.length && this.#prefaceRead < preface.length) {
      if (chunk[at++] === preface[this.#prefaceRead++]) continue;
      this.#stop('preface');
      break;
    }
    return at;
  }

  get incompleteBytes(): number {
    return this.#partial.length;
  }

  /** Buffers the start of a frame whose rest has not arrived yet. */
  #bufferPartial(chunk: Bytes, at: number, nowMs: number): void {
    this.#sinceMs = nowMs;
    this.#partial = this.#partialHead;
    if (chunk.length - at >= frameHeaderBytes)
      this.#partial = new Uint8Array(frameHeaderBytes + frameLength(chunk, at));
    this.#partial.set(chunk.subarray(at));
    this.#partialBytes = chunk.length - at;
  }

  /** Completes the buffered frame as far as this chunk allows. Returns the offset of the next frame. */
  #fillPartial(chunk: Bytes, from: number): number {
    const at = this.#partialBytes < frameHeaderBytes ? this.#fillHead(chunk, from) : from;
    if (this.#partialBytes < frameHeaderBytes) return at;
    const take = Math.min(this.#partial.length - this.#partialBytes, chunk.length - at);
    this.#partial.set(chunk.subarray(at, at + take), this.#partialBytes);
    this.#partialBytes += take;
    if (this.#partialBytes < this.#partial.length) return at + take;
    const frame = this.#partial;
    this.#partial = noBytes;
    this.#partialBytes = 0;
    if (!this.sink.frame(frame, 0, frame.length)) this.#stopped = true;
    return at + take;
  }

  #fillHead(chunk: Bytes, from: number): number {
    let at = from;
    while (this.#partialBytes < frameHeaderBytes && at < chunk.length) {
      this.#partialHead[this.#partialBytes++] = chunk[at++] as number;
    }
    if (this.#partialBytes < frameHeaderBytes) return at;
    const length = frameLength(this.#partialHead, 0);
    if (length > frameBytesMax) {
      this.#stop('size');
      return chunk.length;
    }
    this.#partial = new Uint8Array(frameHeaderBytes + length);
    this.#partial.set(this.#partialHead);
    return at;
  }
}

function frameLength(bytes: Bytes, at: number): number {
  return ((bytes[at] as number) << 16) | ((bytes[at + 1] as number) << 8) | (bytes[at + 2] as number);
}
