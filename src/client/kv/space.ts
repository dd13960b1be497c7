/** The key prefix and the value codec of a namespace or collection. */
import { type Bytes, concatBytes, equalBytes, noBytes } from '../../base/bytes.js';
import type { KeyValue } from '../../gen/api.js';
import { bytesCodec, type Codec } from './codec.js';
import {
  bytesOf,
  type FilteredSpan,
  filteredSpanOf,
  type Key,
  type KeyPattern,
  type Keys,
  type Span,
  spanOf,
} from './keys.js';
import { Pair } from './pair.js';

export class Space<Written, Read> {
  constructor(
    /** The prefix of all keys in this space. It is hidden from callers. */
    readonly within: Bytes,
    readonly codec: Codec<Written, Read>,
  ) {}

  /** Returns the nested space under `prefix`. */
  inner<Written, Read>(prefix: Key, codec: Codec<Written, Read>): Space<Written, Read> {
    return new Space(concatBytes([this.within, bytesOf(prefix)]), codec);
  }

  span(keys: Keys): Span {
    return spanOf(keys, this.within);
  }

  filteredSpan(keys: Keys | KeyPattern): FilteredSpan {
    return filteredSpanOf(keys, this.within);
  }

  /** Strips this space's prefix from a full key. Returns undefined if the key is outside the space. */
  inside(key: Bytes): Bytes | undefined {
    const { length } = this.within;
    return equalBytes(key.subarray(0, length), this.within) ? key.subarray(length) : undefined;
  }

  pair(stored: KeyValue): Pair<Read> {
    return new Pair(stored, this.codec, this.within.length);
  }
}

export const rootSpace = new Space(noBytes, bytesCodec);
