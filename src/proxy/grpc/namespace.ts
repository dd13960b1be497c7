/**
 * `--namespace`: clients see only the keys that begin with a prefix, and see them without it.
 *
 * A namespace works on decoded messages, whatever their type, because they all use the same field names: `key`,
 * `rangeEnd`, `keys`, and `name` for locks and elections.
 */
import { type Bytes, concatBytes, equalBytes } from '../../base/bytes.js';
import { rangeEndOfPrefix } from '../../base/keys/range-ends.js';

type FieldMapper = (name: string, bytes: Bytes) => Bytes;

export class Namespace {
  readonly #prefix: Bytes;

  constructor(prefix: Bytes) {
    this.#prefix = prefix;
  }

  /** Adds the prefix to a request's keys. */
  request<Message extends object>(message: Message): Message {
    return mapBytesFields(message, (name, bytes) => {
      if (name === 'name' || (name === 'key' && bytes.length > 0)) return concatBytes([this.#prefix, bytes]);
      if (name !== 'rangeEnd' || bytes.length === 0) return bytes;
      const isOpen = bytes.length === 1 && bytes[0] === 0;
      return isOpen ? rangeEndOfPrefix(this.#prefix) : concatBytes([this.#prefix, bytes]);
    });
  }

  /** Strips the prefix from a response's keys. */
  response<Message extends object>(message: Message): Message {
    const stripped = mapBytesFields(message, (name, bytes) =>
      (name === 'key' || name === 'name') && this.#hasPrefix(bytes) ? bytes.subarray(this.#prefix.length) : bytes,
    );
    // A lease can have keys outside of the namespace.
    if (!('keys' in stripped) || !Array.isArray(stripped.keys)) return stripped;
    const keys = stripped.keys.filter((key: Bytes) => this.#hasPrefix(key));
    return { ...stripped, keys: keys.map((key: Bytes) => key.subarray(this.#prefix.length)) };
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
