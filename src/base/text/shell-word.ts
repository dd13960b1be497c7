/** Builds the commands that we show to users, so that they are safe to paste into a shell. */
import { utf8 } from '../bytes.js';
import { visibleText } from './visible-text.js';

/** A value on a command line. Keys that are not UTF-8 are given as bytes. */
export type Word = string | number | Uint8Array;

/** Flags by name, without dashes. `true` gives a bare `--name`; `false` and undefined omit the flag. */
export type ShellFlags = Readonly<Record<string, Word | boolean | undefined>>;

/**
 * Builds a command line: `shellCommand('quoratectl member add', name, { learner: true, 'peer-urls': urls })`.
 *
 * `command` is not quoted, so it must be a literal. Arguments and flags keep their order, unless an argument starts
 * with a dash. In that case the flags come first, then `--`, then the arguments.
 */
export function shellCommand(command: string, ...parts: readonly (Word | ShellFlags)[]): string {
  const args = parts.filter(isWord);
  const ordered = args.some(startsWithDash) ? [...parts.filter((part) => !isWord(part)), '--', ...args] : parts;
  return [command, ...ordered.flatMap((part) => (isWord(part) ? shellWord(part) : flagWords(part)))].join(' ');
}

/** Quotes one value. Control characters and invalid UTF-8 use the `$'\x1b'` form of bash and zsh. */
export function shellWord(word: Word): string {
  if (typeof word === 'object') return bytesWord(word);
  const text = String(word);
  // zsh expands a word that starts with `=` to the path of a program.
  if (/^(?!=)[\w@%+=:,./-]+$/.test(text)) return text;
  if (visibleText(text) === text) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${Array.from(text, escapeChar).join('')}'`;
}

function bytesWord(bytes: Uint8Array): string {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes);
  if (!text.includes('\ufffd')) return shellWord(text);
  const escapes = Array.from(bytes, (byte) => (byte < 0x80 ? escapeChar(String.fromCharCode(byte)) : escapeByte(byte)));
  return `$'${escapes.join('')}'`;
}

function flagWords(flags: ShellFlags): string[] {
  return Object.entries(flags).flatMap(([name, value]) => {
    if (value === undefined || value === false) return [];
    return value === true ? `--${name}` : `--${name}=${shellWord(value)}`;
  });
}

const isWord = (part: Word | ShellFlags): part is Word => typeof part !== 'object' || part instanceof Uint8Array;

const startsWithDash = (word: Word): boolean => /^(\$?')?-/.test(shellWord(word));

const escapeChar = (char: string): string =>
  char !== "'" && char !== '\\' && visibleText(char) === char ? char : Array.from(utf8(char), escapeByte).join('');

const escapeByte = (byte: number): string => `\\x${byte.toString(16).padStart(2, '0')}`;
