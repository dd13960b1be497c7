/** Writes JSON directly as bytes, with the same escapes as `jsonText`, so values are never converted to strings. */
import { type Bytes, noBytes, text, utf8 } from '../base/bytes.js';
import { jsonText } from '../base/text/json.js';
import { isUtf8 } from '../base/text/utf8.js';
import { writeAscii } from '../wire/ascii.js';
import { Writer } from '../wire/proto/writer.js';

/** A JSON-escaped string, without its quotes: `bytes[start, end)`. */
export interface Escaped {
  readonly bytes: Bytes;
  readonly start: number;
  readonly end: number;
}

export const emptyString: Escaped = { bytes: noBytes, start: 0, end: 0 };
export const lengthOf = ({ start, end }: Escaped): number => end - start;

const escapeOf = (code: number): string => jsonText(String.fromCharCode(code)).slice(1, -1);
const asciiEscapes = Array.from({ length: 0x80 }, (_, code) => escapeOf(code));
/** 1 for the bytes that may need escaping. */
const special = Uint8Array.from({ length: 0x100 }, (_, byte) => (asciiEscapes[byte]?.length === 1 ? 0 : 1));
const scratch = new Writer();

/** JSON-escapes `value`; invalid UTF-8 becomes U+FFFD. May alias `value`. Valid until the next call. */
export function escapeJson(value: Bytes): Escaped {
  let hasSpecial = 0;
  for (let at = 0; at < value.length; at++) hasSpecial |= special[value[at] as number] as number;
  if (hasSpecial === 0) return { bytes: value, start: 0, end: value.length };
  scratch.reset();
  writeEscaped(scratch, isUtf8(value, 0, value.length) ? value : utf8(text(value)));
  return { bytes: scratch.bytes, start: 0, end: scratch.at };
}

function writeEscaped(out: Writer, value: Bytes): void {
  for (let at = 0; at < value.length; at++) {
    const byte = value[at] as number;
    if (special[byte] === 0) out.byte(byte);
    else if (byte < 0x80) writeAscii(out, asciiEscapes[byte] as string);
    else if (isSeparator(value, at)) {
      at += 2;
      writeAscii(out, value[at] === 0xa8 ? '\\u2028' : '\\u2029');
    } else out.byte(byte);
  }
}

/** U+2028 and U+2029, which end a line in JavaScript. */
const isSeparator = (value: Bytes, at: number): boolean =>
  value[at] === 0xe2 && value[at + 1] === 0x80 && ((value[at + 2] as number) | 1) === 0xa9;

export function unescapeJson({ bytes, start, end }: Escaped): string {
  const content = text(bytes.subarray(start, end));
  return content.includes('\\') ? (JSON.parse(`"${content}"`) as string) : content;
}

/** `writeString` writes at most this many bytes for each character. */
export const escapeBytesMax = 6;

/** Writes a string without its quotes. */
export function writeString(out: Writer, string: string): void {
  out.reserve(string.length);
  const { bytes, at } = out;
  for (let i = 0; i < string.length; i++) {
    const code = string.charCodeAt(i);
    if (code >= 0x80 || special[code] === 1) return writeEscaped(out, utf8(string));
    bytes[at + i] = code;
  }
  out.at = at + string.length;
}
