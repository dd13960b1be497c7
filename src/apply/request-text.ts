/** Replicated requests as text for log messages. The format is in `kind-text.ts`. */
import type { Bytes } from '../base/bytes.js';
import { textLengthMax } from './kind-text.js';
import { kindOf } from './request-table.js';

/**
 * The text of the request in `bytes[start, end)`, which is field `field` of an `InternalRaftRequest`. Empty if its kind
 * has no text or it cannot be decoded.
 */
export function requestText(field: number, bytes: Bytes, start: number, end: number): string {
  const kind = kindOf(field);
  const request = kind?.text && kind.decode(bytes, start, end);
  if (request === undefined) return '';
  const text = kind?.text?.(request) ?? '';
  return text.length > textLengthMax ? `${text.slice(0, textLengthMax)}...` : text;
}

/** Like `requestText`, but prefixed with the name of the request's kind. */
export function entryText(field: number, bytes: Bytes, start: number, end: number): string {
  const kind = kindOf(field);
  return kind?.text === undefined ? '' : `${kind.name}:<${requestText(field, bytes, start, end)}>`;
}
