/**
 * Converts a response from protobuf to JSON, by the rules of Go's `protojson`: original field names, 64-bit integers as
 * strings, bytes as base64, and no fields that are zero.
 *
 *     json.begin(schema, lengthBytes)    the message's length is known, as in gRPC
 *     json.add(bytes, start, end)       any number of parts
 *     json.take()                       returns what they have yielded
 *     json.convertPart(part, ending)    like `add` and `take`, but keeps no buffer while a slow client reads
 *     json.convert(schema, bytes, start, end)  the same as `begin` and `add` for a response in one part, but faster
 *
 * A response of a gigabyte is converted part by part. Fields must be in the order of their numbers, and lists in one
 * piece, as all our codecs write them.
 */
import { type Bytes, concatBytes, noBytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { Reader } from '../../wire/proto/reader.js';
import { Writer } from '../../wire/proto/writer.js';
import { writeBase64 } from './base64.js';
import { closeBrace, closeBracket, comma, openBrace, openBracket, quote } from './json-tokenizer.js';
import { readNumber, writeEscaped, writeNumber } from './json-values.js';
import type { Field, MessageSchema } from './message-schema.js';
import { ResponseFastPath } from './response-fast-path.js';

/** A tag and the varint after it have at most this many bytes. */
const headBytesMax = 20;

/** A buffer that has grown beyond this is replaced, so that one large response does not occupy memory for good. */
const reusedBytesMax = 1 << 20;

const partOutput = new Writer(4096);

/** A message that is being written. */
class Frame {
  /** The list whose elements are being written. */
  list: Field | undefined;
  isEmpty = true;

  constructor(
    readonly schema: MessageSchema,
    /** Where the message ends, counted from the beginning of the response. */
    readonly endPosition: number,
  ) {}
}

export class ResponseJson {
  readonly #fastPath = new ResponseFastPath();
  readonly #reader = new Reader();
  /** The open messages, from the outside in. */
  readonly #frames: Frame[] = [];
  #lengthBytes = 0;
  /** What must be added to an offset in the current part to get the position in the response. */
  #partOffset = 0;
  /** The end of the last part, if it was too short for a complete field. */
  #leftover: Bytes = noBytes;
  /** The string or bytes field whose content is being written, and how much of it is missing. */
  #content: Field | undefined;
  #contentLeft = 0;

  /** What has been converted so far. */
  out = new Writer(64);

  /** Converts a complete response. */
  convert(schema: MessageSchema, bytes: Bytes, start: number, end: number): void {
    const before = this.out.at;
    if (this.#fastPath.convert(this.out, schema, bytes, start, end)) return;
    this.out.at = before;
    this.begin(schema, end - start);
    this.add(bytes, start, end);
  }

  begin(schema: MessageSchema, lengthBytes: number): void {
    this.#lengthBytes = lengthBytes;
    this.#partOffset = 0;
    this.#reader.open(noBytes, 0, 0);
    this.#enter(schema, lengthBytes);
    this.#leave();
  }

  /** Whether the response is complete. */
  get done(): boolean {
    return this.#frames.length === 0;
  }

  add(bytes: Bytes, start: number, end: number): void {
    const reader = this.#reader;
    const position = reader.at + this.#partOffset;
    if (this.#leftover.length === 0) reader.open(bytes, start, end);
    else {
      const joined = concatBytes([this.#leftover, bytes.subarray(start, end)]);
      this.#leftover = noBytes;
      reader.open(joined, 0, joined.length);
    }
    this.#partOffset = position - reader.at;
    while (reader.at < reader.end) {
      if (this.#contentLeft > 0 ? !this.#writeContent() : !this.#field()) break;
      this.#leave();
    }
    check(reader.failure === decodeFailure.none, 'our own responses are well-formed');
    if (reader.at < reader.end) this.#leftover = reader.bytes.slice(reader.at, reader.end);
    this.#partOffset += reader.at;
    reader.open(noBytes, 0, 0);
  }

  /** Returns the output so far, with `ending` after the last part. It is valid until any response's next part. */
  convertPart(part: Bytes, ending: Bytes): Bytes {
    const own = this.out;
    partOutput.reset();
    partOutput.raw(own.bytes, 0, own.at);
    own.reset();
    this.out = partOutput;
    this.add(part, 0, part.length);
    this.out = own;
    if (this.done) partOutput.raw(ending, 0, ending.length);
    return partOutput.bytes.subarray(0, partOutput.at);
  }

  /** Returns the output so far, and clears it. */
  take(): Bytes {
    const taken = this.out.copy();
    this.clearOutput();
    return taken;
  }

  clearOutput(): void {
    if (this.out.bytes.length > reusedBytesMax) this.out = new Writer(4096);
    this.out.reset();
  }

  /** Starts converting the next field. Returns false if its tag and varint may not have arrived in full. */
  #field(): boolean {
    const reader = this.#reader;
    const isLast = reader.end + this.#partOffset === this.#lengthBytes;
    if (!isLast && reader.end - reader.at < headBytesMax) return false;
    const tag = reader.tag();
    const frame = this.#frames[this.#frames.length - 1];
    const field = frame?.schema.byNumber[tag >>> 3];
    check(frame !== undefined && field !== undefined, 'our own responses have known fields');
    if (frame.list !== undefined && frame.list !== field) this.#endList(frame);
    if (field.kind !== 'message' && field.kind !== 'string' && field.kind !== 'bytes') {
      this.#number(frame, field);
      return true;
    }
    reader.varint();
    const length = reader.lo;
    if (field.kind === 'message') {
      this.#name(frame, field);
      this.#enter(field.schema, length);
    } else if (length > 0 || field.isExplicit) {
      this.#name(frame, field);
      this.out.byte(quote);
      this.#content = field;
      this.#contentLeft = length;
      if (length === 0) this.out.byte(quote);
    }
    return true;
  }

  /** Writes the available bytes of a string or bytes field. Returns false if it needs more input. */
  #writeContent(): boolean {
    const reader = this.#reader;
    const isText = this.#content?.kind === 'string';
    let length = Math.min(this.#contentLeft, reader.end - reader.at);
    // Base64 encodes groups of three bytes.
    if (!isText && length < this.#contentLeft) length -= length % 3;
    if (length === 0) return false;
    const end = reader.at + length;
    if (isText) writeEscaped(this.out, reader.bytes, reader.at, end);
    else writeBase64(this.out, reader.bytes, reader.at, end);
    reader.at = end;
    this.#contentLeft -= length;
    if (this.#contentLeft === 0) this.out.byte(quote);
    return true;
  }

  #number(frame: Frame, field: Field): void {
    const value = readNumber(this.#reader, field);
    if (value === 0 && !field.isExplicit) return;
    this.#name(frame, field);
    writeNumber(this.out, field, value);
  }

  /** Writes what comes before a value: a comma, and the name unless the value continues a list. */
  #name(frame: Frame, field: Field): void {
    const { out } = this;
    if (!frame.isEmpty) out.byte(comma);
    frame.isEmpty = false;
    if (frame.list === field) return;
    out.raw(field.key, 0, field.key.length);
    if (!field.isList) return;
    out.byte(openBracket);
    frame.list = field;
  }

  #endList(frame: Frame): void {
    this.out.byte(closeBracket);
    frame.list = undefined;
  }

  #enter(schema: MessageSchema, lengthBytes: number): void {
    this.out.byte(openBrace);
    this.#frames.push(new Frame(schema, this.#reader.at + this.#partOffset + lengthBytes));
  }

  /** Closes all messages that end here. */
  #leave(): void {
    const position = this.#reader.at + this.#partOffset;
    if (this.#contentLeft > 0) return;
    for (let frame = this.#frames.at(-1); frame?.endPosition === position; frame = this.#frames.at(-1)) {
      if (frame.list !== undefined) this.#endList(frame);
      this.out.byte(closeBrace);
      this.#frames.pop();
    }
  }
}
