/**
 * Encodes protobuf into a growing buffer that is reused: call `reset`, write, then pass on `bytes[0, at)`.
 *
 * Call `copy()` to keep the result. Tags are passed in their encoded form: field number times 8 plus wire type.
 */
import { type Bytes, utf8, utf8Into } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { highOf, type Int64, lowOf } from './int64.js';

/** Below this many bytes, a loop is faster than a view and a native copy. */
const loopBytesMax = 48;
/** Strings up to this length try the ASCII fast path, which avoids `TextEncoder` and its allocation. */
const loopTextMax = 48;
/** Strings up to this length are encoded into `scratch`. Each UTF-16 unit needs at most three bytes. */
const scratchTextMax = 4096;
const scratch = new Uint8Array(3 * scratchTextMax);

export class Writer {
  bytes: Bytes;
  at = 0;

  constructor(sizeBytes = 256) {
    this.bytes = new Uint8Array(sizeBytes);
  }

  reset(): void {
    this.at = 0;
  }

  /** Ensures capacity for `count` more bytes. A buffer that fits exactly is not grown. */
  reserve(count: number): void {
    if (this.at + count > this.bytes.length) this.#grow(count);
  }

  #grow(count: number): void {
    const grown = new Uint8Array(Math.max(this.at + count, this.bytes.length * 2));
    grown.set(this.bytes.subarray(0, this.at));
    this.bytes = grown;
  }

  copy(): Bytes {
    return this.bytes.slice(0, this.at);
  }

  byte(value: number): void {
    if (this.at === this.bytes.length) this.#grow(1);
    this.bytes[this.at++] = value;
  }

  /** Writes a non-negative safe integer. */
  varint(value: number): void {
    if (value < 0x80) {
      this.byte(value);
      return;
    }
    this.reserve(varintSize(value));
    const bytes = this.bytes;
    let at = this.at;
    let rest = value;
    while (rest > 0x7fff_ffff) {
      bytes[at++] = (rest % 0x80) | 0x80;
      rest = Math.floor(rest / 0x80);
    }
    while (rest > 0x7f) {
      bytes[at++] = (rest & 0x7f) | 0x80;
      rest >>>= 7;
    }
    bytes[at++] = rest;
    this.at = at;
  }

  /** Writes a 64-bit integer given as two halves. */
  varint64(lo: number, hi: number): void {
    this.reserve(varint64Size(lo, hi));
    const bytes = this.bytes;
    let at = this.at;
    let low = lo | 0;
    let high = hi | 0;
    while (high !== 0 || (low & ~0x7f) !== 0) {
      bytes[at++] = (low & 0x7f) | 0x80;
      low = (low >>> 7) | (high << 25);
      high >>>= 7;
    }
    bytes[at++] = low;
    this.at = at;
  }

  /** Writes a signed integer. A negative one takes ten bytes. */
  int64(value: Int64): void {
    if (typeof value === 'number' && value >= 0) {
      this.varint(value);
    } else {
      const exact = BigInt(value);
      this.varint64(lowOf(exact), highOf(exact));
    }
  }

  uint64(value: bigint): void {
    this.varint64(lowOf(value), highOf(value));
  }

  raw(source: Bytes, start: number, end: number): void {
    const length = end - start;
    this.reserve(length);
    if (length > loopBytesMax) {
      this.bytes.set(start === 0 && end === source.length ? source : source.subarray(start, end), this.at);
      this.at += length;
      return;
    }
    const bytes = this.bytes;
    let at = this.at;
    for (let i = start; i < end; i++) bytes[at++] = source[i] as number;
    this.at = at;
  }

  // Fields. As in proto3, zero values are not written.

  int64Field(tag: number, value: Int64): void {
    if (value === 0 || value === 0n) return;
    this.varint(tag);
    this.int64(value);
  }

  boolField(tag: number, value: boolean): void {
    if (!value) return;
    this.varint(tag);
    this.byte(1);
  }

  stringField(tag: number, value: string): void {
    if (value === '') return;
    if (value.length <= loopTextMax && this.#asciiField(tag, value)) return;
    if (value.length <= scratchTextMax) return this.bytesField(tag, scratch, 0, utf8Into(value, scratch));
    const encoded = utf8(value);
    this.bytesField(tag, encoded, 0, encoded.length);
  }

  /** Returns false, and writes nothing, if the text is not ASCII. */
  #asciiField(tag: number, value: string): boolean {
    const start = this.at;
    this.varint(tag);
    this.varint(value.length);
    this.reserve(value.length);
    const bytes = this.bytes;
    let at = this.at;
    for (let i = 0; i < value.length; i++) {
      const code = value.charCodeAt(i);
      if (code > 0x7f) {
        this.at = start;
        return false;
      }
      bytes[at++] = code;
    }
    this.at = at;
    return true;
  }

  /** Writes bytes or a message, even if empty. */
  bytesField(tag: number, source: Bytes, start: number, end: number): void {
    this.varint(tag);
    this.varint(end - start);
    this.raw(source, start, end);
  }

  /** Begins a message of unknown length. Pass the result to `close`. */
  open(tag: number): number {
    this.varint(tag);
    this.byte(0);
    return this.at;
  }

  close(start: number): void {
    const length = this.at - start;
    check(length >= 0, 'a message is closed after it was opened, in the same buffer');
    const extra = varintSize(length) - 1;
    if (extra > 0) {
      this.reserve(extra);
      this.bytes.copyWithin(start + extra, start, this.at);
    }
    this.at = start - 1;
    this.varint(length);
    this.at += length;
  }
}

/** Encoded length of a non-negative safe integer. */
export function varintSize(value: number): number {
  if (value < 0x80) return 1;
  if (value < 0x4000) return 2;
  if (value < 0x20_0000) return 3;
  if (value < 0x1000_0000) return 4;
  check(value < Number.POSITIVE_INFINITY, 'what is written as an integer is finite');
  let size = 5;
  for (let rest = value / 0x8_0000_0000; rest >= 1; rest /= 0x80) size++;
  return size;
}

export function varint64Size(lo: number, hi: number): number {
  // Pass signed halves to `clz32`. Unsigned ones put every caller into a V8 deoptimization loop.
  const bits = hi === 0 ? 32 - Math.clz32(lo | 1) : 64 - Math.clz32(hi | 0);
  return Math.ceil(bits / 7);
}

export function int64Size(value: Int64): number {
  if (typeof value === 'number' && value >= 0) return varintSize(value);
  const exact = BigInt(value);
  return varint64Size(lowOf(exact), highOf(exact));
}

/** Size of a field with a one-byte tag, its length and its content. */
export function bytesFieldSize(length: number): number {
  return 1 + varintSize(length) + length;
}
