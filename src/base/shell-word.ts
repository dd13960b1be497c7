import { utf8 } from './bytes.js';
import { visibleText } from './visible-text.js';

/** Any text as one word of a command that a person may paste into a shell. */
export function shellWord(text: string): string {
  if (/^[\w@%+=:,./-]+$/.test(text)) return text;
  if (visibleText(text) === text) return `'${text.replaceAll("'", "'\\''")}'`;
  return `$'${Array.from(text, escaped).join('')}'`;
}

const escaped = (char: string): string =>
  char !== "'" && char !== '\\' && visibleText(char) === char
    ? char
    : Array.from(utf8(char), (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
