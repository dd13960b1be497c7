/**
 * LZ77 with a preset dictionary, the codec of data format 4.
 *
 *     sequence   token 1 | [more literals | pairs 1] | literals | [more length] | [distance]
 *     token      literals 4 bits | same distance as before 1 bit | match length less four 3 bits
 *
 * A count that saturates its bit field continues in a varint. Long literals may begin with pairs of hexadecimal digits,
 * packed into a byte each, because digests are most of what is unique in a pod. A distance is a varint. It reaches back
 * through the output into the dictionary, and no match spans both. The data ends as soon as the output is full.
 *
 * Rule: the output depends only on the dictionary and the input, so a repair can regenerate a block, byte for byte.
 */
import { type ByteView, byteView } from '../../base/byte-view.js';
import type { Bytes } from '../../base/bytes.js';

const matchMin = 4;
const literalsMask = 15;
const sameDistance = 8;
const lengthMask = 7;
const hashedBytes = 6;
const dictionaryHashBits = 17;
const filterHashBits = 20;
const candidatesMax = 48;
const goodLength = 32;
const inputHashBits = 13;
/** Up to this size, a loop copies faster than `set` or `copyWithin`. */
const loopBytesMax = 128;
const stepBytes = 8;

const hexDigits = '0123456789abcdef';
/** -1 for a byte that is not a hex digit. */
const hexValues = Int8Array.from({ length: 256 }, (_, byte) => hexDigits.indexOf(String.fromCharCode(byte)));
const hexPairs = Uint16Array.from(
  hexValues,
  (_, pair) => (hexDigits.charCodeAt(pair >>> 4) << 8) | hexDigits.charCodeAt(pair & 15),
);

const hashAt = (view: DataView, at: number): number =>
  Math.imul(view.getInt32(at, true) ^ Math.imul(view.getUint16(at + 4, true), 0x2c1b_3c6d), 0x9e37_79b1);

/** Returns how many bytes to skip after a miss. The step grows in incompressible data. */
const stepAfter = (literals: number): number => 1 + Math.min(12, literals >> 5);

export class Compressor {
  /** The dictionary, followed by the input. */
  #window = byteView(new Uint8Array(0));
  #start = 0;
  /** For each hash, a position in the dictionary plus 1, or 0. */
  readonly #dictionaryTable: Uint16Array | Int32Array;
  /** A one-hash Bloom filter of the dictionary. It uses more hash bits than the table, so false positives are rare. */
  readonly #filter = new Int32Array(1 << (filterHashBits - 5));
  /** For each hash, a position in the input plus `#base`, which invalidates those of earlier inputs. */
  readonly #inputTable = new Int32Array(1 << inputHashBits);
  /** For each dictionary position, 1 + the previous position with the same hash, or 0 if there is none. */
  readonly #hashChain: Uint16Array | Int32Array;
  #base = 1;
  #output = byteView(new Uint8Array(0));
  #at = 0;

  constructor(dictionary: Bytes) {
    // The smaller tables stay in the processor's cache, and suffice for the dictionaries of value files.
    const Table = dictionary.length <= 1 << 16 ? Uint16Array : Int32Array;
    this.#dictionaryTable = new Table(1 << dictionaryHashBits);
    this.#start = this.#loadInput(dictionary);
    this.#hashChain = new Table(this.#start);
    for (let at = 0; at + hashedBytes <= this.#start; at++) {
      const bit = hashAt(this.#window.view, at) >>> (32 - filterHashBits);
      this.#filter[bit >>> 5] = (this.#filter[bit >>> 5] as number) | (1 << bit);
      const hash = bit >>> (filterHashBits - dictionaryHashBits);
      this.#hashChain[at] = this.#dictionaryTable[hash] as number;
      this.#dictionaryTable[hash] = at + 1;
    }
  }

  #loadInput(input: Bytes): number {
    const end = this.#start + input.length;
    if (end > this.#window.bytes.length) {
      const dictionary = this.#window.bytes.subarray(0, this.#start);
      this.#window = byteView(new Uint8Array(2 * end));
      this.#window.bytes.set(dictionary);
      this.#output = byteView(new Uint8Array(3 * end + 16));
    }
    this.#window.bytes.set(input, this.#start);
    return end;
  }

  /** Compresses `input`. The result is valid until the next call. */
  compress(input: Bytes): Bytes {
    if (this.#base > 2 ** 29) {
      this.#inputTable.fill(0);
      this.#base = 1;
    }
    this.#at = 0;
    const end = this.#loadInput(input);
    const written = this.#writeMatches(end);
    if (written < end) this.#writeLiterals(written, end, 0);
    this.#base += end - this.#start;
    return this.#output.bytes.subarray(0, this.#at);
  }

  /** Returns where the last match ends. */
  #writeMatches(end: number): number {
    const { bytes, view } = this.#window;
    const start = this.#start;
    const offset = this.#base - start;
    let written = start;
    let distance = 0;
    let at = start;
    for (const last = end - hashedBytes; at <= last;) {
      at = this.#skipLiterals(at, last, written, distance);
      if (at > last) break;
      const hash = hashAt(view, at);
      const inputMatch = (this.#inputTable[hash >>> (32 - inputHashBits)] as number) - offset;
      const dictionaryMatch = (this.#dictionaryTable[hash >>> (32 - dictionaryHashBits)] as number) - 1;
      this.#inputTable[hash >>> (32 - inputHashBits)] = at + offset;
      let from = at - distance;
      let length = distance > 0 && bytes[from] === bytes[at] ? this.#matchLength(from, at, end) : 0;
      // A new distance takes up to three bytes.
      let lengthToBeat = Math.max(length, 2) + 3;
      let candidate = inputMatch >= start ? inputMatch : dictionaryMatch;
      for (
        let tries = length < goodLength ? candidatesMax : 0;
        tries > 0 && candidate >= 0 && at + lengthToBeat < end;
        tries--
      ) {
        const mayBeLonger = view.getInt32(candidate + lengthToBeat - 3) === view.getInt32(at + lengthToBeat - 3);
        const found = mayBeLonger ? this.#matchLength(candidate, at, end) : 0;
        if (found > lengthToBeat) {
          from = candidate;
          length = lengthToBeat = found;
        }
        candidate = candidate >= start ? dictionaryMatch : (this.#hashChain[candidate] as number) - 1;
      }
      // If only one byte differs, emitting a literal and keeping the distance is cheaper than changing it twice.
      const isDetour = distance > 0 && at - from !== distance && length < goodLength;
      if (length < matchMin || (isDetour && this.#matchLength(at + 1 - distance, at + 1, end) > length - 3)) {
        at += stepAfter(at - written);
        continue;
      }
      const next = at + length;
      for (; at > written && from > 0 && from !== start && bytes[from - 1] === bytes[at - 1]; at--) from--;
      const extraLength = next - at - matchMin;
      this.#writeLiterals(written, at, (at - from === distance ? sameDistance : 0) | Math.min(extraLength, lengthMask));
      if (extraLength >= lengthMask) this.#writeVarint(extraLength - lengthMask);
      if (at - from !== distance) this.#writeVarint(at - from);
      distance = at - from;
      written = at = next;
    }
    return written;
  }

  /**
   * The fast path of `#writeMatches`: skips positions that cannot start a match, and returns the first that might. A
   * match at a new distance is at least `hashedBytes` long, so its hash equals that of its source.
   */
  #skipLiterals(from: number, last: number, written: number, distance: number): number {
    const { view } = this.#window;
    const filter = this.#filter;
    const inputTable = this.#inputTable;
    const offset = this.#base - this.#start;
    let at = from;
    for (; at <= last; at += stepAfter(at - written)) {
      const word = view.getInt32(at, true);
      const hash = hashAt(view, at);
      const bit = hash >>> (32 - filterHashBits);
      if (((filter[bit >>> 5] as number) & (1 << bit)) !== 0) break;
      const inputMatch = (inputTable[hash >>> (32 - inputHashBits)] as number) - offset;
      // An outdated position can be negative. The mask makes it 0 without a branch.
      if (view.getInt32(inputMatch & ~(inputMatch >> 31), true) === word) break;
      if (view.getInt32(at - distance, true) === word && distance > 0) break;
      inputTable[hash >>> (32 - inputHashBits)] = at + offset;
    }
    return at;
  }

  #matchLength(from: number, at: number, end: number): number {
    const { view } = this.#window;
    const max = from < this.#start ? Math.min(this.#start - from, end - at) : end - at;
    let length = 0;
    for (; length + 4 <= max; length += 4) {
      const difference = view.getInt32(from + length) ^ view.getInt32(at + length);
      if (difference !== 0) return length + (Math.clz32(difference) >>> 3);
    }
    while (length < max && view.getUint8(from + length) === view.getUint8(at + length)) length++;
    return length;
  }

  #writeLiterals(from: number, to: number, matchBits: number): void {
    const { bytes } = this.#window;
    const output = this.#output.bytes;
    let at = from;
    output[this.#at++] = (Math.min(to - from, literalsMask) << 4) | matchBits;
    if (to - from >= literalsMask) {
      this.#writeVarint(to - from - literalsMask);
      const pairsAt = this.#at++;
      for (; at + 1 < to && at - from < 2 * 0xff; at += 2) {
        const pair = ((hexValues[bytes[at] as number] as number) << 4) | (hexValues[bytes[at + 1] as number] as number);
        if (pair < 0) break;
        output[this.#at++] = pair;
      }
      output[pairsAt] = (at - from) >>> 1;
    }
    copy(this.#window, at, this.#output, this.#at, to - at);
    this.#at += to - at;
  }

  #writeVarint(value: number): void {
    let rest = value;
    for (; rest > 0x7f; rest >>>= 7) this.#output.bytes[this.#at++] = rest | 0x80;
    this.#output.bytes[this.#at++] = rest;
  }
}

/** Copies `length` bytes. The ranges must not overlap. */
function copy(source: ByteView, from: number, target: ByteView, to: number, length: number): void {
  if (length > loopBytesMax) target.bytes.set(source.bytes.subarray(from, from + length), to);
  else if (length < 4) for (let i = 0; i < length; i++) target.bytes[to + i] = source.bytes[from + i] as number;
  else {
    const { view } = source;
    const last = length - 4;
    for (let i = 0; i < last; i += 4) target.view.setInt32(to + i, view.getInt32(from + i, true), true);
    target.view.setInt32(to + last, view.getInt32(from + last, true), true);
  }
}

export class Decompressor {
  #input = byteView(new Uint8Array(0));
  #at = 0;
  #end = 0;

  open(input: ByteView, start: number, end: number): this {
    this.#input = input;
    this.#at = start;
    this.#end = end;
    return this;
  }

  /** Fills `output[start, end)`. Returns false if the input is invalid. */
  fill(output: ByteView, start: number, end: number, dictionary: ByteView): boolean {
    const input = this.#input;
    const { bytes, view } = input;
    const outputView = output.view;
    const dictionaryView = dictionary.view;
    const dictionaryBytes = dictionary.bytes.length;
    let distance = 0;
    let to = start;
    while (to < end) {
      const token = bytes[this.#at++] ?? 0;
      let literals = token >>> 4;
      if (literals === literalsMask) {
        literals += this.#varint();
        const pairs = bytes[this.#at++] ?? 0;
        if (2 * pairs > literals || to + literals > end) return false;
        literals -= 2 * pairs;
        for (let i = 0; i < pairs; i++, to += 2) outputView.setUint16(to, hexPairs[bytes[this.#at++] ?? 0] as number);
      }
      const at = this.#at;
      if (at + literals > this.#end || to + literals > end) return false;
      if (literals <= loopBytesMax && at + literals + stepBytes <= bytes.length && to + literals + stepBytes <= end)
        copySteps(view, at, outputView, to, literals);
      else copy(input, at, output, to, literals);
      this.#at = at + literals;
      to += literals;
      if (to === end) break;
      const length = matchMin + (token & lengthMask) + ((token & lengthMask) === lengthMask ? this.#varint() : 0);
      if ((token & sameDistance) === 0) distance = this.#varint();
      const before = start - (to - distance);
      if (this.#at > this.#end || distance === 0 || to + length > end) return false;
      const isShort = length <= loopBytesMax && to + length + stepBytes <= end;
      if (before <= 0) {
        if (isShort && distance >= stepBytes) copySteps(outputView, to - distance, outputView, to, length);
        else repeat(output, to - distance, to, to + length);
      } else if (before > dictionaryBytes || length > before) return false;
      else if (isShort && length + stepBytes <= before)
        copySteps(dictionaryView, dictionaryBytes - before, outputView, to, length);
      else copy(dictionary, dictionaryBytes - before, output, to, length);
      to += length;
    }
    return true;
  }

  #varint(): number {
    let value = 0;
    for (let shift = 0, byte = 0x80; byte > 0x7f && shift < 28; shift += 7) {
      byte = this.#input.bytes[this.#at++] ?? 0;
      value |= (byte & 0x7f) << shift;
    }
    return value;
  }
}

/**
 * Copies `length` bytes, rounded up to a multiple of `stepBytes`, which saves the unpredictable branches of a remainder.
 * The source and the target must both have room for the extra bytes.
 */
function copySteps(source: DataView, from: number, target: DataView, to: number, length: number): void {
  for (let i = 0; i < length; i += stepBytes) {
    target.setInt32(to + i, source.getInt32(from + i, true), true);
    target.setInt32(to + i + 4, source.getInt32(from + i + 4, true), true);
  }
}

/** Fills [to, end) with repetitions of [from, to). */
function repeat(output: ByteView, from: number, to: number, end: number): void {
  for (let at = to; at < end; at += at - from) {
    const length = Math.min(at - from, end - at);
    if (length > loopBytesMax) output.bytes.copyWithin(at, from, from + length);
    else copy(output, from, output, at, length);
  }
}
