/** Formats short previews of values. */
import type { Bytes } from '../../../base/bytes.js';
import { tryDecodeUtf8 } from '../../../base/text/go-text.js';
import { visibleText } from '../../../base/text/visible-text.js';

const widthMax = 60;

/** Returns a one-line preview of a value: `{"name":"ada","tags":["x",... (2048 bytes)`. */
export function previewText(bytes: Bytes): string {
  const text = tryDecodeUtf8(bytes);
  // biome-ignore lint/suspicious/noControlCharactersInRegex: a value with these is binary.
  if (text === undefined || /[\u0000-\u0008\u000e-\u001f\u007f]/.test(text)) return `(${bytes.length} bytes)`;
  const line = text.replace(/\s+/g, ' ').trim();
  if (line.length <= widthMax) return visibleText(line);
  const start = line.slice(0, widthMax).replace(/\p{Cs}$/u, '');
  return `${visibleText(start)}... (${bytes.length} bytes)`;
}
