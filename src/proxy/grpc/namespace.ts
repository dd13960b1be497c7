/**
 * `--namespace`: clients see only the keys that begin with a prefix, and see them without it.
 *
 * A namespace works on messages, whatever their type, because they all use the same field names: `key`,
 * `rangeEnd`, `glob`, `keys`, and `name` for locks and elections.
 */
import type { DescMessage } from '@bufbuild/protobuf';
import { type Bytes, concatBytes, equalBytes } from '../../base/bytes.js';
import { prefixedGlob } from '../../base/keys/glob.js';
import { rangeEndOfPrefix } from '../../base/keys/range-ends.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { Reader } from '../../wire/proto/reader.js';
import { Writer } from '../../wire/proto/writer.js';

type FieldMapper = (name: string, bytes: Bytes) => Bytes;

const keyFields: ReadonlySet<string> = new Set(['key', 'keys', 'name']);
const reader = new Reader();

export class Namespace {
  readonly #prefix: Bytes;

  constructor(prefix: Bytes) {
    this.#prefix = prefix;
  }

  /** Adds the prefix to a request's keys. */
  request<Message extends object>(message: Message): Message {
    return mapBytesFields(message, (name, bytes) => {
      if (name === 'name' || (name === 'key' && bytes.length > 0)) return concatBytes([this.#prefix, bytes]);
      if (name === 'glob' && bytes.length > 0) return prefixedGlob(this.#prefix, bytes);
      if (name !== 'rangeEnd' || bytes.length === 0) return bytes;
      const isOpen = bytes.length === 1 && bytes[0] === 0;
      return isOpen ? rangeEndOfPrefix(this.#prefix) : concatBytes([this.#prefix, bytes]);
    });
  }

  /**
   * Strips the prefix from the keys of an encoded response. It builds no objects, because they would take tens of times
   * the size of a large response. A malformed response is copied as it is.
   */
  response(schema: DescMessage, message: Bytes): Bytes {
    const out = new Writer(message.length);
    reader.open(message, 0, message.length);
    this.#strip(schema, out);
    return reader.failure === decodeFailure.none ? out.bytes.subarray(0, out.at) : message.slice();
  }

  #strip(schema: DescMessage, out: Writer): void {
    for (let start = reader.at, tag = reader.tag(); tag !== 0; start = reader.at, tag = reader.tag()) {
      const field = (tag & 7) === 2 ? schema.fields.find(({ number }) => number === tag >>> 3) : undefined;
      if (field?.message !== undefined) {
        const [outer, content] = [reader.enter(), out.open(tag)];
        this.#strip(field.message, out);
        reader.leave(outer);
        out.close(content);
      } else if (field !== undefined && keyFields.has(field.name)) {
        const key = reader.view();
        // A lease can have keys outside of the namespace.
        if (field.name !== 'keys' || this.#hasPrefix(key))
          out.bytesField(tag, key, this.prefixBytesOf(key), key.length);
      } else {
        reader.skip(tag);
        if (reader.failure === decodeFailure.none) out.raw(reader.bytes, start, reader.at);
      }
    }
  }

  /** The number of bytes to strip from a key. */
  prefixBytesOf(key: Bytes): number {
    return this.#hasPrefix(key) ? this.#prefix.length : 0;
  }

  #hasPrefix(key: Bytes): boolean {
    return equalBytes(key.subarray(0, this.#prefix.length), this.#prefix);
  }
}

/** Copies a message, applying `mapper` to every bytes field at any depth. */
function mapBytesFields<Message extends object>(message: Message, mapper: FieldMapper): Message {
  const copy: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(message)) copy[name] = mapField(name, value, mapper);
  return copy as Message;
}

function mapField(name: string, value: unknown, mapper: FieldMapper): unknown {
  if (value instanceof Uint8Array) return mapper(name, value);
  if (Array.isArray(value))
    return value.map((item: unknown) =>
      isMessage(item) && !(item instanceof Uint8Array) ? mapBytesFields(item, mapper) : item,
    );
  return isMessage(value) ? mapBytesFields(value, mapper) : value;
}

const isMessage = (value: unknown): value is object => typeof value === 'object' && value !== null;
