/** Output that may mix strings with binary keys and values. */
import type { Bytes } from '../../base/bytes.js';

export type Text = string | Bytes | readonly Text[];

export function textBytes(text: Text): Buffer {
  const parts: Uint8Array[] = [];
  collect(text, parts);
  return Buffer.concat(parts);
}

function collect(text: Text, parts: Uint8Array[]): void {
  if (typeof text === 'string') parts.push(Buffer.from(text));
  else if (text instanceof Uint8Array) parts.push(text);
  else for (const part of text as readonly Text[]) collect(part, parts);
}
