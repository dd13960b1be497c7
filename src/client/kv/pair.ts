/** A key with its value, as it was at some revision. */
import { type Bytes, text } from '../../base/bytes.js';
import type { KeyValue } from '../../gen/api.js';
import { jsonOf } from '../printable.js';
import { type Codec, type Replaced, withKey } from './codec.js';

/** A key and its value, with the revisions and the lease that etcd stores for them. */
export class Pair<Value = Uint8Array> {
  /** The key as a string. Use `keyBytes` for keys that are not valid UTF-8. */
  readonly key: string;
  readonly keyBytes: Uint8Array;
  /** The raw value. */
  readonly valueBytes: Uint8Array;
  /** The number of puts since the key was created: 1 for a new key. */
  readonly version: number;
  /** The revision at which the key was created. */
  readonly createRevision: number;
  /** The revision at which the key was last modified. */
  readonly modRevision: number;
  /** The lease that the key is attached to, or `0n`. */
  readonly lease: bigint;
  readonly #codec: Codec<never, Value>;
  #value: { readonly decoded: Value } | undefined;
  #keyId: string | undefined;
  #hasSeenValue = false;
  #hasSeenText = false;

  /** `prefixBytes` is the length of the namespace prefix, which is stripped from the key. */
  constructor(stored: KeyValue, codec: Codec<never, Value>, prefixBytes: number) {
    const key = prefixBytes === 0 ? stored.key : stored.key.subarray(prefixBytes);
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
   * The value, normally as raw bytes. If the pair was read through a `Collection`, this is the parsed JSON value
   * instead. Reading this property then throws if the value is not JSON, and throws `InvalidValueError` if it fails
   * schema validation. Both errors name the key. The value is decoded only when you first read it, so one bad value
   * does not end a watch or a listing.
   */
  get value(): Value {
    const value = this.peek();
    this.#hasSeenValue = true;
    return value;
  }

  /** Returns the value for the client's own use, which does not count as a read by the program. @internal */
  peek(): Value {
    const [codec, bytes, keyId] = [this.#codec, this.valueBytes as Bytes, this.#keyId];
    try {
      this.#value ??= {
        decoded:
          keyId !== undefined && codec.decodeForUpdate ? codec.decodeForUpdate(bytes, keyId) : codec.decode(bytes),
      };
    } catch (cause) {
      throw withKey(cause, this.key);
    }
    return this.#value.decoded;
  }

  /** Returns a copy whose value may be written back to the key with this ID. @internal */
  forUpdate<Read>(codec: Codec<never, Read>, keyId: string): Pair<Read> {
    const pair = new Pair({ ...this, key: this.keyBytes as Bytes, value: this.valueBytes as Bytes }, codec, 0);
    pair.#keyId = keyId;
    return pair;
  }

  /** Describes this pair to the write that replaces it. @internal */
  get replaced(): Replaced {
    const hasSchema = this.#codec.encodeUpdate !== undefined;
    return {
      valueBytes: this.valueBytes,
      keyId: this.#keyId,
      seenOutput: this.#hasSeenValue && hasSchema ? this.#value : undefined,
      hasSeenInput: this.#hasSeenText || (this.#hasSeenValue && !hasSchema),
    };
  }

  /** Returns the value as a string. */
  text(): string {
    this.#hasSeenText = true;
    return text(this.valueBytes as Bytes);
  }

  /** Parses the value as JSON. Use a `collection` to validate its type as well. */
  json<T = unknown>(): T {
    try {
      return JSON.parse(this.text()) as T;
    } catch (cause) {
      throw withKey(cause, this.key);
    }
  }

  /** Copies the pair, so that retaining it does not keep the whole response in memory. @internal */
  detached(): Pair<Value> {
    const { keyBytes, valueBytes, version, createRevision, modRevision, lease } = this;
    const stored = { key: keyBytes.slice(), value: valueBytes.slice(), version, createRevision, modRevision, lease };
    return new Pair(stored, this.#codec, 0);
  }

  /** What `console.log` prints: the text of the value rather than its bytes. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    return this.#summary();
  }

  /** Returns the pair in a form that `JSON.stringify` accepts, with the lease ID in hex. */
  toJSON(): object {
    return jsonOf(this.#summary());
  }

  #summary(): object {
    const { key, version, createRevision, modRevision, lease } = this;
    return { key, text: text(this.valueBytes as Bytes), version, createRevision, modRevision, lease };
  }
}
