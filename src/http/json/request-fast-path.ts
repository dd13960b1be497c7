/**
 * Converts a request from JSON to protobuf in a single pass, if it contains nothing unusual: known fields, once each,
 * strings of ASCII characters without escapes, plain numbers, and shallow nesting.
 *
 * Nearly all requests are like that. For any other, this fast path gives up, and `JsonScanner` and `RequestJson`
 * convert or reject it from the start. Both paths produce the same bytes.
 */
import { type Bytes, noBytes } from '../../base/bytes.js';
import { Writer } from '../../wire/proto/writer.js';
import { decodeStandardField } from './base64.js';
import { exactDigitsOf, parseInteger } from './integer.js';
import { isSpace } from './json-scanner.js';
import { backslash, closeBrace, closeBracket, comma, openBrace, openBracket, quote } from './json-tokenizer.js';
import { reserveLength, writeLength } from './message-length.js';
import type { Field, MessageSchema } from './message-schema.js';

const colon = 0x3a;
const space = 0x20;
const digitZero = 0x30;
const letterF = 0x66;
const letterT = 0x74;
const depthMax = 8;

const wordTrue = Uint8Array.from('true', (letter) => letter.charCodeAt(0));
const wordFalse = Uint8Array.from('false', (letter) => letter.charCodeAt(0));

export class RequestFastPath {
  #out = new Writer(0);
  #bytes: Bytes = noBytes;
  #at = 0;
  #end = 0;

  /** Appends the message to `out`. If it returns false, the appended bytes are invalid. */
  convert(out: Writer, schema: MessageSchema, bytes: Bytes, start: number, end: number): boolean {
    this.#out = out;
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
    return this.#next() === openBrace && this.#message(schema, 1);
  }

  /** Moves to the next token, and returns its first byte. Returns -1 at the end. */
  #next(): number {
    const bytes = this.#bytes;
    const end = this.#end;
    let at = this.#at;
    while (at < end && isSpace(bytes[at] as number)) at++;
    this.#at = at;
    return at < end ? (bytes[at] as number) : -1;
  }

  /** Reads a message from its opening brace on. */
  #message(schema: MessageSchema, depth: number): boolean {
    let fields = 0;
    let oneofs = 0;
    this.#at++;
    if (this.#next() === closeBrace) return this.#skipByte();
    while (this.#next() === quote) {
      const field = this.#name(schema);
      if (field === undefined || (fields & field.bit) !== 0 || (oneofs & field.oneofBit) !== 0) return false;
      fields |= field.bit;
      oneofs |= field.oneofBit;
      if (this.#next() !== colon) return false;
      this.#at++;
      if (!(field.isList ? this.#list(field, depth) : this.#value(field, depth))) return false;
      const after = this.#next();
      if (after === closeBrace) return this.#skipByte();
      if (after !== comma) return false;
      this.#at++;
    }
    return false;
  }

  #skipByte(): true {
    this.#at++;
    return true;
  }

  #name({ names }: MessageSchema): Field | undefined {
    const bytes = this.#bytes;
    const start = this.#at;
    for (const { quoted, field } of names) {
      const { length } = quoted;
      let matching = 1;
      while (matching < length && quoted[matching] === bytes[start + matching]) matching++;
      if (matching < length || start + length > this.#end) continue;
      this.#at = start + length;
      return field;
    }
    return undefined;
  }

  #list(field: Field, depth: number): boolean {
    if (this.#next() !== openBracket) return false;
    this.#at++;
    if (this.#next() === closeBracket) return this.#skipByte();
    while (this.#value(field, depth)) {
      const after = this.#next();
      if (after === closeBracket) return this.#skipByte();
      if (after !== comma) return false;
      this.#at++;
    }
    return false;
  }

  #value(field: Field, depth: number): boolean {
    const first = this.#next();
    switch (field.kind) {
      case 'message':
        return first === openBrace && depth < depthMax && this.#nestedMessage(field, depth);
      case 'bytes':
      case 'string':
        return first === quote && this.#string(field);
      case 'bool':
        if (first === letterT) return this.#word(wordTrue) && this.#number(field, 1);
        return first === letterF && this.#word(wordFalse) && this.#number(field, 0);
      case 'enum':
        if (first === quote) return this.#enum(field);
        return this.#integer(field, 'enum', false);
      default:
        return this.#integer(field, field.kind, first === quote);
    }
  }

  #nestedMessage(field: Field, depth: number): boolean {
    const out = this.#out;
    out.varint(field.tag);
    const start = reserveLength(out);
    if (!this.#message(field.schema, depth + 1)) return false;
    writeLength(out, start);
    return true;
  }

  /** Moves to the closing quote of a string. Returns false if the string is not plain ASCII. */
  #findQuote(): boolean {
    const bytes = this.#bytes;
    const end = this.#end;
    let at = this.#at;
    for (; at < end; at++) {
      const byte = bytes[at] as number;
      if (byte === quote) break;
      if (byte < space || byte > 0x7f || byte === backslash) return false;
    }
    this.#at = at;
    return at < end;
  }

  #string(field: Field): boolean {
    const start = ++this.#at;
    if (field.kind === 'bytes') {
      this.#at = decodeStandardField(this.#out, field, this.#bytes, start, this.#end);
      return this.#at > 0;
    }
    if (!this.#findQuote()) return false;
    const end = this.#at++;
    if (start < end || field.isExplicit) this.#out.bytesField(field.tag, this.#bytes, start, end);
    return true;
  }

  #enum(field: Field): boolean {
    const start = ++this.#at;
    if (!this.#findQuote()) return false;
    const number = field.numberOf(ascii(this.#bytes, start, this.#at++));
    return number !== undefined && this.#number(field, number);
  }

  #word(word: Uint8Array): boolean {
    const start = this.#at;
    for (let i = 0; i < word.length; i++) if (this.#bytes[start + i] !== word[i]) return false;
    this.#at = start + word.length;
    return this.#at <= this.#end;
  }

  #integer(field: Field, kind: 'int64' | 'uint64' | 'uint32' | 'enum', isQuoted: boolean): boolean {
    const bytes = this.#bytes;
    if (isQuoted) this.#at++;
    const start = this.#at;
    let at = start;
    let value = 0;
    for (; at < this.#end; at++) {
      const digit = (bytes[at] as number) - digitZero;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    const digits = at - start;
    if (digits === 0 || at === this.#end || (digits > 1 && bytes[start] === digitZero)) return false;
    if (isQuoted && bytes[at] !== quote) return false;
    this.#at = isQuoted ? at + 1 : at;
    if (digits <= exactDigitsOf(kind)) return this.#number(field, value);
    const exact = parseInteger(ascii(bytes, start, at), kind);
    return exact !== undefined && this.#number(field, exact);
  }

  #number(field: Field, value: number | bigint): true {
    if (value !== 0 || field.isExplicit) {
      this.#out.varint(field.tag);
      this.#out.int64(value);
    }
    return true;
  }
}

function ascii(bytes: Bytes, start: number, end: number): string {
  let text = '';
  for (let at = start; at < end; at++) text += String.fromCharCode(bytes[at] as number);
  return text;
}
