/**
 * The canonical form of a protobuf message: what is left of it after it has been decoded and encoded again.
 *
 * A canonical message has only known fields, each with its own wire type. A field occurs once unless it is a list, a
 * oneof has one member, and a zero or empty value is left out unless it is such a member. Every decoder reads that form
 * alike. The order of the fields and the padding of varints are free, because no decoder cares about them.
 *
 * Both steps work on the bytes, and keep no object for any field. The generated codecs would need a hundred times the
 * size of the message.
 */
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf';
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { isUtf8 } from '../../base/text/utf8.js';
import { type DecodeFailure, decodeFailure, messageDepthMax } from './failure.js';
import { Reader } from './reader.js';
import { varintSize, Writer } from './writer.js';

interface FieldRule {
  readonly kind: 'varint' | 'bytes' | 'string' | 'message' | 'rejected';
  readonly isList: boolean;
  /** Whether a zero or empty value is written too. */
  readonly isExplicit: boolean;
  /** Identifies the field within its message. The members of a oneof share one bit. */
  readonly bit: number;
  readonly shape: Shape | undefined;
}

/** The fields of a message type by their tags, in the order of their numbers. */
export type Shape = ReadonlyMap<number, FieldRule>;

/**
 * `extraFields` are the numbers of varint fields that the schema lacks, and that the outermost message may have. No
 * message, at any depth, may have a value in the field with the number `rejectedField`.
 */
export function shapeOf(schema: DescMessage, extraFields: readonly number[] = [], rejectedField = 0): Shape {
  const shape = new Map(compile(schema, new Map(), rejectedField));
  for (const number of extraFields)
    shape.set(number * 8, { kind: 'varint', isList: false, isExplicit: false, bit: 1 << shape.size, shape: undefined });
  return shape;
}

function compile(schema: DescMessage, compiled: Map<DescMessage, Shape>, rejectedField: number): Shape {
  const known = compiled.get(schema);
  if (known !== undefined) return known;
  const shape = new Map<number, FieldRule>();
  compiled.set(schema, shape);
  for (const field of schema.fields.toSorted((a, b) => a.number - b.number)) {
    const kind = field.number === rejectedField ? 'rejected' : kindOf(field);
    const isList = field.fieldKind === 'list';
    check(field.fieldKind !== 'map' && !(isList && kind === 'varint'), 'requests have no maps or packed lists');
    shape.set(field.number * 8 + (kind === 'varint' ? 0 : 2), {
      kind,
      isList,
      isExplicit: isList || kind === 'message' || field.oneof !== undefined,
      bit: 1 << schema.fields.indexOf(field.oneof?.fields[0] ?? field),
      shape: field.message && compile(field.message, compiled, rejectedField),
    });
  }
  return shape;
}

/** Requests have no numbers of a fixed width. */
function kindOf({ message, scalar }: DescField): FieldRule['kind'] {
  if (message !== undefined) return 'message';
  if (scalar === ScalarType.STRING) return 'string';
  return scalar === ScalarType.BYTES ? 'bytes' : 'varint';
}

const reader = new Reader();

/** Checks messages. The fields describe the last one. */
export class Inspection {
  isCanonical = true;
  hasRejectedField = false;
  /** The elements of all lists, at any depth. */
  elements = 0;
  /** How deeply messages are nested, including the outermost one. */
  depth = 0;
  /** The enclosing messages. Recursion would overflow the stack before `messageDepthMax`. */
  readonly #shapes: Shape[] = [];
  readonly #seen: number[] = [];
  readonly #ends: number[] = [];

  run(outermost: Shape, bytes: Bytes, start: number, end: number): DecodeFailure {
    this.isCanonical = true;
    this.hasRejectedField = false;
    this.elements = 0;
    this.depth = 1;
    reader.open(bytes, start, end);
    for (let shape = outermost, seen = 0, level = 0; ;) {
      const tag = reader.tag();
      if (tag === 0) {
        if (level-- === 0) return reader.failure;
        shape = this.#shapes[level] as Shape;
        seen = this.#seen[level] as number;
        reader.leave(this.#ends[level] as number);
        continue;
      }
      const rule = shape.get(tag);
      if (rule === undefined) {
        this.isCanonical = false;
        reader.skip(tag);
        continue;
      }
      if (rule.isList) this.elements++;
      else if ((seen & rule.bit) !== 0) this.isCanonical = false;
      seen |= rule.bit;
      if (rule.shape === undefined) {
        if (!this.#readsNonZero(rule) && !rule.isExplicit) this.isCanonical = false;
        continue;
      }
      this.#shapes[level] = shape;
      this.#seen[level] = seen;
      this.#ends[level++] = reader.enter();
      shape = rule.shape;
      seen = 0;
      this.depth = Math.max(this.depth, level + 1);
      if (this.depth > messageDepthMax) reader.fail(decodeFailure.tooDeep);
    }
  }

  /** Reads a scalar field, and returns false if its value is zero or empty. */
  #readsNonZero({ kind }: FieldRule): boolean {
    if (kind === 'varint') return reader.bool();
    const end = reader.bytesField();
    if (kind === 'bytes' || end <= reader.fieldStart) return end > reader.fieldStart;
    if (kind === 'rejected') this.hasRejectedField = true;
    else if (!isUtf8(reader.bytes, reader.fieldStart, end)) reader.fail(decodeFailure.invalidUtf8);
    return true;
  }
}

/** Ranges of the input, as start, end, start, end and so on. */
type Ranges = number[];

/**
 * Returns the canonical form of a message, which is never longer than the message. The message must have passed an
 * `Inspection`, and the caller must limit its depth, because this recurses.
 */
export function toCanonical(shape: Shape, bytes: Bytes, start: number, end: number): Bytes {
  const out = new Writer(end - start);
  writeMessage(out, shape, bytes, [start, end]);
  return out.bytes.subarray(0, out.at);
}

interface FieldValue {
  readonly tag: number;
  readonly rule: FieldRule;
  readonly ranges: Ranges;
}

/**
 * A message that occurs several times has several `parts`, which protobuf merges.
 *
 * This recurses 2,000 times for the deepest transaction. An iterator would make its frame too large for the stack,
 * until V8 has optimized it.
 */
function writeMessage(out: Writer, shape: Shape, bytes: Bytes, parts: Ranges): void {
  const values = collectValues(shape, bytes, parts);
  for (let value = values.shift(); value !== undefined; value = values.shift()) {
    const step = value.rule.isList ? 2 : value.ranges.length;
    for (let at = 0; at < value.ranges.length; at += step) {
      const ranges = value.ranges.slice(at, at + step);
      if (value.rule.shape === undefined) writeScalar(out, value.tag, value.rule, bytes, ranges);
      else writeNested(out, value.tag, value.rule.shape, bytes, ranges);
    }
  }
}

/** Finds what counts of each field, in their order: all elements of a list, all parts of a message, or the last scalar. */
function collectValues(shape: Shape, bytes: Bytes, parts: Ranges): FieldValue[] {
  const values = new Map<number, FieldValue>();
  for (let at = 0; at < parts.length; at += 2) {
    reader.open(bytes, parts[at] as number, parts[at + 1] as number);
    for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
      const afterTag = reader.at;
      reader.skip(tag);
      const rule = shape.get(tag);
      if (rule === undefined) continue;
      const start = rule.kind === 'varint' ? afterTag : reader.fieldStart;
      const earlier = values.get(rule.bit);
      const continuesEarlier = earlier?.tag === tag && (rule.isList || rule.kind === 'message');
      if (!continuesEarlier) values.set(rule.bit, { tag, rule, ranges: [start, reader.at] });
      else if (rule.isList || reader.at > start) earlier.ranges.push(start, reader.at);
    }
  }
  return [...values.values()].sort((a, b) => a.tag - b.tag);
}

function writeScalar(out: Writer, tag: number, rule: FieldRule, bytes: Bytes, [start = 0, end = 0]: Ranges): void {
  if (rule.kind !== 'varint') {
    if (end > start || rule.isExplicit) out.bytesField(tag, bytes, start, end);
    return;
  }
  reader.open(bytes, start, end);
  if (!reader.bool() && !rule.isExplicit) return;
  out.varint(tag);
  out.varint64(reader.lo, reader.hi);
}

/** Leaves space for the length that the input had, so that large contents are not moved once for every level. */
function writeNested(out: Writer, tag: number, shape: Shape, bytes: Bytes, parts: Ranges): void {
  let inputBytes = 0;
  for (let at = 0; at < parts.length; at += 2) inputBytes += (parts[at + 1] as number) - (parts[at] as number);
  out.varint(tag);
  const lengthAt = out.at;
  out.varint(inputBytes);
  const start = out.at;
  writeMessage(out, shape, bytes, parts);
  const length = out.at - start;
  const contentAt = lengthAt + varintSize(length);
  if (contentAt < start) out.bytes.copyWithin(contentAt, start, out.at);
  out.at = lengthAt;
  out.varint(length);
  out.at += length;
}
