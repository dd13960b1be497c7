/**
 * Decodes protobuf in place, from `bytes[at, end)`. It creates no slices and never throws.
 *
 * The first error is stored in `failure` and moves `at` beyond any end. All loops over tags then end by themselves and
 * nothing more is read, so a decoder checks `failure` only once, when it is done. The reader accepts what Go's protobuf
 * accepts: a known field number with a different wire type is an unknown field, unknown fields are skipped, and a tag
 * may be an overlong varint.
 *
 *     for (let tag = reader.tag(); tag !== 0; tag = reader.tag())
 *       switch (tag) {
 *         case 0x0a: this.keyEnd = reader.bytesField(); this.keyStart = reader.fieldStart; break;
 *         default: reader.skip(tag);
 *       }
 */
import { type Bytes, joinHalves, noBytes, text } from '../../base/bytes.js';
import { isUtf8 } from '../../base/text/utf8.js';
import { type DecodeFailure, decodeFailure, messageDepthMax } from './failure.js';
import { type Int64, int64Of, signedOf, unsignedOf } from './int64.js';
import { decodeRawText } from './raw-text.js';

/** The value of `at` after an error: beyond the end of any buffer. */
const pastAnyEnd = 0x3fff_ffff;
const wireGroupStart = 3;
const wireGroupEnd = 4;
const groupNumberMax = 0x7fff_ffff;

export class Reader {
  bytes: Bytes = noBytes;
  at = 0;
  end = 0;
  failure: DecodeFailure = decodeFailure.none;
  /** Offset at which the content of the last length-delimited field begins. */
  fieldStart = 0;
  /**
   * The halves are stored signed. One unsigned half would make V8 store them as floats, and with them every length and
   * offset that is computed from them.
   */
  #lo = 0;
  #hi = 0;

  /** The unsigned low half of the varint that `varint` read last. */
  get lo(): number {
    return this.#lo >>> 0;
  }

  get hi(): number {
    return this.#hi >>> 0;
  }

  open(bytes: Bytes, start: number, end: number): void {
    this.bytes = bytes;
    this.at = start;
    this.end = end;
    this.failure = decodeFailure.none;
  }

  fail(failure: DecodeFailure): void {
    if (this.failure === decodeFailure.none) this.failure = failure;
    this.at = pastAnyEnd;
  }

  /** Reads a tag: field number times 8 plus wire type. Returns 0 at the end. */
  tag(): number {
    const at = this.at;
    if (at >= this.end) return 0;
    const first = this.bytes[at] as number;
    if (first < 0x80 && first > 7) {
      this.at = at + 1;
      return first;
    }
    if (!this.varint()) return 0;
    if (this.hi === 0 && this.lo > 7) return this.lo;
    this.fail(decodeFailure.malformed);
    return 0;
  }

  /** Reads any varint exactly, into `lo` and `hi`. Returns false after an error. */
  varint(): boolean {
    const bytes = this.bytes;
    const end = this.end;
    let at = this.at;
    let lo = 0;
    let hi = 0;
    let byte = 0x80;
    for (let shift = 0; shift < 28 && byte > 0x7f; shift += 7) {
      if (at >= end) return this.#truncated();
      byte = bytes[at++] as number;
      lo |= (byte & 0x7f) << shift;
    }
    if (byte > 0x7f) {
      if (at >= end) return this.#truncated();
      byte = bytes[at++] as number;
      lo |= (byte & 0x7f) << 28;
      hi = (byte & 0x7f) >>> 4;
      for (let shift = 3; shift < 32 && byte > 0x7f; shift += 7) {
        if (at >= end) return this.#truncated();
        byte = bytes[at++] as number;
        // The tenth byte holds only one bit.
        if (shift === 31 && byte > 1) return this.#truncated();
        hi |= (byte & 0x7f) << shift;
      }
    }
    this.at = at;
    this.#lo = lo;
    this.#hi = hi;
    return true;
  }

  #truncated(): boolean {
    this.fail(decodeFailure.malformed);
    return false;
  }

  /**
   * Reads a signed 64-bit integer as a number. Values beyond the safe integers are clamped to the nearest one. No
   * revision, count or version gets that large, so comparisons still come out right (2^63-1 is still a future
   * revision).
   */
  int64(): number {
    const at = this.at;
    if (at < this.end) {
      const first = this.bytes[at] as number;
      if (first < 0x80) {
        this.at = at + 1;
        return first;
      }
    }
    if (!this.varint()) return 0;
    const high = this.#hi;
    if (high === 0) return this.lo;
    if (high >= 0x20_0000) return Number.MAX_SAFE_INTEGER;
    return Math.max(high * 0x1_0000_0000 + this.lo, Number.MIN_SAFE_INTEGER);
  }

  /** Reads an unsigned 64-bit integer as a number, clamped to the largest safe integer. */
  uint64(): number {
    if (!this.varint()) return 0;
    return Math.min(joinHalves(this.lo, this.hi), Number.MAX_SAFE_INTEGER);
  }

  /** Reads a signed 64-bit integer exactly. */
  exactInt64(): Int64 {
    return this.varint() ? int64Of(this.lo, this.hi) : 0;
  }

  signedBigint(): bigint {
    return this.varint() ? signedOf(this.lo, this.hi) : 0n;
  }

  unsignedBigint(): bigint {
    return this.varint() ? unsignedOf(this.lo, this.hi) : 0n;
  }

  /** Reads an enum or int32: the low 32 bits, signed. */
  int32(): number {
    return this.varint() ? this.#lo : 0;
  }

  bool(): boolean {
    return this.varint() && (this.#lo | this.#hi) !== 0;
  }

  /** Reads a length prefix, and returns the end offset of the content that follows it. */
  readContentEnd(): number {
    let length = 0;
    if (this.at < this.end && (this.bytes[this.at] as number) < 0x80) {
      length = this.bytes[this.at++] as number;
    } else {
      if (!this.varint()) return this.at;
      length = this.hi === 0 ? this.lo : pastAnyEnd;
    }
    const stop = this.at + length;
    if (stop <= this.end) return stop;
    this.fail(decodeFailure.malformed);
    return this.at;
  }

  /** Skips length-delimited content and returns its end. The content is `bytes[fieldStart, end)`. */
  bytesField(): number {
    const stop = this.readContentEnd();
    this.fieldStart = this.at;
    this.at = stop;
    return stop;
  }

  /** Reads length-delimited content as a view into `bytes`. */
  view(): Bytes {
    const stop = this.bytesField();
    return this.failure === decodeFailure.none ? this.bytes.subarray(this.fieldStart, stop) : noBytes;
  }

  string(): string {
    const stop = this.bytesField();
    if (this.failure !== decodeFailure.none || stop === this.fieldStart) return '';
    const decoded = text(this.bytes.subarray(this.fieldStart, stop));
    // Invalid bytes have become U+FFFD, but a valid string may contain that, too.
    if (!decoded.includes('\ufffd') || isUtf8(this.bytes, this.fieldStart, stop)) return decoded;
    this.fail(decodeFailure.invalidUtf8);
    return '';
  }

  /** Limits the reader to the nested message that begins here. Pass the result to `leave`. */
  enter(): number {
    const outer = this.end;
    const stop = this.readContentEnd();
    if (this.failure === decodeFailure.none) this.end = stop;
    return outer;
  }

  leave(outer: number): void {
    this.end = outer;
  }

  /** Skips the field whose tag was just read. */
  skip(tag: number): void {
    switch (tag & 7) {
      case 0:
        this.varint();
        return;
      case 1:
        this.#skipBytes(8);
        return;
      case 2:
        this.bytesField();
        return;
      case wireGroupStart:
        this.#skipGroup(tag >>> 3);
        return;
      case 5:
        this.#skipBytes(4);
        return;
      default:
        this.fail(decodeFailure.malformed);
    }
  }

  #skipBytes(count: number): void {
    if (this.at + count <= this.end) this.at += count;
    else this.fail(decodeFailure.malformed);
  }

  #skipGroup(field: number): void {
    const open = [field];
    while (open.length > 0) {
      // The message ends inside the group.
      if (this.at >= this.end) return this.fail(decodeFailure.malformed);
      if (!this.varint()) return;
      const number = this.hi * 0x2000_0000 + (this.lo >>> 3);
      const wire = this.lo & 7;
      // Go's protobuf allows higher field numbers inside a group than outside.
      if (number === 0 || number > groupNumberMax) this.fail(decodeFailure.malformed);
      else if (wire === wireGroupStart) open.push(number);
      else if (wire !== wireGroupEnd) this.skip(wire);
      // A group must end with its own number, and groups must not nest too deeply.
      else if (open.pop() !== number) this.fail(decodeFailure.malformed);
      if (open.length > messageDepthMax + 1) this.fail(decodeFailure.malformed);
      if (this.failure !== decodeFailure.none) return;
    }
  }
}

// Only the server reads these strings. Unlike methods, functions stay out of a client's bundle.

/** Reads a string that may be invalid UTF-8, as old versions of etcd logged. See `raw-text.ts`. */
export function readRawString(reader: Reader): string {
  const stop = reader.bytesField();
  return reader.failure === decodeFailure.none ? decodeRawText(reader.bytes.subarray(reader.fieldStart, stop)) : '';
}

/** Reads a string. Fast path: if it equals one of the short ASCII `candidates`, returns that without decoding. */
export function readInternedString(reader: Reader, candidates: readonly string[]): string {
  const { bytes, at } = reader;
  for (const word of candidates) {
    if (bytes[at] !== word.length || at + word.length >= reader.end) continue;
    let same = 0;
    while (same < word.length && bytes[at + 1 + same] === word.charCodeAt(same)) same++;
    if (same < word.length) continue;
    reader.at += 1 + same;
    return word;
  }
  return reader.string();
}
