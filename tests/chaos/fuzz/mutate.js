// @ts-check
/** Changes a valid input in a few places, in the ways that break parsers most often. */
import { concatBytes, utf8 } from '../../../dist/base/bytes.js';

/** @import { Bytes } from '../../../dist/base/bytes.js' */
/** @import { Random } from '../../../dist/base/random.js' */

/**
 * @typedef {object} Material
 * @property {readonly Bytes[]} corpus Other inputs, from which pieces are taken.
 * @property {readonly Bytes[]} tokens
 * @property {boolean} inPlace Bytes are only overwritten, because moving them would break everything behind them.
 */

const edgeBytes = [0, 1, 2, 7, 8, 0x0a, 0x20, 0x3f, 0x40, 0x7e, 0x7f, 0x80, 0x81, 0xc0, 0xfe, 0xff];
const edgeNumbers = [
  0n,
  1n,
  255n,
  2n ** 15n,
  2n ** 24n,
  2n ** 31n - 1n,
  2n ** 31n,
  2n ** 32n,
  2n ** 53n,
  2n ** 63n,
  -1n,
];

/** Each number in 2, 4 and 8 bytes of both orders, and as a varint. */
export const binaryTokens = edgeNumbers.flatMap((number) => {
  const bytes = new Uint8Array(BigInt64Array.of(number).buffer);
  const widths = [2, 4, 8].map((length) => bytes.slice(0, length));
  return [...widths, ...widths.map((each) => each.toReversed()), varintOf(BigInt.asUintN(64, number))];
});

export const textTokens = [
  ...edgeNumbers.map(String),
  ...['1.5', '1e999', '00', '0x', '18446744073709551616', '__proto__', 'constructor', 'toString'],
  ...['\n', '\r\n', '\t', '\0', '\ufeff', '\u2028', 'é', '\u{1f600}', ...' "\'\\%:;,.=-/#*@[]{}()'],
].map(utf8);

export const jsonTokens = ['null', 'true', '[]', '{}', '""', '{"toString":0}', '[null]', '\\u00', '\\ud800', '\\"'];

/** Rarely, a piece is repeated up to this length, which shows quadratic time and deep recursion. */
const repeatedBytesMax = 100_000;
const repeatOdds = 4000;

/**
 * @param {Random} random
 * @param {Bytes} input It is not changed.
 * @param {Material} material
 */
export function mutate(random, input, material) {
  /** @type {Bytes} */
  let bytes = input.slice();
  for (let left = random.oneIn(2) ? 1 : 2 + random.below(4); left > 0; left--) {
    const at = placeIn(random, bytes);
    if (material.inPlace || random.oneIn(2)) overwrite(random, bytes, at, material);
    else bytes = resize(random, bytes, at, material);
  }
  return material.inPlace && random.oneIn(100) ? bytes.slice(0, random.below(bytes.length)) : bytes;
}

/**
 * Prefers places near bytes that are not zero, because the pages of a database are mostly empty.
 *
 * @type {(random: Random, bytes: Bytes) => number}
 */
function placeIn(random, bytes) {
  let at = random.below(bytes.length);
  for (let tries = 0; tries < 20 && bytes[at] === 0; tries++) at = random.below(bytes.length);
  return random.oneIn(2) ? at : Math.max(0, Math.min(bytes.length - 1, at + random.below(16) - 8));
}

/** @type {(random: Random, bytes: Bytes, at: number, material: Material) => void} */
function overwrite(random, bytes, at, material) {
  const kind = random.below(6);
  if (kind === 0) bytes[at] = (bytes[at] ?? 0) ^ (1 << random.below(8));
  else if (kind === 1) bytes[at] = (bytes[at] ?? 0) + random.below(9) - 4;
  else if (kind === 2) bytes[at] = random.pick(edgeBytes);
  else if (kind === 3) bytes[at] = random.below(256);
  else bytes.set(pieceOf(random, material).subarray(0, bytes.length - at), at);
}

/** @type {(random: Random, bytes: Bytes, at: number, material: Material) => Bytes} */
function resize(random, bytes, at, material) {
  /** @type {(start: number, end: number, piece?: Bytes) => Bytes} */
  const splice = (start, end, piece = new Uint8Array(0)) =>
    concatBytes([bytes.subarray(0, start), piece, bytes.subarray(end)]);
  if (random.oneIn(repeatOdds)) return splice(at, at, repeated(random, pieceOf(random, material)));
  const kind = random.below(8);
  if (kind === 0) return bytes.slice(0, at);
  if (kind <= 2) return splice(at, at + 1 + random.below(8));
  if (kind <= 5) return splice(at, at, pieceOf(random, material));
  return splice(...wordAround(bytes, at), pieceOf(random, material));
}

/** @type {(random: Random, material: Material) => Bytes} */
function pieceOf(random, { corpus, tokens }) {
  if (!random.oneIn(3)) return random.pick(tokens);
  const other = random.pick(corpus);
  const start = placeIn(random, other);
  return other.subarray(start, start + 1 + random.below(random.pick([4, 32])));
}

/** @type {(random: Random, piece: Bytes) => Bytes} */
function repeated(random, piece) {
  return new Uint8Array(random.below(repeatedBytesMax)).map((_, at) => piece[at % piece.length] ?? 0);
}

const isOfWord = (byte = 0) => (byte >= 0x30 && byte <= 0x39) || ((byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a);
const quote = 0x22;

/**
 * The letters and digits around a place, with their quotes.
 *
 * @type {(bytes: Bytes, at: number) => [start: number, end: number]}
 */
function wordAround(bytes, at) {
  let [start, end] = [at, at + 1];
  while (isOfWord(bytes[start - 1])) start--;
  while (isOfWord(bytes[end])) end++;
  return bytes[start - 1] === quote && bytes[end] === quote ? [start - 1, end + 1] : [start, end];
}

/** @param {bigint} number */
function varintOf(number) {
  const bytes = [];
  let rest = number;
  for (; rest > 0x7fn; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Uint8Array.of(...bytes, Number(rest));
}
