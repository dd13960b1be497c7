/**
 * Turns the bytes of a text file into text. Editors and shells save UTF-8, or UTF-16 with a byte order mark, as Windows
 * PowerShell does.
 */
import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js';
import { type Parsed, parsed, parseFailure } from './go-text.js';

/** Returns the decoder for a file that begins with `head`. It strips the byte order mark. */
export const decoderFor = (head: Uint8Array, { fatal } = { fatal: true }) =>
  new TextDecoder(getBOMEncoding(head) ?? 'utf-8', { fatal });

/** Decodes a text file, and replaces invalid bytes with U+FFFD. */
export const decodeLeniently = (bytes: Uint8Array): string => decoderFor(bytes, { fatal: false }).decode(bytes);

/** Decodes a text file. Invalid text is rejected with its line number. */
export function decodeTextFile(bytes: Uint8Array, firstLine = 1): Parsed<string> {
  const failureAt = (char: string, problem: string) => {
    const text = decodeLeniently(bytes);
    return parseFailure(`line ${firstLine - 1 + lineAt(text, text.indexOf(char))}: ${problem}; save the file as UTF-8`);
  };
  const decoder = decoderFor(bytes);
  try {
    const text = decoder.decode(bytes);
    // UTF-16 without a byte order mark is often valid UTF-8, with a zero after each letter.
    return text.includes('\0') ? failureAt('\0', 'a zero byte') : parsed(text);
  } catch {
    return failureAt('\ufffd', `invalid ${decoder.encoding.toUpperCase()}`);
  }
}

/** The number of the line that has this offset, counted from 1. */
export const lineAt = (text: string, offset: number): number => text.slice(0, offset).split(/\r\n?|\n/).length;
