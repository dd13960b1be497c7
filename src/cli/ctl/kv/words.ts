/**
 * Reads the lines of interactive transactions and watches: words are separated by spaces, and may stand in quotes.
 * Within "...", Go's escapes work.
 */
import { invalidInput } from '../failure.js';

const word = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\s]\S*[^'"\s]?/g;
const escapeForm = /\\(?:x([0-9a-fA-F]{2})|([0-7]{3})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|(.))/gs;
const letters: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
};

export function wordsOf(line: string): string[] {
  return Array.from(line.matchAll(word), ([text]) => {
    if (text.startsWith("'")) return text.slice(1, -1);
    if (!text.startsWith('"')) return text;
    const read = unquote(text);
    if (read === undefined) throw invalidInput('bad verb');
    return read;
  });
}

/** Like Go's `strconv.Unquote` for "...". Bytes that are not ASCII become marks that `argumentBytes` understands. */
export function unquote(text: string): string | undefined {
  let isValid = true;
  const read = text.slice(1, -1).replace(escapeForm, (_whole, hex, octal, short, long, letter) => {
    const code = Number.parseInt(hex ?? octal ?? short ?? long, octal === undefined ? 16 : 8);
    const char = letter !== undefined ? letters[letter] : (hex ?? octal) ? byteMark(code) : characterOf(code);
    isValid &&= char !== undefined;
    return char ?? '';
  });
  return isValid ? read : undefined;
}

const byteMark = (byte: number): string | undefined =>
  byte > 0xff ? undefined : String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte);

/** Half of a surrogate pair is no character. */
const characterOf = (code: number): string | undefined =>
  code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff) ? undefined : String.fromCodePoint(code);
