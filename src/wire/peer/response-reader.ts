/**
 * Reads an HTTP/1.1 response whose body lasts as long as the connection: first the head, then the de-chunked body.
 *
 * Peer streams arrive as such responses. To avoid an allocation and an event per chunk at their high message rate,
 * pieces of the body are returned in place, as `bytes[start, end)` of what was received.
 */

import { type Bytes, concatBytes, noBytes, text } from '../../base/bytes.js';
import { hexDigit } from '../ascii.js';

export interface ResponseHead {
  readonly status: number;
  /** Keyed by lower-case name. */
  readonly headers: ReadonlyMap<string, string>;
}

/** No peer responds with a longer head. */
const headBytesMax = 64 * 1024;
const lineFeed = 10;
const carriageReturn = 13;

type BodyState = 'chunkSize' | 'chunkExtension' | 'chunkData' | 'chunkEnd' | 'trailer' | 'plain' | 'done' | 'bad';

export class ResponseReader {
  /** Undefined until the complete head has arrived. */
  head: ResponseHead | undefined;
  /** The piece of the body that `nextPiece` found. */
  bytes: Bytes = noBytes;
  start = 0;
  end = 0;
  #at = 0;
  #inputEnd = 0;
  #state: BodyState = 'plain';
  /** Bytes left in the chunk, or in the entire body. */
  #bytesLeft = 0;
  #digits = 0;
  #lineBytes = 0;

  /** The input is not valid HTTP. */
  get malformed(): boolean {
    return this.#state === 'bad';
  }

  /** The body is complete. */
  get ended(): boolean {
    return this.#state === 'done';
  }

  /** Adds a chunk. All pieces of the previous one must have been read. */
  add(chunk: Bytes): void {
    if (this.head !== undefined) {
      this.bytes = chunk;
      this.#at = 0;
      this.#inputEnd = chunk.length;
      return;
    }
    const buffered = this.bytes.length === 0 ? chunk : concatBytes([this.bytes, chunk]);
    const headEnd = endOfHead(buffered, Math.max(0, this.bytes.length - 3));
    this.bytes = buffered;
    if (headEnd < 0 ? buffered.length > headBytesMax : headEnd > headBytesMax) this.#state = 'bad';
    if (headEnd < 0 || this.malformed) return;
    this.head = parseHead(text(buffered.subarray(0, headEnd)));
    this.#at = headEnd;
    this.#inputEnd = buffered.length;
    if (this.head === undefined) this.#state = 'bad';
    else this.#openBody(this.head.headers);
  }

  #openBody(headers: ReadonlyMap<string, string>): void {
    if (/\bchunked$/i.test(headers.get('transfer-encoding') ?? '')) {
      this.#beginChunk();
      return;
    }
    const length = headers.get('content-length');
    this.#bytesLeft = length === undefined ? Number.POSITIVE_INFINITY : Number(length);
    if (length !== undefined && !/^\d+$/.test(length)) this.#state = 'bad';
    else if (this.#bytesLeft === 0) this.#state = 'done';
  }

  /** Finds the next piece of the body. Returns false when the chunk is used up. */
  nextPiece(): boolean {
    while (this.#at < this.#inputEnd) {
      switch (this.#state) {
        case 'chunkData':
        case 'plain':
          this.#takePiece();
          return true;
        case 'done':
        case 'bad':
          this.#at = this.#inputEnd;
          return false;
        case 'chunkSize':
        case 'chunkExtension':
        case 'chunkEnd':
        case 'trailer':
          this.#readFramingByte(this.bytes[this.#at++] as number);
      }
    }
    return false;
  }

  #takePiece(): void {
    this.start = this.#at;
    this.end = Math.min(this.#inputEnd, this.#at + this.#bytesLeft);
    this.#at = this.end;
    this.#bytesLeft -= this.end - this.start;
    if (this.#bytesLeft > 0) return;
    this.#lineBytes = 0;
    this.#state = this.#state === 'plain' ? 'done' : 'chunkEnd';
  }

  #beginChunk(): void {
    this.#state = 'chunkSize';
    this.#bytesLeft = 0;
    this.#digits = 0;
    this.#lineBytes = 0;
  }

  /** Processes one byte between the data of two chunks. */
  #readFramingByte(byte: number): void {
    if (++this.#lineBytes > 4096) this.#state = 'bad';
    else if (this.#state === 'chunkSize') this.#sizeByte(byte);
    else if (this.#state === 'chunkExtension') {
      if (byte === lineFeed) this.#endSizeLine();
    } else if (this.#state === 'chunkEnd') {
      if (byte === lineFeed) this.#beginChunk();
      else if (byte !== carriageReturn) this.#state = 'bad';
    } else this.#trailerByte(byte);
  }

  #sizeByte(byte: number): void {
    const digit = hexDigit(byte);
    if (digit >= 0) {
      this.#bytesLeft = this.#bytesLeft * 16 + digit;
      // Go reads up to 16 digits, but nobody sends a chunk of a petabyte.
      if (++this.#digits > 16 || this.#bytesLeft > 2 ** 50) this.#state = 'bad';
    } else if (this.#digits === 0) this.#state = 'bad';
    else if (byte === lineFeed) this.#endSizeLine();
    else if (byte === carriageReturn || byte === 0x3b || byte === 0x20) this.#state = 'chunkExtension';
    else this.#state = 'bad';
  }

  #endSizeLine(): void {
    this.#state = this.#bytesLeft > 0 ? 'chunkData' : 'trailer';
    this.#digits = 0;
    this.#lineBytes = 0;
  }

  /** Skips trailers up to an empty line. `#digits` counts the characters of the current line. */
  #trailerByte(byte: number): void {
    if (byte !== lineFeed) {
      if (byte !== carriageReturn) this.#digits++;
    } else if (this.#digits === 0) this.#state = 'done';
    else this.#digits = 0;
  }
}

/** Offset after the empty line. Negative if that has not arrived yet. */
function endOfHead(bytes: Bytes, from: number): number {
  for (let at = bytes.indexOf(lineFeed, from); at >= 0; at = bytes.indexOf(lineFeed, at + 1)) {
    if (bytes[at - 1] === lineFeed || (bytes[at - 1] === carriageReturn && bytes[at - 2] === lineFeed)) return at + 1;
  }
  return -1;
}

function parseHead(head: string): ResponseHead | undefined {
  const [first = '', ...lines] = head.split(/\r?\n/);
  const status = /^HTTP\/1\.[01] (\d{3})(?: |$)/.exec(first)?.[1];
  if (status === undefined) return undefined;
  const headers = new Map<string, string>();
  for (const line of lines) {
    const colon = line.indexOf(':');
    if (colon > 0) headers.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
  }
  return { status: Number(status), headers };
}
