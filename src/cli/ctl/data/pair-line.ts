/**
 * Pairs as lines of JSON, the format of `export` and `import`:
 *
 *     {"key":"config/a","value":"1"}
 *     {"key64":"//4=","value":"1","lease":"694d9e63..."}      binary data is base64-encoded in key64 and value64
 */
import type { Bytes } from '../../../base/bytes.js';
import { tryDecodeUtf8 } from '../../../base/text/go-text.js';
import { type JsonOut, jsonText } from '../../../base/text/json.js';
import { visibleJson } from '../../../base/text/visible-text.js';
import type { KeyValue } from '../../../gen/api.js';
import { hex16 } from '../fields.js';
import { base64 } from '../message-json.js';

export function pairLine({ key, value, lease }: KeyValue): string {
  const pair = { ...jsonField('key', key), ...jsonField('value', value), ...(lease !== 0n && { lease: hex16(lease) }) };
  return `${visibleJson(jsonText(pair))}\n`;
}

/** A field with text, or `NAME64` with base64 if the bytes are not text. */
export function jsonField(name: string, bytes: Bytes): { readonly [name: string]: JsonOut } {
  const text = tryDecodeUtf8(bytes);
  return text === undefined ? { [`${name}64`]: base64(bytes) } : { [name]: text };
}
