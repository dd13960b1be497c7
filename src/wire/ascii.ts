/** Writes words and numbers as ASCII bytes, without building a string first. */
import { type Bytes, utf8 } from '../base/bytes.js';
import type { Writer } from './proto/writer.js';

const digitZero = 0x30;
const int32Max = 0x7fff_ffff;

/** Writes a safe integer. */
export function writeInteger(out: Writer, value: number): void {
  if (value < 0) return writeAscii(out, `${value}`);
  let count = 1;
  for (let power = 10; power <= value; power *= 10) count++;
  out.reserve(count);
  const { bytes } = out;
  out.at += count;
  let { at } = out;
  let high = value;
  while (high > int32Max) {
    const rest = Math.floor(high / 10);
    // Subtract before adding `digitZero`, or the sum could exceed 2^53 and lose precision.
    bytes[--at] = digitZero + (high - rest * 10);
    high = rest;
  }
  // Switch to 32-bit division, which is faster.
  let low = high | 0;
  do {
    const rest = (low / 10) | 0;
    bytes[--at] = digitZero + (low - rest * 10);
    low = rest;
  } while (low > 0);
}

export function writeAscii(out: Writer, text: string): void {
  out.reserve(text.length);
  const { bytes, at } = out;
  for (let i = 0; i < text.length; i++) bytes[at + i] = text.charCodeAt(i);
  out.at = at + text.length;
}

/** A pre-encoded string for hot paths. Copying its bytes is twice as fast as copying a string's characters. */
export class AsciiLiteral {
  readonly #bytes: Bytes;

  constructor(text: string) {
    this.#bytes = utf8(text);
  }

  writeTo(out: Writer): void {
    const literal = this.#bytes;
    out.reserve(literal.length);
    const { bytes, at } = out;
    for (let i = 0; i < literal.length; i++) bytes[at + i] = literal[i] as number;
    out.at = at + literal.length;
  }
}

/** The value of a hexadecimal digit, or -1. */
export function hexDigit(byte: number): number {
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  const letter = byte | 0x20;
  return letter >= 0x61 && letter <= 0x66 ? letter - 0x57 : -1;
}
