/** Text files as editors and shells save them: in UTF-8, or in UTF-16 as Windows PowerShell does. */
import { type Parsed, parsed, refused } from './go-text.js';

export type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be';

/** What the byte order mark at the start of a file says. Without one, it is UTF-8. */
export function encodingOf([first, second]: Uint8Array): Encoding {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

/** Returns the text without its byte order mark. Refuses bytes that are no text, and names the first line with some. */
export function savedText(bytes: Uint8Array): Parsed<string> {
  const encoding = encodingOf(bytes);
  const lenient = new TextDecoder(encoding).decode(bytes);
  if (lenient.includes('\0'))
    return refused(`line ${lineAt(lenient, lenient.indexOf('\0'))}: a zero byte; save the file as UTF-8`);
  try {
    return parsed(new TextDecoder(encoding, { fatal: true }).decode(bytes));
  } catch {
    const line = lineAt(lenient, lenient.indexOf('\ufffd'));
    return refused(`line ${line}: invalid ${encoding.toUpperCase()}; save the file as UTF-8`);
  }
}

/** The number of the line that has this offset, counted from 1. */
export const lineAt = (text: string, offset: number): number => text.slice(0, offset).split(/\r\n?|\n/).length;
