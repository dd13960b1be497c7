// @ts-check
/** What several fuzz targets need to make inputs and to judge results. */
import { deepEqual } from 'node:assert/strict';
import { concatBytes, text } from '../../../dist/base/bytes.js';
import { Random } from '../../../dist/base/random.js';
import { Writer } from '../../../dist/wire/proto/writer.js';

/** @import { Bytes } from '../../../dist/base/bytes.js' */

/**
 * Splits an input as a socket might. The same input is always split in the same places.
 *
 * @param {Bytes} input
 */
export function chunksOf(input) {
  const random = new Random(input.length * 256 + (input[input.length >> 1] ?? 0));
  const chunks = [];
  for (let at = 0, length = 0; at < input.length; at += length) {
    length = 1 + random.below(random.oneIn(3) ? 4 : input.length);
    chunks.push(input.slice(at, at + length));
  }
  return chunks;
}

/**
 * Asserts that a stream means the same however it is split, and returns that.
 *
 * @template Result
 * @param {Bytes} input
 * @param {(chunks: Bytes[]) => Result} read
 */
export function sameInChunks(input, read) {
  const whole = read([input]);
  same(read(chunksOf(input)), whole);
  return whole;
}

/**
 * `deepEqual`, but several times as fast for equal values.
 *
 * @type {(actual: unknown, expected: unknown) => void}
 */
export function same(actual, expected) {
  if (!isEqual(actual, expected)) deepEqual(actual, expected);
}

/** @type {(a: any, b: any) => boolean} */
function isEqual(a, b) {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (a instanceof Uint8Array || Array.isArray(a)) {
    for (let i = 0; i < a.length; i++) if (!isEqual(a[i], b[i])) return false;
    return a.length === b.length;
  }
  if (Object.getPrototypeOf(a) !== Object.prototype) return false;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => key in b && isEqual(a[key], b[key]));
}

const writer = new Writer();

/** @param {(to: Writer) => void} write */
export function written(write) {
  writer.reset();
  write(writer);
  return writer.copy();
}

/**
 * Makes one to `max` things.
 *
 * @type {<T>(random: Random, max: number, make: (index: number) => T) => T[]}
 */
export const some = (random, max, make) => Array.from({ length: 1 + random.below(max) }, (_, index) => make(index));

/**
 * Makes one target of several small ones. The first byte of an input says whose it is.
 *
 * @param {readonly import('./engine.js').Target[]} targets
 * @returns {import('./engine.js').Target}
 */
export function anyOf(targets) {
  return {
    async valid(random) {
      const index = random.below(targets.length);
      const made = (await targets[index]?.valid(random)) ?? '';
      return concatBytes([Uint8Array.of(index), typeof made === 'string' ? new TextEncoder().encode(made) : made]);
    },
    parse: (input) => targets[(input[0] ?? 0) % targets.length]?.parse(input.subarray(1)) ?? false,
    corpusSize: 24 * targets.length,
  };
}

/**
 * A target for a text, of which `examples` are valid.
 *
 * @type {(examples: string[], parse: (content: string) => boolean) => import('./engine.js').Target}
 */
export const texts = (examples, parse) => ({
  valid: (random) => random.pick(examples),
  parse: (input) => parse(text(input)),
});

/** One character for each byte. */
export const latin1 = (/** @type {Uint8Array} */ bytes, start = 0, end = bytes.length) =>
  Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');

/**
 * Returns `undefined` if the text is not JSON.
 *
 * @param {string} json
 */
export function plainJson(json) {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}
