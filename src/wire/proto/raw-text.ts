/**
 * Strings that need not be UTF-8. etcd 3.5 and 3.6 accept any bytes as the name of a user or a role, such as those from
 * a terminal in Latin-1, and put them into their logs and databases.
 *
 * Each invalid byte becomes a lone surrogate, U+DC80 to U+DCFF, which no valid text contains. So different names stay
 * different, and are written back unchanged.
 */
import { type Bytes, concatBytes, text, utf8 } from '../../base/bytes.js';
import { characterLength } from '../../base/text/utf8.js';

const firstSurrogate = 0xdc00;
const rawByte = /([\udc80-\udcff])/u;

export const hasRawBytes = (raw: string): boolean => rawByte.test(raw);

export function decodeRawText(bytes: Bytes): string {
  const decoded = text(bytes);
  if (!decoded.includes('\ufffd')) return decoded;
  let raw = '';
  let from = 0;
  for (let at = 0; at < bytes.length;) {
    const length = characterLength(bytes, at, bytes.length);
    if (length === 0) {
      raw += text(bytes.subarray(from, at)) + String.fromCharCode(firstSurrogate + (bytes[at] as number));
      from = at + 1;
    }
    at += length || 1;
  }
  return raw + text(bytes.subarray(from));
}

/** The reverse of `decodeRawText`. */
export function encodeRawText(raw: string): Bytes {
  if (!hasRawBytes(raw)) return utf8(raw);
  const parts = raw.split(rawByte);
  return concatBytes(parts.map((part, i) => (i % 2 === 0 ? utf8(part) : Uint8Array.of(part.charCodeAt(0) & 0xff))));
}
