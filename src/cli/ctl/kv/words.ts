/** Splits the input lines of `txn` and `watch -i` into words, which may be quoted. Double quotes allow Go's escapes. */
import { invalidInput } from '../failure.js';

/** As in Go, only ASCII spaces separate words. The last alternative is a quote that is not closed. */
const word = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'" \t\n\f\r][^ \t\n\f\r]*|["']/gs;
const separator = /^[ \t\n\f\r]?$/;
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

/** Throws unless every character belongs to a word or separates two. */
export function wordsOf(line: string): string[] {
  return Array.from(line.matchAll(word), ({ 0: text, index }) => {
    if (!/^["']/.test(text)) return text;
    if (text.length === 1)
      throw invalidInput(`the quote in column ${index + 1} is not closed; write a line break as \\n in double quotes`);
    const end = index + text.length;
    if (!separator.test(line.charAt(end)))
      throw invalidInput(`text follows the closing quote in column ${end}; write a quote as \\" in double quotes`);
    const unquoted = text.startsWith("'") ? text.slice(1, -1) : unquote(text);
    if (unquoted === undefined)
      throw invalidInput(`the text in column ${index + 1} has an invalid escape; write a backslash as \\\\`);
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
