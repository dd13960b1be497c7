/** Text files as editors and shells save them: in UTF-8, or in UTF-16 as Windows PowerShell does. */
import { type Parsed, parsed, parseFailure } from './go-text.js';

export type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** Detects the encoding from the byte order mark. The default is UTF-8. */
export function encodingOf([first, second]: Uint8Array): Encoding {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** Decodes a text file and strips its byte order mark. Invalid text is rejected with its line number. */
export function decodeTextFile(bytes: Uint8Array, firstLine = 1): Parsed<string> {
  const encoding = encodingOf(bytes);
  const lenient = new TextDecoder(encoding).decode(bytes);
  const lineOf = (char: string) => firstLine - 1 + lineAt(lenient, lenient.indexOf(char));
  if (lenient.includes('\0')) return parseFailure(`line ${lineOf('\0')}: a zero byte; save the file as UTF-8`);
  try {
    return parsed(new TextDecoder(encoding, { fatal: true }).decode(bytes));
  } catch {
    return parseFailure(`line ${lineOf('\ufffd')}: invalid ${encoding.toUpperCase()}; save the file as UTF-8`);
  }
}

/** The number of the line that has this offset, counted from 1. */
export const lineAt = (text: string, offset: number): number => text.slice(0, offset).split(/\r\n?|\n/).length;
