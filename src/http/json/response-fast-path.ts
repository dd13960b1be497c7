/**
 * Converts a complete response from protobuf to JSON in a single pass. `ResponseJson` is the slow path, with the same
 * output, for responses that arrive in parts or are deeply nested.
 */
import type { Bytes } from '../../base/bytes.js';
import { check } from '../../base/check.js';
import { decodeFailure } from '../../wire/proto/failure.js';
import { Reader } from '../../wire/proto/reader.js';
import { Writer } from '../../wire/proto/writer.js';
import { writeBase64 } from './base64.js';
import { closeBrace, closeBracket, comma, openBrace, openBracket, quote } from './json-tokenizer.js';
import { readNumber, writeEscaped, writeNumber } from './json-values.js';
import type { Field, FieldKind, MessageSchema } from './message-schema.js';

const depthMax = 8;

export class ResponseFastPath {
  readonly #reader = new Reader();
  #out = new Writer(0);

  /** Appends the text of `bytes[start, end)` to `out`. If it returns false, the appended bytes are invalid. */
  convert(out: Writer, schema: MessageSchema, bytes: Bytes, start: number, end: number): boolean {
    this.#out = out;
    this.#reader.open(bytes, start, end);
    const isWritten = this.#message(schema, end, 1);
    check(this.#reader.failure === decodeFailure.none, 'our own responses are well-formed');
    return isWritten;
  }

  #message(schema: MessageSchema, end: number, depth: number): boolean {
    const out = this.#out;
    const reader = this.#reader;
    let list: Field | undefined;
    let separator = openBrace;
    while (reader.at < end) {
      const field = schema.byNumber[reader.tag() >>> 3];
      check(field !== undefined, 'our own responses have known fields');
      if (list !== undefined && list !== field) {
        out.byte(closeBracket);
        list = undefined;
      }
      const { kind } = field;
      const isDelimited = kind === 'message' || kind === 'bytes' || kind === 'string';
      const value = isDelimited ? reader.bytesField() : readNumber(reader, field);
      const isZero = isDelimited ? kind !== 'message' && value === reader.fieldStart : value === 0;
      if (isZero && !field.isExplicit) continue;
      out.byte(separator);
      separator = comma;
      if (list === undefined) {
        out.raw(field.key, 0, field.key.length);
        if (field.isList) out.byte(openBracket);
        if (field.isList) list = field;
      }
      if (kind === 'message') {
        reader.at = reader.fieldStart;
        if (depth === depthMax || !this.#message(field.schema, Number(value), depth + 1)) return false;
      } else if (isDelimited) this.#text(kind, reader.fieldStart, reader.at);
      else writeNumber(out, field, value);
    }
    if (list !== undefined) out.byte(closeBracket);
    if (separator === openBrace) out.byte(openBrace);
    out.byte(closeBrace);
    return true;
  }

  #text(kind: FieldKind, start: number, end: number): void {
    const out = this.#out;
    const { bytes } = this.#reader;
    out.byte(quote);
    if (kind === 'bytes') writeBase64(out, bytes, start, end);
    else writeEscaped(out, bytes, start, end);
    out.byte(quote);
  }
}
