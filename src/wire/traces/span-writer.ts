/**
 * Encodes spans for a collector: `ScopeSpans.spans` of OTLP. See `proto/otlp/trace.proto`.
 *
 * Strings are forced to valid UTF-8, because keys may be any bytes, and one invalid string fails the entire batch.
 */
import { type Bytes, utf8 } from '../../base/bytes.js';
import type { Writer } from '../proto/writer.js';
import type { Attributes, Span, SpanEvent } from './span.js';

/** Longer strings are truncated, because a key can exceed a megabyte. */
const textMax = 2000;

const tag = {
  spans: 0x12,
  traceId: 0x0a,
  spanId: 0x12,
  state: 0x1a,
  parentId: 0x22,
  name: 0x2a,
  kind: 0x30,
  start: 0x39,
  end: 0x41,
  attributes: 0x4a,
  events: 0x5a,
  status: 0x7a,
  flags: 0x85,
} as const;
const eventTag = { at: 0x09, name: 0x12, attributes: 0x1a } as const;
const statusTag = { message: 0x12, code: 0x18 } as const;
const keyTag = 0x0a;
const valueTag = 0x12;
const valueKindTag = { text: 0x0a, boolean: 0x10, integer: 0x18 } as const;

const statusError = 2;
/** Says whether a parent is remote. The lower bits are the flags of the trace. */
const parentFlag = { isKnown: 0x100, isRemote: 0x200 } as const;

export function writeSpan(to: Writer, span: Span): void {
  const { context, parent } = span;
  const parentId = parent?.id ?? context.parentId;
  const isRemote = parent === undefined && parentId !== undefined;
  const start = to.open(tag.spans);
  to.bytesField(tag.traceId, context.traceId, 0, context.traceId.length);
  to.bytesField(tag.spanId, span.id, 0, span.id.length);
  to.stringField(tag.state, context.state);
  if (parentId !== undefined) to.bytesField(tag.parentId, parentId, 0, parentId.length);
  writeText(to, tag.name, span.name);
  to.int64Field(tag.kind, span.kind);
  writeTime(to, tag.start, span.startMs);
  writeTime(to, tag.end, span.endMs);
  writeAttributes(to, tag.attributes, span.attributes);
  for (const event of span.events) writeEvent(to, event);
  if (span.failure !== undefined) writeFailure(to, span.failure);
  to.varint(tag.flags);
  writeFixed32(to, context.flags | parentFlag.isKnown | (isRemote ? parentFlag.isRemote : 0));
  to.close(start);
}

function writeEvent(to: Writer, { name, atMs, attributes }: SpanEvent): void {
  const start = to.open(tag.events);
  writeTime(to, eventTag.at, atMs);
  writeText(to, eventTag.name, name);
  writeAttributes(to, eventTag.attributes, attributes);
  to.close(start);
}

function writeFailure(to: Writer, failure: string): void {
  const start = to.open(tag.status);
  writeText(to, statusTag.message, failure);
  to.int64Field(statusTag.code, statusError);
  to.close(start);
}

export function writeAttributes(to: Writer, field: number, attributes: Attributes): void {
  for (const name in attributes) {
    const value = attributes[name];
    const start = to.open(field);
    writeText(to, keyTag, name);
    const valueStart = to.open(valueTag);
    if (typeof value === 'string') writeText(to, valueKindTag.text, value);
    else if (typeof value === 'boolean') {
      to.varint(valueKindTag.boolean);
      to.byte(value ? 1 : 0);
    } else {
      to.varint(valueKindTag.integer);
      to.int64(value ?? 0);
    }
    to.close(valueStart);
    to.close(start);
  }
}

/** Up to this length, a loop is faster than the encoder. The length also fits in one byte. */
const loopTextMax = 100;

/** Writes text, even if it is empty. */
function writeText(to: Writer, field: number, value: string): void {
  if (value.length <= loopTextMax && writeAscii(to, field, value)) return;
  const encoded: Bytes = utf8(value.length > textMax ? value.slice(0, textMax) : value);
  to.bytesField(field, encoded, 0, encoded.length);
}

/** Returns false, and writes nothing, if the text is not ASCII. */
function writeAscii(to: Writer, field: number, value: string): boolean {
  const start = to.at;
  to.varint(field);
  to.byte(value.length);
  to.reserve(value.length);
  const { bytes } = to;
  let { at } = to;
  for (let i = 0; i < value.length; i++) {
    const code = value.charCodeAt(i);
    if (code > 0x7f) {
      to.at = start;
      return false;
    }
    bytes[at++] = code;
  }
  to.at = at;
  return true;
}

const nsPerUs = 1000;
const twoPow32 = 2 ** 32;

/** Writes Unix nanoseconds as a fixed64. They exceed a safe integer, so each half is computed from microseconds. */
function writeTime(to: Writer, field: number, ms: number): void {
  const us = Math.round(ms * 1000);
  const low = (us % twoPow32) * nsPerUs;
  to.varint(field);
  writeFixed32(to, low % twoPow32);
  writeFixed32(to, Math.floor(us / twoPow32) * nsPerUs + Math.floor(low / twoPow32));
}

function writeFixed32(to: Writer, value: number): void {
  to.reserve(4);
  for (let shift = 0; shift < 32; shift += 8) to.byte((value >>> shift) & 0xff);
}
