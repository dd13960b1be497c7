/**
 * Patterns of keys. `*` matches any bytes except `/`, and `**` any bytes. `\*` and `\\` stand for a star and a
 * backslash, and every other byte for itself. A pattern must match the whole key.
 *
 *     /app/   *  /v  **   .json
 *     start   middle      end
 *
 * The start and the end are compared directly. The middle is matched by the shift-and algorithm, which never goes back
 * in the key. Bit `n` of its state is set if the bytes so far can match the middle up to its `n`th literal. A wildcard
 * keeps its bit set. The state has at most 8 words, so no pattern costs more than 8 steps for each byte of a key.
 */
import { type Bytes, concatBytes, startsWith } from '../bytes.js';

const [star, slash, backslash] = [0x2a, 0x2f, 0x5c];
/** The most literal bytes between the first and the last wildcard. */
const middleBytesMax = 255;

/** The rows of `Glob`'s table after those of the 256 bytes. */
const [anyWildcard, doubleWildcard] = [256, 257];
const state = new Int32Array(8);

/** The names of the errors in `wire/errors.ts`. */
export type GlobError = 'globBadEscape' | 'globTooLong';

export class Glob {
  /** The pattern as it was written. */
  readonly source: Bytes;
  /** The bytes before the first wildcard. All matching keys begin with them. */
  readonly start: Bytes;
  readonly hasWildcard: boolean;
  readonly #end: Bytes;
  readonly #middleBytes: number;
  readonly #words: number;
  /** For each byte, the bits that it can set. Then the bits that wildcards keep. */
  readonly #table: Int32Array;

  /** Copies `source`. */
  static parse(source: Bytes): Glob | GlobError {
    const literals = new Uint8Array(source.length);
    /** Maps the number of literals before a wildcard to whether it is `**`. */
    const wildcards = new Map<number, boolean>();
    let [count, first] = [0, -1];
    for (let at = 0; at < source.length; at++) {
      if (source[at] === star) {
        if (first < 0) first = count;
        if (count - first > middleBytesMax) return 'globTooLong';
        wildcards.set(count, wildcards.has(count));
        continue;
      }
      if (source[at] === backslash && !isSpecial(source[++at])) return 'globBadEscape';
      literals[count++] = source[at] as number;
    }
    return new Glob(source.slice(), literals.subarray(0, count), wildcards);
  }

  private constructor(source: Bytes, literals: Bytes, wildcards: ReadonlyMap<number, boolean>) {
    const first = Math.min(literals.length, ...wildcards.keys());
    const last = Math.max(first, ...wildcards.keys());
    this.source = source;
    this.start = literals.subarray(0, first);
    this.hasWildcard = wildcards.size > 0;
    this.#end = literals.subarray(last);
    this.#middleBytes = last - first;
    this.#words = (this.#middleBytes >> 5) + 1;
    this.#table = new Int32Array((doubleWildcard + 1) * this.#words);
    for (let at = first; at < last; at++) this.#setBit(literals[at] as number, at - first + 1);
    for (const [at, isDouble] of wildcards) {
      this.#setBit(anyWildcard, at - first);
      if (isDouble) this.#setBit(doubleWildcard, at - first);
    }
  }

  #setBit(row: number, bit: number): void {
    (this.#table[row * this.#words + (bit >> 5)] as number) |= 1 << (bit & 31);
  }

  /** About how much memory the pattern takes. */
  get sizeBytes(): number {
    return 1024 + 2 * this.source.length + this.#table.byteLength;
  }

  /** The most that `matches` costs, in the unit of `tasks/work.ts`. */
  costOf(key: Bytes): number {
    return 1 + (key.length * this.#words) / 64;
  }

  matches(key: Bytes): boolean {
    const end = this.#end;
    const stop = key.length - end.length;
    if (stop < this.start.length) return false;
    for (let at = 0; at < end.length; at++) if (key[stop + at] !== end[at]) return false;
    return startsWith(key, this.start) && this.#matchesMiddle(key, stop);
  }

  #matchesMiddle(key: Bytes, stop: number): boolean {
    const table = this.#table;
    const words = this.#words;
    for (let word = 0; word < words; word++) state[word] = word === 0 ? 1 : 0;
    for (let at = this.start.length; at < stop; at++) {
      const byte = key[at] as number;
      const keeping = byte === slash ? doubleWildcard : anyWildcard;
      for (let word = 0, carry = 0; word < words; word++) {
        const bits = state[word] as number;
        const advanced = ((bits << 1) | carry) & (table[byte * words + word] as number);
        state[word] = advanced | (bits & (table[keeping * words + word] as number));
        carry = bits >>> 31;
      }
    }
    return ((state[words - 1] as number) & (1 << (this.#middleBytes & 31))) !== 0;
  }
}

const isSpecial = (byte: number | undefined) => byte === star || byte === backslash;

/** Returns the pattern that matches `prefix`, whatever its bytes are, followed by a match of `pattern`. */
export function prefixedGlob(prefix: Bytes, pattern: Bytes): Bytes {
  const escaped = [...prefix].flatMap((byte) => (isSpecial(byte) ? [backslash, byte] : byte));
  return concatBytes([Uint8Array.from(escaped), pattern]);
}
