/**
 * Converts a request from JSON to protobuf, by the rules of Go's `protojson` and with its error texts. The JSON must be
 * valid.
 *
 * Messages may be nested thousands of levels deep. So they are kept in a list of frames instead of on the stack.
 */
import { type Bytes, text } from '../../base/bytes.js';
import type { Int64 } from '../../wire/proto/int64.js';
import { Writer } from '../../wire/proto/writer.js';
import { writeBytesField } from './base64.js';
import { exactDigitsOf, type IntegerKind, parseInteger } from './integer.js';
import { closeBrace, closeBracket, JsonTokenizer, openBrace, openBracket, quote } from './json-tokenizer.js';
import { reserveLength, writeLength } from './message-length.js';
import type { Field, MessageSchema } from './message-schema.js';
import { RequestFastPath } from './request-fast-path.js';

const letterF = 0x66;
const letterN = 0x6e;
const letterT = 0x74;
const digitZero = 0x30;
/** All names of fields and enum values are shorter. */
const nameBytesMax = 64;
/** A buffer that has grown beyond this is replaced, so that one large request does not occupy memory for good. */
const reusedBytesMax = 1 << 20;

/** A message that is being written. */
class Frame {
  /** The bits of the fields, and of the oneofs, that have been set. */
  fields = 0;
  oneofs = 0;

  constructor(
    readonly schema: MessageSchema,
    /** Where the content begins in the output. */
    readonly start: number,
    /** The list that this message is an element of. */
    readonly list: Field | undefined,
  ) {}
}

export class RequestJson {
  /** After `convert`, the message is `out.bytes[0, out.at)`. */
  out = new Writer(4096);
  /** Why the last request was rejected. */
  error = '';
  readonly #fastPath = new RequestFastPath();
  readonly #json = new JsonTokenizer();
  #frames: Frame[] = [];

  /** Converts the first value in `bytes[start, end)`. Returns false if it is incomplete or needs the slow path. */
  quick(schema: MessageSchema, bytes: Bytes, start: number, end: number): boolean {
    this.#resetOutput();
    return this.#fastPath.convert(this.out, schema, bytes, start, end);
  }

  /** Converts the value in `bytes[start, end)`, which has no spaces before it. Returns false if it is invalid. */
  convert(schema: MessageSchema, bytes: Bytes, start: number, end: number): boolean {
    this.#resetOutput();
    this.#frames = [];
    this.#json.open(bytes, start, end);
    if (!this.#enter(schema, undefined)) return false;
    for (let frame = this.#frame; frame !== undefined; frame = this.#frame) {
      const isRead = this.#json.next() === closeBrace ? this.#leave(frame) : this.#member(frame);
      if (!isRead) return false;
    }
    return true;
  }

  #resetOutput(): void {
    if (this.out.bytes.length > reusedBytesMax) this.out = new Writer(4096);
    this.out.reset();
  }

  setEmpty(): undefined {
    this.out.reset();
  }

  get #frame(): Frame | undefined {
    return this.#frames[this.#frames.length - 1];
  }

  #enter(schema: MessageSchema, list: Field | undefined): boolean {
    const json = this.#json;
    if (json.next() !== openBrace) return this.#unexpected();
    json.at++;
    this.#frames.push(new Frame(schema, this.out.at, list));
    return true;
  }

  #leave({ start, list }: Frame): boolean {
    this.#json.at++;
    this.#frames.pop();
    if (this.#frames.length > 0) writeLength(this.out, start);
    return list === undefined || this.#listElements(list);
  }

  #member(frame: Frame): boolean {
    const json = this.#json;
    const nameAt = json.at;
    if (!json.readString()) return this.#fail(json.error);
    const field = frame.schema.byName.get(nameOf(json.string, json.stringStart, json.stringEnd));
    const first = json.next();
    if (field === undefined) return json.skip() || this.#fail(json.error);
    const failAtName = (text: string) => this.#fail(`${json.position(nameAt)}: ${text}`);
    if ((frame.fields & field.bit) !== 0) return failAtName(`duplicate field ${json.tokenText(nameAt)}`);
    frame.fields |= field.bit;
    if (first === letterN) {
      json.readWord();
      return true;
    }
    if (field.isList) {
      if (first !== openBracket) return this.#unexpected();
      json.at++;
      return this.#listElements(field);
    }
    if ((frame.oneofs & field.oneofBit) !== 0) {
      return failAtName(`error parsing ${json.tokenText(nameAt)}, oneof ${field.oneof} is already set`);
    }
    frame.oneofs |= field.oneofBit;
    return this.#value(field, undefined);
  }

  /** Reads the elements of a list, up to the next one that is a message. */
  #listElements(list: Field): boolean {
    const json = this.#json;
    while (json.next() !== closeBracket) {
      if (!this.#value(list, list)) return false;
      if (list.kind === 'message') return true;
    }
    json.at++;
    return true;
  }

  #value(field: Field, list: Field | undefined): boolean {
    if (field.kind !== 'message') return this.#scalar(field);
    const { out } = this;
    if (this.#json.next() !== openBrace) return this.#unexpected();
    out.varint(field.tag);
    reserveLength(out);
    return this.#enter(field.schema, list);
  }

  #scalar(field: Field): boolean {
    const json = this.#json;
    const isString = json.next() === quote;
    const start = json.at;
    if (isString && !json.readString()) return this.#fail(json.error);
    if (!isString) json.readWord();
    if (isString ? this.#fromString(field) : this.#fromWord(field, start, json.at)) return true;
    const found = json.tokenText(start);
    return this.#fail(`${json.position(start)}: invalid value for ${field.kind} field ${field.jsonName}: ${found}`);
  }

  #fromString(field: Field): boolean {
    const { string, stringStart: start, stringEnd: end } = this.#json;
    switch (field.kind) {
      case 'string':
        if (start < end || field.isExplicit) this.out.bytesField(field.tag, string, start, end);
        return true;
      case 'bytes':
        return (start === end && !field.isExplicit) || writeBytesField(this.out, field.tag, string, start, end);
      case 'enum': {
        // As in etcd, an unknown name is ignored.
        const number = field.numberOf(nameOf(string, start, end));
        return number === undefined || this.#number(field, number);
      }
      case 'bool':
      case 'message':
        return false;
      default:
        return this.#integer(field, field.kind, string.subarray(start, end));
    }
  }

  #fromWord(field: Field, start: number, end: number): boolean {
    const first = this.#json.bytes[start];
    switch (field.kind) {
      case 'bool':
        return (first === letterT || first === letterF) && this.#number(field, first === letterT ? 1 : 0);
      case 'string':
      case 'bytes':
      case 'message':
        return false;
      default:
        return this.#integer(field, field.kind, this.#json.bytes.subarray(start, end));
    }
  }

  #integer(field: Field, kind: IntegerKind, digits: Bytes): boolean {
    const isShort = digits.length <= exactDigitsOf(kind);
    const value = (isShort ? plainInteger(digits) : undefined) ?? parseInteger(text(digits), kind);
    return value !== undefined && this.#number(field, value);
  }

  #number(field: Field, value: Int64): true {
    if (Number(value) !== 0 || field.isExplicit) {
      this.out.varint(field.tag);
      this.out.int64(value);
    }
    return true;
  }

  #unexpected(): false {
    const json = this.#json;
    const { at } = json;
    // An invalid string is reported first.
    if (json.next() === quote && !json.readString()) return this.#fail(json.error);
    return this.#fail(`syntax error ${json.position(at)}: unexpected token ${json.tokenText(at)}`);
  }

  #fail(reason: string): false {
    this.error = `proto: ${reason}`;
    return false;
  }
}

/** Fast path: parses an integer that consists only of digits. Returns undefined for any other form. */
function plainInteger(digits: Bytes): number | undefined {
  const { length } = digits;
  if (length === 0 || (digits[0] === digitZero && length > 1)) return undefined;
  let value = 0;
  for (const byte of digits) {
    if (byte < digitZero || byte > 0x39) return undefined;
    value = value * 10 + byte - digitZero;
  }
  return value;
}

/** Decodes a field or enum name. Returns the empty string if it is too long to be one. */
function nameOf(bytes: Bytes, start: number, end: number): string {
  let name = '';
  if (end - start > nameBytesMax) return name;
  for (let at = start; at < end; at++) name += String.fromCharCode(bytes[at] as number);
  return name;
}
