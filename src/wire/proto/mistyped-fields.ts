/**
 * Removes known fields with the wrong wire type from a message. Go's protobuf skips such a field as unknown, but the
 * generated codecs reject the entire message. Removing them makes both decoders agree.
 *
 * The generated codecs also reject overlong tags, so tags are re-encoded. Groups are always unknown, and are dropped.
 */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import { WireType } from '@bufbuild/protobuf/wire';
import type { Bytes } from '../../base/bytes.js';
import { decodeFailure } from './failure.js';
import { Reader } from './reader.js';
import { Writer } from './writer.js';

const reader = new Reader();
/** The generated codecs reject deeper messages, too. Without a limit, this would run out of stack first. */
const depthMax = 100;

/** Returns `bytes[start, end)` without such fields, at any depth. Undefined if the bytes are malformed. */
export function dropMistypedFields(schema: DescMessage, bytes: Bytes, start: number, end: number): Bytes | undefined {
  return cleanMessage(schema, bytes.subarray(start, end), 1);
}

function cleanMessage(schema: DescMessage, bytes: Bytes, depth: number): Bytes | undefined {
  if (depth > depthMax) return undefined;
  const known = new Map(schema.fields.map((field) => [field.number, field]));
  const out = new Writer(bytes.length + 16);
  const inner: { readonly field: DescField; readonly tag: number; readonly start: number; readonly end: number }[] = [];
  reader.open(bytes, 0, bytes.length);
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    const field = known.get(tag >>> 3);
    const isWellTyped = field === undefined || wireTypesOf(field).includes(tag & 7);
    const isMessage = field?.fieldKind === 'message' || (field?.fieldKind === 'list' && field.listKind === 'message');
    if (isWellTyped && field !== undefined && isMessage) {
      const stop = reader.bytesField();
      inner.push({ field, tag, start: reader.fieldStart, end: stop });
    } else {
      const from = reader.at;
      reader.skip(tag);
      if (!isWellTyped || (tag & 7) === WireType.StartGroup || reader.failure !== decodeFailure.none) continue;
      out.varint(tag);
      out.raw(bytes, from, reader.at);
    }
  }
  if (reader.failure !== decodeFailure.none) return undefined;
  for (const { field, tag, start, end } of inner) {
    const content =
      field.message === undefined ? undefined : cleanMessage(field.message, bytes.subarray(start, end), depth + 1);
    if (content === undefined) return undefined;
    out.varint(tag);
    out.varint(content.length);
    out.raw(content, 0, content.length);
  }
  return out.copy();
}

function wireTypesOf(field: DescField): readonly number[] {
  switch (field.fieldKind) {
    case 'message':
    case 'map':
      return [WireType.LengthDelimited];
    case 'enum':
      return [WireType.Varint];
    case 'scalar':
      return [wireTypeOf(field.scalar)];
    case 'list': {
      if (field.listKind === 'message') return [WireType.LengthDelimited];
      const single = field.listKind === 'enum' ? WireType.Varint : wireTypeOf(field.scalar);
      return [single, WireType.LengthDelimited]; // Both packed and unpacked lists are read.
    }
  }
}

function wireTypeOf(scalar: ScalarType): WireType {
  switch (scalar) {
    case ScalarType.BYTES:
    case ScalarType.STRING:
      return WireType.LengthDelimited;
    case ScalarType.DOUBLE:
    case ScalarType.FIXED64:
    case ScalarType.SFIXED64:
      return WireType.Bit64;
    case ScalarType.FLOAT:
    case ScalarType.FIXED32:
    case ScalarType.SFIXED32:
      return WireType.Bit32;
    default:
      return WireType.Varint;
  }
}
