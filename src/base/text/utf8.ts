import type { Bytes } from '../bytes.js';

/** Whether `bytes[start, end)` is UTF-8 by Go's rules: no overlong forms, no surrogates, nothing above U+10FFFF. */
export function isUtf8(bytes: Bytes, start: number, end: number): boolean {
  for (let at = start; at < end;) {
    const length = characterLength(bytes, at, end);
    if (length === 0) return false;
    at += length;
  }
  return true;
}

/** Returns the length of the character at `at`, or 0 if it is invalid or reaches beyond `end`. */
export function characterLength(bytes: Bytes, at: number, end: number): number {
  const first = bytes[at] as number;
  if (first < 0x80) return 1;
  const length = sequenceLength(first);
  if (length === 0 || at + length > end) return 0;
  const second = bytes[at + 1] as number;
  if (second < secondByteMin(first) || second > secondByteMax(first)) return 0;
  for (let i = 2; i < length; i++) if (((bytes[at + i] as number) & 0xc0) !== 0x80) return 0;
  return length;
}

/** Decodes the valid character of `length` bytes at `at`, which is not ASCII. */
export function codePointAt(bytes: Bytes, at: number, length: number): number {
  let code = (bytes[at] as number) & (0x7f >> length);
  for (let i = 1; i < length; i++) code = (code << 6) | ((bytes[at + i] as number) & 0x3f);
  return code;
}

function sequenceLength(first: number): number {
  if (first < 0xc2 || first > 0xf4) return 0;
  if (first < 0xe0) return 2;
  return first < 0xf0 ? 3 : 4;
}

function secondByteMin(first: number): number {
  if (first === 0xe0) return 0xa0;
  return first === 0xf0 ? 0x90 : 0x80;
}

function secondByteMax(first: number): number {
  if (first === 0xed) return 0x9f;
  return first === 0xf4 ? 0x8f : 0xbf;
}
