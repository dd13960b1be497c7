/** A key with its value, as it was at some revision. */
import { type Bytes, text } from '../../base/bytes.js';
import type { KeyValue } from '../../gen/api.js';
import { jsonOf } from '../printable.js';
import type { Codec } from './codec.js';

export class Pair<Value = Uint8Array> {
  /** The key as text. Keys that are not UTF-8 are only exact in `keyBytes`. */
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** The value as it is stored. */
  readonly valueBytes: Uint8Array;
  /** The number of puts since the key was created: 1 for a new key. */
  readonly version: number;
  /** The revision in which the key was created. */
  readonly createRevision: number;
  /** The revision in which the key was last put. */
  readonly modRevision: number;
  /** The lease that the key is attached to, or `0n`. */
  readonly lease: bigint;
  readonly #codec: Codec<never, Value>;
  #value: { readonly decoded: Value } | undefined;

  /** `hidden` is the number of bytes at the beginning of the key that belong to its namespace. */
  constructor(stored: KeyValue, codec: Codec<never, Value>, hidden: number) {
    const key = stored.key.subarray(hidden);
    this.key = text(key);
    this.keyBytes = key;
    this.valueBytes = stored.value;
    this.version = stored.version;
    this.createRevision = stored.createRevision;
    this.modRevision = stored.modRevision;
    this.lease = stored.lease;
    this.#codec = codec;
  }

  /**
   * The value: its bytes, or in a collection what they stand for. It is decoded when it is first used, so that one bad
   * value does not end a watch or a listing. Throws if it is not JSON, or `InvalidValueError` if the schema refuses it.
   */
  get value(): Value {
    this.#value ??= { decoded: this.#codec.decode(this.valueBytes as Bytes) };
    return this.#value.decoded;
  }

  /** The value as text. */
  text(): string {
    return text(this.valueBytes as Bytes);
  }

  /** The value as JSON. For values of one kind, a `collection` checks the type too. */
  json<T = unknown>(): T {
    return JSON.parse(this.text()) as T;
  }

  /**
   * The same pair in memory of its own. Otherwise, a pair holds all of the response that it came with.
   * @internal
   */
  detached(): Pair<Value> {
    const { keyBytes, valueBytes, version, createRevision, modRevision, lease } = this;
    const stored = { key: keyBytes.slice(), value: valueBytes.slice(), version, createRevision, modRevision, lease };
    return new Pair(stored, this.#codec, 0);
  }

  /** What `console.log` prints: the text of the value rather than its bytes. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return this.#shown();
  }

  /** The same in JSON, with the lease in hex. */
  toJSON(): object {
    return jsonOf(this.#shown());
  }

  #shown(): object {
    const { key, version, createRevision, modRevision, lease } = this;
    return { key, text: this.text(), version, createRevision, modRevision, lease };
  }
}
