/**
 * Reads the tokens of a valid JSON value (see `JsonScanner`). Because it is valid, commas and colons carry no
 * information, and are skipped like spaces.
 *
 * Strings may still be rejected, because JSON allows invalid UTF-8 and half a surrogate pair. The error texts are those
 * of Go's `protojson`.
 */
import { type Bytes, noBytes, text, utf8 } from '../../base/bytes.js';
import { quote as quoted } from '../../base/text/go-text.js';
import { isUtf8 } from '../../base/text/utf8.js';
import { Writer } from '../../wire/proto/writer.js';

export const quote = 0x22;
export const openBrace = 0x7b;
export const closeBrace = 0x7d;
export const openBracket = 0x5b;
export const closeBracket = 0x5d;
export const backslash = 0x5c;
export const comma = 0x2c;
const letterU = 0x75;
/** The length of an escape such as `\ud83d`. */
const unicodeEscapeBytes = 6;

const charactersByLetter = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\', '/': '/' };
const escapes = new Map(
  Object.entries(charactersByLetter).map(([letter, char]) => [letter.charCodeAt(0), char.charCodeAt(0)]),
);

export class JsonTokenizer {
  bytes: Bytes = noBytes;
  at = 0;
  /** The content of the last string is `string[stringStart, stringEnd)`. */
  string: Bytes = noBytes;
  stringStart = 0;
  stringEnd = 0;
  /** Why the last string was rejected. */
  error = '';
  #start = 0;
  #end = 0;
  readonly #unescaped = new Writer(256);

  /** Starts reading the value in `bytes[start, end)`, which must have no leading whitespace. */
  open(bytes: Bytes, start: number, end: number): void {
    this.bytes = bytes;
    this.at = this.#start = start;
    this.#end = end;
  }

  /** Moves to the next token, and returns its first byte. */
  next(): number {
    const { bytes } = this;
    let { at } = this;
    while (isBetweenTokens(bytes[at] as number)) at++;
    this.at = at;
    return bytes[at] as number;
  }

  /** Reads the string that begins here. Returns false if it is invalid. */
  readString(): boolean {
    const { bytes } = this;
    const start = this.at + 1;
    let at = start;
    let combinedBits = 0;
    for (let byte = bytes[at] as number; byte !== quote; byte = bytes[++at] as number) {
      if (byte === backslash) return this.#readEscaped(start);
      combinedBits |= byte;
    }
    if (combinedBits >= 0x80 && !isUtf8(bytes, start, at)) return this.#fail('invalid UTF-8 in string');
    this.#setString(bytes, start, at);
    this.at = at + 1;
    return true;
  }

  /** Skips the value that begins here. Returns false if a string in it is invalid. */
  skip(): boolean {
    for (let depth = 0; ;) {
      const byte = this.next();
      if (byte === quote) {
        if (!this.readString()) return false;
      } else this.at = this.#tokenEnd(this.at);
      if (byte === openBrace || byte === openBracket) depth++;
      else if (byte === closeBrace || byte === closeBracket) depth--;
      if (depth === 0) return true;
    }
  }

  /** Skips a number or a literal, and returns its start offset. */
  readWord(): number {
    const start = this.at;
    this.at = this.#tokenEnd(start);
    return start;
  }

  tokenText(at: number): string {
    return text(this.bytes.subarray(at, this.#tokenEnd(at)));
  }

  /** Formats the offset `at` like `(line 1:8)`. Columns count characters. */
  position(at: number): string {
    let line = 1;
    let column = 1;
    for (let i = this.#start; i < at; i++) {
      const byte = this.bytes[i] as number;
      if (byte === 0x0a) {
        line++;
        column = 1;
      } else if ((byte & 0xc0) !== 0x80) column++;
    }
    return `(line ${line}:${column})`;
  }

  #tokenEnd(start: number): number {
    let at = start + 1;
    if (this.bytes[start] === quote) {
      while (this.bytes[at] !== quote) at += this.bytes[at] === backslash ? 2 : 1;
      return at + 1;
    }
    if (isWordByte(this.bytes[start] as number)) while (at < this.#end && isWordByte(this.bytes[at] as number)) at++;
    return at;
  }

  #readEscaped(start: number): boolean {
    const { bytes } = this;
    const out = this.#unescaped;
    out.reset();
    for (let from = start, at = start; ;) {
      const byte = bytes[at];
      if (byte !== quote && byte !== backslash) {
        at++;
        continue;
      }
      if (!isUtf8(bytes, from, at)) return this.#fail('invalid UTF-8 in string');
      out.raw(bytes, from, at);
      if (byte === quote) {
        this.#setString(out.bytes, 0, out.at);
        this.at = at + 1;
        return true;
      }
      at = from = this.#unescape(at);
      if (at === 0) return false;
    }
  }

  /** Returns the offset after the escape, or 0 if it is invalid. */
  #unescape(at: number): number {
    const letter = this.bytes[at + 1] as number;
    if (letter !== letterU) {
      this.#unescaped.byte(escapes.get(letter) ?? letter);
      return at + 2;
    }
    const code = this.#hex(at + 2);
    const after = at + unicodeEscapeBytes;
    if (code < 0xd800 || code > 0xdfff) {
      this.#write(String.fromCharCode(code));
      return after;
    }
    if (this.#end - after < unicodeEscapeBytes) {
      this.error = 'unexpected EOF';
      return 0;
    }
    const isEscape = this.bytes[after] === backslash && this.bytes[after + 1] === letterU;
    const pair = String.fromCharCode(code, isEscape ? this.#hex(after + 2) : 0);
    if (pair.codePointAt(0) === code) {
      const found = text(this.bytes.subarray(after, after + unicodeEscapeBytes));
      this.#fail(`invalid escape code ${quoted(found)} in string`);
      return 0;
    }
    this.#write(pair);
    return after + unicodeEscapeBytes;
  }

  #hex(at: number): number {
    return Number.parseInt(String.fromCharCode(...this.bytes.subarray(at, at + 4)), 16);
  }

  #write(characters: string): void {
    const encoded = utf8(characters);
    this.#unescaped.raw(encoded, 0, encoded.length);
  }

  #setString(string: Bytes, start: number, end: number): void {
    this.string = string;
    this.stringStart = start;
    this.stringEnd = end;
  }

  #fail(reason: string): false {
    this.error = `syntax error ${this.position(this.at)}: ${reason}`;
    return false;
  }
}

/** Spaces, line ends, commas and colons. */
function isBetweenTokens(byte: number): boolean {
  return byte <= 0x20 || byte === comma || byte === 0x3a;
}

/** Letters, digits and signs, of which numbers, `true`, `false` and `null` consist. */
function isWordByte(byte: number): boolean {
  const isLetter = (byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a;
  return isLetter || (byte >= 0x30 && byte <= 0x39) || byte === 0x2b || byte === 0x2d || byte === 0x2e;
}
