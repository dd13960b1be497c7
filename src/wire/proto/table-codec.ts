/**
 * Encodes and decodes the messages of `gen/api.ts`, driven by their field tables.
 *
 * Clients use this, because for them bundle size matters more than per-message speed. The server has handwritten codecs
 * (`wire/messages/`) for frequent messages, and generated ones for the rest.
 *
 *     const request = encode(PutRequest, { key, value });
 *     const { header } = decode(PutResponse, bytes);
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { Slab } from '../../base/collections/slab.js';
import type { FieldKind, FieldLabel, Init, Table } from '../../base/message-table.js';
import { decodeFailure, failureText } from './failure.js';
import { Reader } from './reader.js';
import { Writer } from './writer.js';

interface Field {
  readonly name: string;
  readonly tag: number;
  readonly kind: FieldKind;
  readonly label: FieldLabel;
  readonly of: Table<unknown> | undefined;
  /** Its position in the table. */
  readonly at: number;
  /** The layout of `of`, once it has been needed. */
  nested: Layout | undefined;
}

type Values = Record<string, unknown>;

interface Layout {
  readonly fields: readonly Field[];
  readonly byTag: readonly (Field | undefined)[];
  /** The default of each field. */
  readonly defaults: readonly unknown[];
  readonly create: (values: readonly unknown[]) => object;
}

const zeroValues = { int: 0, count: 0, id: 0n, uid: 0n, bool: false, string: '', bytes: noBytes, message: undefined };
const noItems: readonly never[] = Object.freeze([]);
const isLengthDelimited = (kind: FieldKind) => kind === 'string' || kind === 'bytes' || kind === 'message';

const layouts = new WeakMap<Table<unknown>, Layout>();

function layoutOf(table: Table<unknown>): Layout {
  let layout = layouts.get(table);
  if (layout === undefined) {
    layout = newLayout(table);
    layouts.set(table, layout);
  }
  return layout;
}

function newLayout(table: Table<unknown>): Layout {
  const byTag: Field[] = [];
  const fields = table.fields().map(([name, number, kind, label, of], at): Field => {
    const field = { name, tag: number * 8 + (isLengthDelimited(kind) ? 2 : 0), kind, label, of, at, nested: undefined };
    byTag[field.tag] = field;
    // Accept both the packed and the unpacked encoding of repeated integers.
    if (label === 'list' && !isLengthDelimited(kind)) byTag[number * 8 + 2] = { ...field, tag: number * 8 + 2 };
    return field;
  });
  const setByName = (values: readonly unknown[]) => {
    const message: Values = {};
    for (const { name, at } of fields) message[name] = values[at];
    return message;
  };
  // Without the null, V8 may store the defaults as doubles, and convert each copy when it is given an object.
  const defaults = [...fields.map(defaultOf), null];
  return { fields, byTag, defaults, create: table.create ?? setByName };
}

const defaultOf = ({ label, kind }: Field) =>
  label === 'list' ? noItems : label === 'optional' ? undefined : zeroValues[kind];

function nestedLayoutOf(field: Field): Layout {
  field.nested ??= layoutOf(field.of as Table<unknown>);
  return field.nested;
}

const writer = new Writer(4096);
/** Backing memory for encoded messages, which live until their call has ended. */
const outputSlab = new Slab();
/** A writer that has grown beyond this is not reused. */
const reusedBytesMax = 1_048_576;

/** Encodes a message. The caller owns the result. */
export function encode<T>(table: Table<T>, message: Init<T>): Bytes {
  writer.reset();
  writeMessage(layoutOf(table), message as Values);
  const bytes = outputSlab.copy(writer.bytes, 0, writer.at);
  if (writer.bytes.length > reusedBytesMax) writer.bytes = new Uint8Array(4096);
  return bytes;
}

function writeMessage({ fields }: Layout, message: Values): void {
  for (const field of fields) {
    const value = message[field.name];
    if (value === undefined) continue;
    if (field.label === 'list') for (const item of value as readonly unknown[]) writeField(field, item);
    else if (field.label === 'optional' || !isZero(value)) writeField(field, value);
  }
}

const isZero = (value: unknown) =>
  value === 0 || value === 0n || value === false || value === '' || (value instanceof Uint8Array && value.length === 0);

/** The maximum int64, rounded to the nearest double. */
const int64Max = 2 ** 63;

function writeField(field: Field, value: unknown): void {
  const { name, tag, kind } = field;
  switch (kind) {
    case 'bytes':
      return writer.bytesField(tag, value as Bytes, 0, (value as Bytes).length);
    case 'message': {
      const start = writer.open(tag);
      writeMessage(nestedLayoutOf(field), value as Values);
      return writer.close(start);
    }
    case 'string': {
      if (value !== '') return writer.stringField(tag, value as string);
      writer.varint(tag);
      return writer.byte(0);
    }
    case 'bool':
      writer.varint(tag);
      return writer.byte(value === true ? 1 : 0);
    case 'int':
    case 'count':
    case 'id':
      // Callers may pass NaN (from an unset variable) or Infinity (meaning "no limit"). Neither can be encoded.
      if (typeof value === 'number' && !(Number.isInteger(value) && value <= int64Max))
        throw new TypeError(`${name} must be a whole number, not ${value}`);
      writer.varint(tag);
      return writer.int64(value as number | bigint);
    case 'uid':
      writer.varint(tag);
      return writer.uint64(value as bigint);
  }
}

/** Thrown when a response cannot be decoded as the expected protobuf message. */
export class Undecodable extends Error {
  override readonly name = 'Undecodable';
}

const reader = new Reader();

/** The message's bytes fields are views into `bytes`. Throws `Undecodable`. */
export function decode<T>(table: Table<T>, bytes: Bytes, start = 0, end = bytes.length): T {
  const message = tryDecode(table, bytes, start, end);
  if (message === undefined) throw new Undecodable(failureText(reader.failure));
  return message;
}

/** Like `decode`, but returns undefined for malformed bytes. */
export function tryDecode<T>(table: Table<T>, bytes: Bytes, start = 0, end = bytes.length): T | undefined {
  reader.open(bytes, start, end);
  const message = readMessage(layoutOf(table));
  return reader.failure === decodeFailure.none ? (message as T) : undefined;
}

function readMessage({ byTag, defaults, create }: Layout): object {
  const values = defaults.slice();
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    const field = byTag[tag];
    if (field === undefined) reader.skip(tag);
    else if (field.label !== 'list') values[field.at] = readValue(field);
    else {
      if (values[field.at] === noItems) values[field.at] = [];
      readItems(field, values[field.at] as unknown[]);
    }
  }
  return create(values);
}

function readItems(field: Field, list: unknown[]): void {
  if (isLengthDelimited(field.kind) || (field.tag & 7) === 0) {
    list.push(readValue(field));
    return;
  }
  const outer = reader.enter();
  while (reader.at < reader.end) list.push(readValue(field));
  reader.leave(outer);
}

function readValue(field: Field): unknown {
  switch (field.kind) {
    case 'int':
      return reader.int64();
    case 'count':
      return reader.uint64();
    case 'id':
      return reader.signedBigint();
    case 'uid':
      return reader.unsignedBigint();
    case 'bool':
      return reader.bool();
    case 'string':
      return reader.string();
    case 'bytes':
      return reader.view();
    case 'message': {
      const outer = reader.enter();
      const message = readMessage(nestedLayoutOf(field));
      reader.leave(outer);
      return message;
    }
  }
}
