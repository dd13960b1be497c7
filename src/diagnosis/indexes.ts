/**
 * Tells the keys of indexes, which `base/keys/index-keys.ts` describes, from other keys with such names.
 *
 * A name proves nothing: `/pages/a#index.html` would be the mark `html` of the collection `/pages/a.`. A collection is
 * known to be indexed only by its token, which has a value of its own, or by a mark together with a well-formed entry of
 * the same index. The second rule is for the clients of 0.9.0, which write no token.
 *
 * A collection is named by its prefix, as a string with one character per byte.
 */
import { type Bytes, equalBytes, utf8 } from '../base/bytes.js';
import { indexInfix, indexPrefixOf, tokenValue } from '../base/keys/index-keys.js';
import { endOfKey, rangeEndOfPrefix } from '../base/keys/range-ends.js';
import { keyChars } from './locks.js';

/** The longest prefix of a collection that is looked for. A search takes the square of this in bytes. */
export const collectionBytesMax = 512;

interface Pair {
  readonly key: Bytes;
  readonly value: Bytes;
}

export const bytesOfChars = (chars: string): Bytes => Uint8Array.from(chars, (char) => char.charCodeAt(0));
export const tokenKeyOf = (collection: string): Bytes => indexPrefixOf(bytesOfChars(collection));
export const rangeUnder = (key: Bytes) => ({ key, rangeEnd: rangeEndOfPrefix(key) });

const infixPattern = new RegExp(`${indexInfix}([^#])`, 'g');
const markPattern = /^[\w.-]+$/;
const entryPattern = /^([\w.-]+)\/(?:"(?:[^"\\]|\\.){0,1024}"|-?\d[\d.e+-]*|true|false|#[\da-f]{64})\//s;
const tokenBytes = utf8(tokenValue);

/** The collections among whose index keys `key` lies, each with the part of the key after the token's name. */
export const placesOf = (key: string): { readonly collection: string; readonly rest: string }[] =>
  [...key.matchAll(infixPattern)].map(({ index, 0: infix, 1: last }) => ({
    collection: key.slice(0, index) + last,
    rest: key.slice(index + infix.length),
  }));

interface Role {
  readonly collection: string;
  readonly kind: 'token' | 'mark' | 'entry';
  readonly index: string;
}

/** What a pair would be to each collection, if that is indexed. Empty for nearly all pairs. */
export function rolesOf({ key, value }: Pair): Role[] {
  const isToken = equalBytes(value, tokenBytes);
  if (!isToken && value.length > 0) return [];
  return placesOf(keyChars(key)).flatMap(({ collection, rest }): Role[] => {
    if (isToken) return rest === '' ? [{ collection, kind: 'token', index: '' }] : [];
    if (markPattern.test(rest)) return [{ collection, kind: 'mark', index: rest }];
    const index = entryPattern.exec(rest)?.[1];
    return index === undefined ? [] : [{ collection, kind: 'entry', index }];
  });
}

/** The evidence of indexes among some pairs, which may be added in any order. */
export class IndexKeys {
  readonly collections = new Set<string>();
  /** For the marks and entries that prove nothing yet: which of the two an index has shown. */
  readonly #halves = new Map<string, Role['kind']>();

  add(pair: Pair): void {
    for (const { collection, kind, index } of rolesOf(pair)) {
      const id = `${collection}#${index}`;
      if (kind === 'token' || (this.#halves.get(id) ?? kind) !== kind) this.collections.add(collection);
      else this.#halves.set(id, kind);
    }
  }

  /** Whether a pair is known to be a token, a mark or an entry. */
  has(pair: Pair): boolean {
    return rolesOf(pair).some(({ collection, kind }) => kind === 'token' || this.collections.has(collection));
  }
}

export interface IndexState {
  /** `uncertain` if a key has the name of a mark, but nothing proves that it is one. */
  readonly kind: 'none' | 'uncertain' | 'indexed';
  /** The mod revision of the key with the token's name, or 0 if there is none. */
  readonly tokenRevision: number;
  /** The token and the marks. */
  readonly keys: readonly Bytes[];
}

/** Yields ranges, and is given the first pair of each. */
export type IndexReading = Generator<
  { readonly key: Bytes; readonly rangeEnd: Bytes },
  IndexState,
  (Pair & { readonly modRevision: number }) | undefined
>;

/** The keys that are read in search of evidence. */
const unprovenReadsMax = 16;

/**
 * Reads the token, the marks, and the first entry of each index. The token is read first, so a mark that is set during
 * the later reads has changed it. With `isKindEnough`, it stops at the first evidence.
 */
export function* readIndex(collection: string, isKindEnough = false): IndexReading {
  const range = rangeUnder(tokenKeyOf(collection));
  const [evidence, keys] = [new IndexKeys(), [] as Bytes[]];
  const isProven = () => evidence.collections.has(collection);
  let tokenRevision = 0;
  for (let [key, reads] = [range.key, 0]; isProven() ? !isKindEnough : reads < unprovenReadsMax; reads++) {
    const pair = yield { ...range, key };
    if (pair === undefined) break;
    evidence.add(pair);
    if (pair.key.length === range.key.length) tokenRevision = pair.modRevision;
    if (rolesOf(pair).some((role) => role.collection === collection && role.kind !== 'entry')) keys.push(pair.key);
    // Skip the other entries of an index.
    const slash = pair.key.indexOf(0x2f, range.key.length);
    key = slash < 0 ? endOfKey(pair.key) : rangeEndOfPrefix(pair.key.subarray(0, slash + 1));
  }
  if (isProven()) return { kind: 'indexed', tokenRevision, keys };
  if (keys.length === 0) return { kind: 'none', tokenRevision, keys };
  // A build may have set the token and the mark after the first read.
  const first = yield range;
  if (first?.key.length === range.key.length && first.modRevision !== tokenRevision)
    return yield* readIndex(collection, isKindEnough);
  return { kind: 'uncertain', tokenRevision, keys };
}
