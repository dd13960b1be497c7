/** Writes numbers and strings as JSON, by the rules of Go's `protojson`. */
import type { Bytes } from '../../base/bytes.js';
import { writeAscii, writeInteger } from '../../wire/ascii.js';
import { type Int64, unsignedOf } from '../../wire/proto/int64.js';
import type { Reader } from '../../wire/proto/reader.js';
import type { Writer } from '../../wire/proto/writer.js';
import { backslash, quote } from './json-tokenizer.js';
import type { Field } from './message-schema.js';

/** Reads the value of a field that is a number, a boolean or an enum. */
export function readNumber(reader: Reader, { kind }: Field): Int64 {
  if (kind !== 'uint64') return reader.exactInt64();
  reader.varint();
  return reader.hi < 0x20_0000 ? reader.hi * 0x1_0000_0000 + reader.lo : unsignedOf(reader.lo, reader.hi);
}

export function writeNumber(out: Writer, field: Field, value: Int64): void {
  const { kind } = field;
  if (kind === 'bool') return writeAscii(out, value === 0 ? 'false' : 'true');
  const name = kind === 'enum' ? field.nameOf(Number(value)) : undefined;
  if (name !== undefined) return out.raw(name, 0, name.length);
  const isQuoted = kind === 'int64' || kind === 'uint64';
  if (isQuoted) out.byte(quote);
  if (typeof value === 'bigint') {
    const digits = field.digitsOf(value);
    out.raw(digits, 0, digits.length);
  } else writeInteger(out, value);
  if (isQuoted) out.byte(quote);
}

/** Writes a part of a string. Only ASCII characters are escaped, so a part may end inside a multi-byte character. */
export function writeEscaped(out: Writer, bytes: Bytes, start: number, end: number): void {
  out.reserve(end - start);
  for (let at = start; at < end; at++) {
    const byte = bytes[at] as number;
    if (byte >= 0x20 && byte !== quote && byte !== backslash) out.byte(byte);
    else writeAscii(out, JSON.stringify(String.fromCharCode(byte)).slice(1, -1));
  }
}
