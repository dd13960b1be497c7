/**
 * Incremental decoder for `Transfer-Encoding: chunked`.
 *
 *     5\r\nhello\r\n 0\r\n trailer: value\r\n \r\n
 *
 * Lines must end with CRLF. Servers disagree on a bare LF, which has been used to smuggle requests. Source: RFC 9112,
 * section 7.1.
 */

import type { Bytes } from '../../base/bytes.js';
import { hexDigit } from '../ascii.js';

const carriageReturn = 0x0d;
const lineFeed = 0x0a;
/** What may follow the size of a chunk: a line end, or a semicolon or blank that begins an extension. */
const sizeTerminators = [carriageReturn, lineFeed, 0x3b, 0x20, 0x09];
/** Keeps the chunk size within a safe integer. */
const sizeDigitsMax = 12;
/** Limit for all trailers, and for the extensions of a chunk. */
const lineBytesMax = 4096;

type State = 'size' | 'extension' | 'sizeEnd' | 'content' | 'contentReturn' | 'contentEnd' | 'trailer';

export class ChunkedBody {
  #state: State = 'size';
  #digits = 0;
  #chunkBytesLeft = 0;
  #line = '';
  #trailerBytes = 0;
  readonly trailers: Record<string, string> = {};
  isComplete = false;
  /** Why the body is malformed, in Go's words. */
  error = '';

  /**
   * Parses up to the next piece of chunk data, passes it to `onContent`, and returns the offset after it. Call this
   * repeatedly until the input is consumed or the body is complete.
   */
  read(bytes: Bytes, start: number, end: number, onContent: (start: number, end: number) => void): number {
    let at = start;
    while (at < end && this.#state !== 'content' && !this.isComplete && this.error === '')
      this.#readByte(bytes[at++] as number);
    if (this.#state !== 'content' || at === end || this.error !== '') return at;
    const until = Math.min(end, at + this.#chunkBytesLeft);
    this.#chunkBytesLeft -= until - at;
    if (this.#chunkBytesLeft === 0) this.#state = 'contentReturn';
    onContent(at, until);
    return until;
  }

  #readByte(byte: number): void {
    switch (this.#state) {
      case 'size':
        return this.#readSizeByte(byte);
      case 'extension':
        if (byte === carriageReturn) this.#state = 'sizeEnd';
        else if (byte === lineFeed) this.error = 'chunked line ends with bare LF';
        else if (++this.#trailerBytes > lineBytesMax) this.error = 'header line too long';
        return;
      case 'sizeEnd':
        if (byte !== lineFeed) this.error = 'invalid CR in chunked line';
        this.#state = this.#chunkBytesLeft > 0 ? 'content' : 'trailer';
        this.#digits = 0;
        return;
      case 'contentReturn':
      case 'contentEnd':
        if (byte !== (this.#state === 'contentReturn' ? carriageReturn : lineFeed))
          this.error = 'malformed chunked encoding';
        this.#state = this.#state === 'contentReturn' ? 'contentEnd' : 'size';
        return;
      case 'trailer':
        return this.#readTrailerByte(byte);
      case 'content':
        return;
    }
  }

  #readSizeByte(byte: number): void {
    const digit = hexDigit(byte);
    if (digit >= 0) {
      this.#chunkBytesLeft = this.#chunkBytesLeft * 16 + digit;
      if (++this.#digits > sizeDigitsMax) this.error = 'http chunk length too large';
    } else if (!sizeTerminators.includes(byte)) this.error = 'invalid byte in chunk length';
    else if (this.#digits === 0) this.error = 'empty hex number for chunk length';
    else if (byte === carriageReturn) this.#state = 'sizeEnd';
    else if (byte === lineFeed) this.error = 'chunked line ends with bare LF';
    else this.#state = 'extension';
  }

  #readTrailerByte(byte: number): void {
    if (++this.#trailerBytes > lineBytesMax) this.error = 'header line too long';
    if (byte !== lineFeed) {
      this.#line += String.fromCharCode(byte);
      return;
    }
    const line = this.#line.trimEnd();
    this.#line = '';
    const colon = line.indexOf(':');
    if (line === '') this.isComplete = true;
    else if (colon > 0) this.trailers[line.slice(0, colon).toLowerCase()] = line.slice(colon + 1).trim();
    else this.error = 'malformed MIME header line';
  }
}
