/**
 * Reads header blocks: the payload of a HEADERS frame, and of the CONTINUATION frames after it (RFC 9113, 6.2 and 6.10).
 *
 * Both bytes and frames are limited, because endless header blocks are a known flood, even if the frames are empty.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { type HeaderBlock, HpackDecoder } from './hpack-decoder.js';
import { errorCode, flag, readUint31 } from './protocol.js';

const continuationsMax = 32;

/** A protocol violation that is fatal to the connection. */
export class HeaderError {
  constructor(
    readonly code: number,
    readonly reason: string,
  ) {}
}

const errors = {
  padding: new HeaderError(errorCode.protocolError, 'padding longer than its frame'),
  tooShort: new HeaderError(errorCode.frameSizeError, 'HEADERS too short'),
  tooMany: new HeaderError(errorCode.enhanceYourCalm, 'too_many_continuations'),
  tooLarge: new HeaderError(errorCode.enhanceYourCalm, 'header block too large'),
  malformed: new HeaderError(errorCode.compressionError, 'header block not well formed'),
  listTooLarge: new HeaderError(errorCode.enhanceYourCalm, 'header list too large'),
};

/** The block if it is complete, and undefined if more frames follow. */
export type HeaderResult = HeaderBlock | HeaderError | undefined;

export class HeaderReader {
  /** The stream whose header block is incomplete, or 0. */
  pendingStreamId = 0;
  /** Whether the newest header block ends its stream. */
  endsStream = false;
  /** Whether the latest HEADERS frame names its own stream as its priority dependency. Single-frame blocks only. */
  dependsOnItself = false;
  readonly #bytesMax: number;
  readonly #decoder: HpackDecoder;
  /** The incomplete block. */
  #bytes: Bytes = noBytes;
  #length = 0;
  #sinceMs = 0;
  #continuations = 0;

  constructor(headerListBytesMax: number) {
    this.#bytesMax = headerListBytesMax;
    this.#decoder = new HpackDecoder(headerListBytesMax);
  }

  headers(bytes: Bytes, from: number, frameEnd: number, flags: number, id: number, nowMs: number): HeaderResult {
    let at = from;
    let end = frameEnd;
    if ((flags & flag.padded) !== 0) {
      const padding = at < end ? (bytes[at] as number) : 0;
      if (padding + 1 > end - at) return errors.padding;
      at++;
      end -= padding;
    }
    const isComplete = (flags & flag.endHeaders) !== 0;
    this.dependsOnItself = false;
    if ((flags & flag.priority) !== 0) {
      if (end - at < 5) return errors.tooShort;
      this.dependsOnItself = isComplete && readUint31(bytes, at) === id;
      at += 5;
    }
    this.endsStream = (flags & flag.endStream) !== 0;
    if (isComplete) return this.#decode(bytes, at, end);
    this.pendingStreamId = id;
    this.#sinceMs = nowMs;
    this.#continuations = 0;
    this.#length = 0;
    return this.#add(bytes, at, end);
  }

  continuation(bytes: Bytes, at: number, end: number, flags: number): HeaderResult {
    const error = this.#add(bytes, at, end);
    if (error !== undefined || (flags & flag.endHeaders) === 0) return error;
    const block = this.#bytes;
    this.discard();
    return this.#decode(block, 0, this.#length);
  }

  /** How long ago the first frame of the incomplete block arrived. */
  incompleteMs(nowMs: number): number {
    return this.pendingStreamId === 0 ? 0 : nowMs - this.#sinceMs;
  }

  get incompleteBytes(): number {
    return this.#bytes.length;
  }

  /** Drops the incomplete block. */
  discard(): void {
    this.pendingStreamId = 0;
    this.#bytes = noBytes;
  }

  #decode(bytes: Bytes, at: number, end: number): HeaderBlock | HeaderError {
    const block = this.#decoder.decode(bytes, at, end);
    if (block === undefined) return errors.malformed;
    return block.exceedsHardLimit ? errors.listTooLarge : block;
  }

  #add(bytes: Bytes, start: number, end: number): HeaderError | undefined {
    if (this.#continuations++ > continuationsMax) return errors.tooMany;
    const length = this.#length + end - start;
    if (length > this.#bytesMax) return errors.tooLarge;
    if (length > this.#bytes.length) {
      const larger = new Uint8Array(length * 2);
      larger.set(this.#bytes.subarray(0, this.#length));
      this.#bytes = larger;
    }
    this.#bytes.set(bytes.subarray(start, end), this.#length);
    this.#length = length;
    return undefined;
  }
}
