/**
 * Reads a body that is sent in chunks, across any number of pieces.
 *
 *     5\r\nhello\r\n 0\r\n trailer: value\r\n \r\n
 *
 * Lines must end with both characters. Other servers read a lone line feed differently, which has been used to smuggle
 * requests past them. Source: RFC 9112, section 7.1.
 */

import type { Bytes } from '../../base/bytes.js';
import { hexDigit } from '../ascii.js';

const carriageReturn = 0x0d;
const lineFeed = 0x0a;
/** What may follow the size of a chunk: a line end, or a semicolon or blank that begins an extension. */
const sizeEnds = [carriageReturn, lineFeed, 0x3b, 0x20, 0x09];
/** A safe integer has fewer digits. */
const sizeDigitsMax = 12;
/** Limit for all trailers, and for the extensions of a chunk. */
const lineBytesMax = 4096;

type State = 'size' | 'extension' | 'sizeEnd' | 'content' | 'contentReturn' | 'contentEnd' | 'trailer';

export class ChunkedBody {
  #state: State = 'size';
  #digits = 0;
  #left = 0;
  #line = '';
  #trailerBytes = 0;
  readonly trailers: Record<string, string> = {};
  isComplete = false;
  /** Why the body is malformed, in Go's words. */
  error = '';

  /**
   * Reads up to the next content, and passes that to `onContent`. Returns the offset after it. Must be called again
   * until it has read everything, or the body is complete.
   */
  read(bytes: Bytes, start: number, end: number, onContent: (start: number, end: number) => void): number {
    let at = start;
    while (at < end && this.#state !== 'content' && !this.isComplete && this.error === '')
      this.#readByte(bytes[at++] as number);
    if (this.#state !== 'content' || at === end || this.error !== '') return at;
    const until = Math.min(end, at + this.#left);
    this.#left -= until - at;
    if (this.#left === 0) this.#state = 'contentReturn';
    onContent(at, until);
    return until;
  }

  #readByte(byte: number): void {
    switch (this.#state) {
      case 'size':
        return this.#size(byte);
      case 'extension':
        if (byte === carriageReturn) this.#state = 'sizeEnd';
        else if (byte === lineFeed) this.error = 'chunked line ends with bare LF';
        else if (++this.#trailerBytes > lineBytesMax) this.error = 'header line too long';
        return;
      case 'sizeEnd':
        if (byte !== lineFeed) this.error = 'invalid CR in chunked line';
        this.#state = this.#left > 0 ? 'content' : 'trailer';
        this.#digits = 0;
        return;
      case 'contentReturn':
      case 'contentEnd':
        if (byte !== (this.#state === 'contentReturn' ? carriageReturn : lineFeed))
          this.error = 'malformed chunked encoding';
        this.#state = this.#state === 'contentReturn' ? 'contentEnd' : 'size';
        return;
      case 'trailer':
        return this.#trailer(byte);
      case 'content':
        return;
    }
  }

  #size(byte: number): void {
    const digit = hexDigit(byte);
    if (digit >= 0) {
      this.#left = this.#left * 16 + digit;
      if (++this.#digits > sizeDigitsMax) this.error = 'http chunk length too large';
    } else if (!sizeEnds.includes(byte)) this.error = 'invalid byte in chunk length';
    else if (this.#digits === 0) this.error = 'empty hex number for chunk length';
    else if (byte === carriageReturn) this.#state = 'sizeEnd';
    else if (byte === lineFeed) this.error = 'chunked line ends with bare LF';
    else this.#state = 'extension';
  }

  #trailer(byte: number): void {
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
