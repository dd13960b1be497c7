/** Keys and values are bytes. `/v3/` and `/quorate/keys` send them as base64. */
import { visibleText } from '../../src/base/text/visible-text';

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const encoder = new TextEncoder();

export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  const letters = atob(text);
  const bytes = new Uint8Array(letters.length);
  for (let at = 0; at < bytes.length; at++) bytes[at] = letters.charCodeAt(at);
  return bytes;
}

/** Converts bytes to a string with one character per byte, which preserves their sort order. */
export function binaryStringOf(bytes: Uint8Array): string {
  let letters = '';
  for (const byte of bytes) letters += String.fromCharCode(byte);
  return letters;
}

export const toBase64 = (bytes: Uint8Array): string => btoa(binaryStringOf(bytes));

export const bytesOf = (text: string): Uint8Array => encoder.encode(text);

/** Undefined if the bytes are not text. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    const text = strict.decode(bytes);
    // biome-ignore lint/suspicious/noControlCharactersInRegex: the regex detects control characters.
    return /[\0-\x08\x0e-\x1f]/.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** Formats a key for display, unambiguously. Unprintable bytes are escaped as `\x00`. */
export function shownKey(bytes: Uint8Array): string {
  const text = textOf(bytes);
  if (text !== undefined && !text.includes('\\x') && visibleText(text) === text) return text;
  return Array.from(bytes, (byte) =>
    byte >= 0x20 && byte < 0x7f && byte !== 0x5c
      ? String.fromCharCode(byte)
      : `\\x${byte.toString(16).padStart(2, '0')}`,
  ).join('');
}

/** Parses a key from user input or a URL. The inverse of `shownKey`. */
export function typedKey(shown: string): Uint8Array {
  if (!shown.includes('\\x')) return bytesOf(shown);
  const bytes: number[] = [];
  for (const part of shown.split(/(\\x[\da-f]{2})/i)) {
    if (/^\\x[\da-f]{2}$/i.test(part)) bytes.push(Number.parseInt(part.slice(2), 16));
    else bytes.push(...bytesOf(part));
  }
  return Uint8Array.from(bytes);
}

export const percentEncoded = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => `%${byte.toString(16).padStart(2, '0')}`).join('');
