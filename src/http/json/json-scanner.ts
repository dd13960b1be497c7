/**
 * Finds the end of a JSON value, across any number of chunks, and reports syntax errors with the texts of Go's
 * `encoding/json`.
 *
 *     scanner.scan(bytes, start, end)   returns the offset after the value, or undefined if it goes on or is invalid
 *     scanner.error                     why it is invalid
 *     scanner.reset()                   before the next value
 */
import type { Bytes } from '../../base/bytes.js';

/** Go's nesting limit for arrays and objects. */
const depthMax = 10_000;

const quote = 0x22;
const backslash = 0x5c;
const comma = 0x2c;
const colon = 0x3a;
const minus = 0x2d;
const zero = 0x30;
const openBrace = 0x7b;
const closeBrace = 0x7d;
const openBracket = 0x5b;
const closeBracket = 0x5d;

/** What the next byte is expected to be, and the error text if it is something else. */
const expected = {
  value: 'looking for beginning of value',
  valueOrEnd: 'looking for beginning of value',
  name: 'looking for beginning of object key string',
  nameOrEnd: 'looking for beginning of object key string',
  colon: 'after object key',
  member: 'after object key:value pair',
  element: 'after array element',
  text: 'in string literal',
  escape: 'in string escape code',
  hex: 'in \\u hexadecimal character escape',
  letter: '',
  integer: 'in numeric literal',
  afterZero: '',
  digits: '',
  fraction: 'after decimal point in numeric literal',
  fractionDigits: '',
  exponentSign: 'in exponent of numeric literal',
  exponent: 'in exponent of numeric literal',
  exponentDigits: '',
  nothing: '',
} as const;
type Expected = keyof typeof expected;

/** States in which a number may end. */
const numberEnds: ReadonlySet<Expected> = new Set(['afterZero', 'digits', 'fractionDigits', 'exponentDigits']);

export class JsonScanner {
  error: string | undefined;
  #expects: Expected = 'value';
  /** The open arrays and objects. */
  #open: ('array' | 'object')[] = [];
  #isName = false;
  #hexLeft = 0;
  #literal = '';
  #literalAt = 0;
  #hasStarted = false;

  reset(): void {
    this.error = undefined;
    this.#expects = 'value';
    this.#open.length = 0;
    this.#isName = false;
    this.#hasStarted = false;
  }

  /** Whether anything but spaces has been scanned. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  scan(bytes: Bytes, start: number, end: number): number | undefined {
    let at = start;
    while (at < end) {
      if (this.#expects === 'text') at = skipStringChars(bytes, at, end);
      if (at === end) break;
      const byte = bytes[at] as number;
      // Only the following byte ends a number, so scan that byte again in the new state.
      if (numberEnds.has(this.#expects) && !this.#continuesNumber(byte)) {
        this.#endValue();
        if (this.#expects === 'nothing') return at;
        continue;
      }
      at++;
      this.#step(byte);
      if (this.error !== undefined) return undefined;
      if (this.#expects === 'nothing') return at;
    }
    return undefined;
  }

  /** Call at the end of the input. Returns true if that completes a top-level number, which has no terminator. */
  finish(): boolean {
    return this.#open.length === 0 && numberEnds.has(this.#expects);
  }

  #step(byte: number): void {
    const state = this.#expects;
    if (byte <= 0x20 && isBetweenTokens(state) && isSpace(byte)) return;
    this.#hasStarted = true;
    switch (state) {
      case 'value':
      case 'valueOrEnd':
        if (byte === closeBracket && state === 'valueOrEnd') return this.#close();
        return this.#beginValue(byte);
      case 'name':
      case 'nameOrEnd':
        if (byte === closeBrace && state === 'nameOrEnd') return this.#close();
        if (byte !== quote) return this.#fail(byte);
        this.#isName = true;
        this.#expects = 'text';
        return;
      case 'colon':
        return this.#expect(byte === colon, byte, 'value');
      case 'member':
        return byte === closeBrace ? this.#close() : this.#expect(byte === comma, byte, 'name');
      case 'element':
        return byte === closeBracket ? this.#close() : this.#expect(byte === comma, byte, 'value');
      case 'text':
        if (byte === quote) return this.#endValue();
        return this.#expect(byte === backslash, byte, 'escape');
      case 'escape':
        this.#hexLeft = 4;
        return byte === 0x75 ? this.#expect(true, byte, 'hex') : this.#expect(isEscape(byte), byte, 'text');
      case 'hex':
        return this.#expect(isHex(byte), byte, --this.#hexLeft === 0 ? 'text' : 'hex');
      case 'letter':
        return this.#stepLiteral(byte);
      case 'integer':
        return this.#expect(isDigit(byte), byte, byte === zero ? 'afterZero' : 'digits');
      case 'fraction':
        return this.#expect(isDigit(byte), byte, 'fractionDigits');
      case 'exponentSign':
        return this.#expect(isDigit(byte) || isSign(byte), byte, isDigit(byte) ? 'exponentDigits' : 'exponent');
      case 'exponent':
        return this.#expect(isDigit(byte), byte, 'exponentDigits');
      case 'afterZero':
      case 'digits':
      case 'fractionDigits':
        if (byte === 0x2e) this.#expects = 'fraction';
        else if (!isDigit(byte)) this.#expects = 'exponentSign';
        return;
      case 'exponentDigits':
      case 'nothing':
        return;
    }
  }

  #beginValue(byte: number): void {
    if (byte === openBrace) return this.#enter('object', byte, 'nameOrEnd');
    if (byte === openBracket) return this.#enter('array', byte, 'valueOrEnd');
    if (byte === quote) {
      this.#isName = false;
      this.#expects = 'text';
    } else if (byte === minus) this.#expects = 'integer';
    else if (isDigit(byte)) this.#expects = byte === zero ? 'afterZero' : 'digits';
    else {
      const word = literals.get(byte);
      if (word === undefined) return this.#fail(byte);
      this.#literal = word;
      this.#literalAt = 1;
      this.#expects = 'letter';
    }
  }

  #enter(container: 'array' | 'object', byte: number, next: Expected): void {
    this.#open.push(container);
    this.#expects = next;
    if (this.#open.length > depthMax) this.#fail(byte, 'exceeded max depth');
  }

  #close(): void {
    this.#open.pop();
    this.#isName = false;
    this.#endValue();
  }

  /** Moves to the state that follows a complete key or value. */
  #endValue(): void {
    const container = this.#open[this.#open.length - 1];
    if (this.#isName) this.#expects = 'colon';
    else if (container === undefined) this.#expects = 'nothing';
    else this.#expects = container === 'object' ? 'member' : 'element';
    this.#isName = false;
  }

  #stepLiteral(byte: number): void {
    const letter = this.#literal.charAt(this.#literalAt++);
    if (String.fromCharCode(byte) !== letter) {
      return this.#fail(byte, `in literal ${this.#literal} (expecting '${letter}')`);
    }
    if (this.#literalAt === this.#literal.length) this.#endValue();
  }

  #continuesNumber(byte: number): boolean {
    const isExponent = byte === 0x65 || byte === 0x45;
    switch (this.#expects) {
      case 'afterZero':
        return byte === 0x2e || isExponent;
      case 'digits':
        return isDigit(byte) || byte === 0x2e || isExponent;
      case 'fractionDigits':
        return isDigit(byte) || isExponent;
      default:
        return isDigit(byte);
    }
  }

  #expect(isValid: boolean, byte: number, next: Expected): void {
    if (isValid) this.#expects = next;
    else this.#fail(byte);
  }

  #fail(byte: number, context: string = expected[this.#expects]): void {
    this.error = `invalid character ${quotedCharacter(byte)} ${context}`;
  }
}

const literals = new Map(['true', 'false', 'null'].map((word) => [word.charCodeAt(0), word]));

function isBetweenTokens(state: Expected): boolean {
  return (
    state === 'value' ||
    state === 'valueOrEnd' ||
    state === 'name' ||
    state === 'nameOrEnd' ||
    state === 'colon' ||
    state === 'member' ||
    state === 'element'
  );
}

/** Returns the offset of the next quote, backslash or control character, or `end` if there is none. */
function skipStringChars(bytes: Bytes, start: number, end: number): number {
  let at = start;
  while (at < end) {
    const byte = bytes[at] as number;
    if (byte === quote || byte === backslash || byte < 0x20) break;
    at++;
  }
  return at;
}

export const isSpace = (byte: number): boolean => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;

/** The offset of the first byte from `start` on that is not a space. */
export function skipSpaces(bytes: Bytes, start: number): number {
  let at = start;
  while (isSpace(bytes[at] as number)) at++;
  return at;
}

const isDigit = (byte: number) => byte >= 0x30 && byte <= 0x39;
const isSign = (byte: number) => byte === 0x2b || byte === minus;
const isHex = (byte: number) => isDigit(byte) || ((byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x66);
const escapes = new Set('bfnrt\\/"'.split('').map((letter) => letter.charCodeAt(0)));
const isEscape = (byte: number) => escapes.has(byte);

const shortEscapes: Readonly<Record<number, string>> = {
  7: '\\a',
  8: '\\b',
  9: '\\t',
  10: '\\n',
  11: '\\v',
  12: '\\f',
  13: '\\r',
  39: "\\'",
  92: '\\\\',
};

/** Go's `quoteChar`. Treats the byte as a character, even if it is part of a multi-byte one. */
function quotedCharacter(byte: number): string {
  const short = shortEscapes[byte];
  if (short !== undefined) return `'${short}'`;
  if (byte < 0x20 || byte === 0x7f) return `'\\x${byte.toString(16).padStart(2, '0')}'`;
  const isPrintable = byte < 0x7f || (byte > 0xa0 && byte !== 0xad);
  return isPrintable ? `'${String.fromCharCode(byte)}'` : `'\\u${byte.toString(16).padStart(4, '0')}'`;
}
