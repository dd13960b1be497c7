/** Splits the input lines of `txn` and `watch -i` into words, which may be quoted. Double quotes allow Go's escapes. */
import { invalidInput } from '../failure.js';

/** As in Go, only ASCII spaces separate words. */
const word = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'" \t\n\f\r][^ \t\n\f\r]*/g;
const escapePattern = /\\(?:x([0-9a-fA-F]{2})|([0-7]{3})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|(.))/gs;
const letterEscapes: Readonly<Record<string, string>> = {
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
    const unquoted = unquote(text);
    if (unquoted === undefined) throw invalidInput('bad verb');
    return unquoted;
  });
}

/** Like Go's `strconv.Unquote`. Non-ASCII byte escapes become placeholders that `argumentBytes` decodes. */
export function unquote(text: string): string | undefined {
  let isValid = true;
  const unquoted = text.slice(1, -1).replace(escapePattern, (_match, hex, octal, short, long, letter) => {
    const code = Number.parseInt(hex ?? octal ?? short ?? long, octal === undefined ? 16 : 8);
    const char = letter !== undefined ? letterEscapes[letter] : (hex ?? octal) ? escapedByte(code) : characterOf(code);
    isValid &&= char !== undefined;
    return char ?? '';
  });
  return isValid ? unquoted : undefined;
}

const escapedByte = (byte: number): string | undefined =>
  byte > 0xff ? undefined : String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte);

/** Returns the character for a code point, or undefined for a surrogate or an out-of-range value. */
const characterOf = (code: number): string | undefined =>
  code > 0x10ffff || (code >= 0xd800 && code <= 0xdfff) ? undefined : String.fromCodePoint(code);
