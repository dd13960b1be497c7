/**
 * Maps a collection's records to the keys of its indexes, which `base/keys/index-keys.ts` describes. Each entry belongs
 * to one record, even in a unique index, so removing a record's entries never affects another record.
 */
import { createHash } from 'node:crypto';
import { inspect } from 'node:util';
import { type Bytes, concatBytes, utf8 } from '../../base/bytes.js';
import { indexInfix, indexPrefixOf } from '../../base/keys/index-keys.js';
import { bytesCodec } from '../kv/codec.js';
import type { Pair } from '../kv/pair.js';
import { Space } from '../kv/space.js';

/** A value that records can be found by. The number 1 and the string `'1'` are different values. */
export type IndexValue = string | number | boolean;

/** An index of a collection. */
export interface Index<Value> {
  /**
   * Returns the value that a record is found by, or an array of such values. Undefined and null are left out of
   * the index, also in an array. The result must depend only on the record. If you change this function, rename the index.
   */
  readonly by: (value: Value) => IndexValue | undefined | null | readonly (IndexValue | undefined | null)[];
  /** Rejects a write with `UniqueIndexError` if another record has the same value. Default: false. */
  readonly unique?: boolean | undefined;
}

/** One value of one index. */
export interface Term {
  readonly index: string;
  readonly value: IndexValue;
  readonly unique: boolean;
  /** The prefix of its entries, within the space of the indexes. */
  readonly prefix: string;
}

/** The terms of a stored record in one index, or why this program cannot tell them. */
export type StoredTerms = { readonly terms: Term[] } | { readonly terms?: undefined; readonly cause: unknown };

/** A write deletes this many entries and puts as many, and etcd allows 128 operations in a transaction. */
export const termsMax = 60;
const valueLengthMax = 256;
/** Matches the name of an index and a value. Only a quoted value can contain a slash. */
const entryPrefix = /^[^/]*\/(?:"(?:[^"\\]|\\.)*"|[^/]*)\//s;

export class IndexLayout<Read> {
  readonly records: Space<never, Read>;
  readonly space: Space<string, Uint8Array>;
  readonly indexes: ReadonlyMap<string, Index<Read>>;

  constructor(records: Space<never, Read>, indexes: Readonly<Record<string, Index<Read>>>) {
    if (records.within.at(-1) === indexInfix.charCodeAt(0))
      throw new TypeError("the prefix of an indexed collection cannot end in '#'");
    this.records = records;
    this.space = new Space(indexPrefixOf(records.within), bytesCodec);
    this.indexes = new Map(Object.entries(indexes));
    if (this.indexes.size > termsMax) throw new RangeError(`a collection can have at most ${termsMax} indexes`);
    for (const [name, index] of this.indexes) checkIndex(name, index);
  }

  term(index: string, value: IndexValue): Term {
    const definition = this.indexes.get(index);
    if (definition === undefined) throw new TypeError(`the collection has no index '${index}'`);
    if (!(typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)))
      throw new TypeError(`index '${index}' takes strings, finite numbers and booleans, not ${inspect(value)}`);
    // JSON escapes quotes, so no value's prefix begins with another's.
    const json = JSON.stringify(value);
    const encoded = json.length > valueLengthMax ? `#${createHash('sha256').update(json).digest('hex')}` : json;
    return { index, value, unique: definition.unique ?? false, prefix: `${index}/${encoded}/` };
  }

  /** Returns a value's terms, without duplicates. Throws if the value cannot be indexed. */
  termsOf(value: Read, names: Iterable<string> = this.indexes.keys()): Term[] {
    const terms = new Map<string, Term>();
    for (const index of names)
      for (const each of [this.indexes.get(index)?.by(value)].flat()) {
        if (each === undefined || each === null) continue;
        const term = this.term(index, each);
        terms.set(term.prefix, term);
      }
    if (terms.size > termsMax) throw new RangeError(`a record can have ${termsMax} index values, not ${terms.size}`);
    return [...terms.values()];
  }

  /** Another program may have stored something that fails the schema, or that the function of this index rejects. */
  storedTermsOf(record: Pair<Read>, index: string): StoredTerms {
    try {
      return { terms: this.termsOf(record.peek(), [index]) };
    } catch (cause) {
      return { cause };
    }
  }

  /** Whether a record has a term, even among more values than an index takes. Unknown if the schema or `by` rejects it. */
  hasTerm(record: Pair<Read>, { index, value }: Term): boolean | 'unknown' {
    try {
      return [this.indexes.get(index)?.by(record.peek())].flat().includes(value);
    } catch {
      return 'unknown';
    }
  }

  entryKey({ prefix }: Term, recordKey: Uint8Array): Bytes {
    return concatBytes([utf8(prefix), recordKey as Bytes]);
  }

  /** Returns the key of the record that an entry belongs to. */
  recordKeyOf(entry: Pair): Uint8Array {
    const [prefix = ''] = entryPrefix.exec(Buffer.from(entry.keyBytes).toString('latin1')) ?? [];
    return entry.keyBytes.subarray(prefix.length);
  }

  /** Returns the term of an entry, if `record` is known to have it. */
  termOfEntry(entry: Pair, record: Pair<Read>): Term | undefined {
    const isEntry = (term: Term) => Buffer.compare(this.entryKey(term, record.keyBytes), entry.keyBytes) === 0;
    return this.storedTermsOf(record, indexOf(entry)).terms?.find(isEntry);
  }

  /**
   * Whether a record has the value of an entry. If this program cannot index the record, an entry that is not older
   * than the record still proves that. For an older one, the answer is unknown.
   */
  confirms(record: Pair<Read>, entry: Pair): boolean | 'unknown' {
    if (this.termOfEntry(entry, record) !== undefined) return true;
    if (this.storedTermsOf(record, indexOf(entry)).terms !== undefined) return false;
    return entry.modRevision >= record.modRevision || 'unknown';
  }
}

const indexOf = ({ key }: Pair): string => key.slice(0, key.indexOf('/'));

function checkIndex(name: string, index: Index<never>): void {
  if (!/^[\w.-]+$/.test(name))
    throw new TypeError(`the name of an index must consist of letters, digits, '_', '.' and '-', not '${name}'`);
  const { by, unique = false, ...others } = index ?? {};
  if (typeof by !== 'function' || typeof unique !== 'boolean' || Object.keys(others).length > 0)
    throw new TypeError(`index '${name}' must have the form { by: (value) => ..., unique?: boolean }`);
}
