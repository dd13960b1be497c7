/**
 * Reads DER, the encoding of certificates. It is as strict as Go's reader: each length and number has only one valid
 * encoding.
 *
 * Source: ITU-T X.690, sections 8 and 10.
 */

export const tag = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const;

/** Returns the primitive context-specific tag `[number]`. */
export const contextTag = (number: number): number => 0x80 | number;
/** Returns the constructed context-specific tag `[number]`. */
export const constructedTag = (number: number): number => 0xa0 | number;

export interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

/** A cursor over DER. Each method consumes one element, and throws `x509: malformed <what>` on a wrong type. */
export class DerReader {
  readonly #bytes: Buffer;
  #at = 0;

  constructor(
    bytes: Buffer,
    readonly what: string,
  ) {
    this.#bytes = bytes;
  }

  get isEmpty(): boolean {
    return this.#at === this.#bytes.length;
  }

  has(expected: number): boolean {
    return this.#bytes[this.#at] === expected;
  }

  malformed(): Error {
    return new Error(`x509: malformed ${this.what}`);
  }

  next(expected?: number): Element {
    const actual = this.#byte();
    if ((actual & 0x1f) === 0x1f || actual !== (expected ?? actual)) throw this.malformed();
    const length = this.#length();
    const start = this.#at;
    this.#at += length;
    if (this.#at > this.#bytes.length) throw this.malformed();
    return { tag: actual, content: this.#bytes.subarray(start, this.#at) };
  }

  /** Consumes the next element, and returns its full encoding, including the tag and length. */
  nextEncoded(): Buffer {
    const start = this.#at;
    this.next();
    return this.#bytes.subarray(start, this.#at);
  }

  /** Like `encoded`, but does not consume the element. */
  peekEncoded(): Buffer {
    const encoded = this.nextEncoded();
    this.#at -= encoded.length;
    return encoded;
  }

  #length(): number {
    const short = this.#byte();
    if (short < 0x80) return short;
    const lengthBytes = short & 0x7f;
    if (lengthBytes > 4 || this.#bytes[this.#at] === 0) throw this.malformed();
    let length = 0;
    for (let i = 0; i < lengthBytes; i++) length = length * 256 + this.#byte();
    if (length < 0x80) throw this.malformed();
    return length;
  }

  #byte(): number {
    const byte = this.#bytes[this.#at++];
    if (byte === undefined) throw this.malformed();
    return byte;
  }

  /** Returns a reader of the elements inside the next one. */
  enter(expected: number = tag.sequence, what = this.what): DerReader {
    return new DerReader(this.next(expected).content, what);
  }

  /** Calls `read` until no element is left. */
  readAll<T>(read: (reader: DerReader) => T): T[] {
    const values: T[] = [];
    while (!this.isEmpty) values.push(read(this));
    return values;
  }

  /** Reads a boolean that is left out if it is false. */
  optionalBoolean(): boolean {
    if (!this.has(tag.boolean)) return false;
    const { content } = this.next();
    if (content.length !== 1 || (content[0] !== 0 && content[0] !== 0xff)) throw this.malformed();
    return content[0] !== 0;
  }

  integer(expected: number = tag.integer): bigint {
    const { content } = this.next(expected);
    const [first, second] = [content[0], content[1]];
    const isPadded = second !== undefined && first === (second < 0x80 ? 0 : 0xff);
    if (first === undefined || isPadded) throw this.malformed();
    return BigInt.asIntN(content.length * 8, BigInt(`0x${content.toString('hex')}`));
  }

  /** Reads an integer of at most 64 bits. */
  int64(expected: number = tag.integer): number {
    const value = this.integer(expected);
    if (value !== BigInt.asIntN(64, value)) throw this.malformed();
    return Number(value);
  }

  /** Reads an object identifier, such as `2.5.4.3`. */
  objectId(): string {
    let text = '';
    let number = 0;
    for (const byte of this.next(tag.objectId).content) {
      if (number === 0 && byte === 0x80) throw this.malformed();
      number = number * 128 + (byte & 0x7f);
      if (number >= 2 ** 31) throw this.malformed();
      if (byte >= 0x80) continue;
      text += text === '' ? firstArcs(number) : `.${number}`;
      number = 0;
    }
    if (text === '' || number !== 0) throw this.malformed();
    return text;
  }

  bitString(): { readonly bytes: Buffer; readonly unusedBits: number } {
    const { content } = this.next(tag.bitString);
    const [unusedBits = 8, bytes] = [content[0], content.subarray(1)];
    if (unusedBits > 7 || ((bytes.at(-1) ?? 0xff) & ((1 << unusedBits) - 1)) !== 0) throw this.malformed();
    return { bytes, unusedBits };
  }

  /** Reads a UTCTime or GeneralizedTime, in Unix milliseconds. */
  time(): number {
    const isShort = this.has(tag.utcTime);
    let text = this.next(isShort ? tag.utcTime : tag.generalizedTime).content.toString('latin1');
    // UTCTime has a two-digit year, from 1950 to 2049, and may omit the seconds.
    if (isShort) text = (text < '50' ? '20' : '19') + text.replace(/^\d{10}(?=\D)/, '$&00');
    const [, year, month, day, hour, minute, second, zone = ''] = timeText.exec(text) ?? [];
    const local = `${year}-${month}-${day}T${hour}:${minute}:${second}`;
    const ms = Date.parse(local + zone.replace(/\d\d$/, ':$&'));
    // Reject dates such as February 30, which `Date` rolls over into March.
    if (Number.isNaN(ms) || !new Date(`${local}Z`).toISOString().startsWith(local)) throw this.malformed();
    return ms;
  }
}

/** The first number of an encoded object identifier holds two arcs. */
function firstArcs(both: number): string {
  const first = Math.min(2, Math.floor(both / 40));
  return `${first}.${both - first * 40}`;
}

const timeText = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)(Z|[+-](?!0000)\d{4})$/;
