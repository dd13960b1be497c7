/**
 * A page of the `Journal` is a JSON array of rows:
 *
 *     ["/file",created,modified,expiresMs,"value"]
 *     ["/directory",created,modified,expiresMs]
 *     "/removed"
 *
 * Values are not parsed. A node points to its value in the page.
 */
import { type Bytes, text, utf8 } from '../base/bytes.js';
import { check } from '../base/check.js';
import { writeAscii, writeInteger } from '../wire/ascii.js';
import type { Writer } from '../wire/proto/writer.js';
import { type Escaped, emptyString, escapeBytesMax, escapeJson, unescapeJson, writeString } from './json-bytes.js';
import { Node, noExpiry } from './node.js';

/** A node, or the path of one that was removed with everything in it. */
export type Change = Node | string;

const [quote, comma, openBracket, backslash, closeBracket] = [0x22, 0x2c, 0x5b, 0x5c, 0x5d];
/** Three numbers, and the punctuation of a row. */
const fixedBytesMax = 80;

export const rowBytesMax = (change: Change): number =>
  fixedBytesMax +
  (typeof change === 'string'
    ? escapeBytesMax * change.length
    : escapeBytesMax * change.path.length + change.valueBytes);

/** Writes a row and repoints a file's value at it. `out` needs `rowBytesMax` free bytes and must not be reused. */
export function writeRow(out: Writer, change: Change): void {
  if (typeof change === 'string') return writeQuoted(out, change);
  out.byte(openBracket);
  writeQuoted(out, change.path);
  writeNumber(out, change.created);
  writeNumber(out, change.modified);
  writeNumber(out, change.expiresMs);
  if (change.children === undefined) {
    writeAscii(out, ',"');
    change.moveValue(out);
    out.byte(quote);
  }
  out.byte(closeBracket);
}

function writeQuoted(out: Writer, path: string): void {
  out.byte(quote);
  writeString(out, path);
  out.byte(quote);
}

function writeNumber(out: Writer, number: number): void {
  out.byte(comma);
  writeInteger(out, number);
}

/** Parses a page. The returned nodes reference its memory. */
export function readRows(page: Bytes): Change[] {
  const reader = new RowReader(page);
  const rows: Change[] = [];
  do rows.push(reader.row());
  while (reader.hasMore());
  return rows;
}

class RowReader {
  readonly #page: Bytes;
  #at = 1;

  constructor(page: Bytes) {
    this.#page = page;
  }

  row(): Change {
    if (this.#page[this.#at] === quote) return unescapeJson(this.#string());
    check(this.#page[this.#at++] === openBracket, 'a row is a path or an array');
    const path = unescapeJson(this.#string());
    const [created, modified, expiresMs] = [this.#number(), this.#number(), this.#number()];
    const isFile = this.hasMore();
    const value = isFile ? this.#string() : emptyString;
    check(!isFile || !this.hasMore(), 'the value ends a row');
    return new Node(path, !isFile, { created, modified, expiresMs, value });
  }

  /** Reads the comma before the next element of an array, or its end. */
  hasMore(): boolean {
    const delimiter = this.#page[this.#at++];
    check(delimiter === comma || delimiter === closeBracket, 'an array goes on or ends after each element');
    return delimiter === comma;
  }

  #string(): Escaped {
    const bytes = this.#page;
    const start = this.#at + 1;
    let end = start;
    while (end < bytes.length && bytes[end] !== quote) end += bytes[end] === backslash ? 2 : 1;
    this.#at = end + 1;
    return { bytes, start, end };
  }

  #number(): number {
    check(this.hasMore(), 'a row has three numbers');
    const page = this.#page;
    const isNegative = page[this.#at] === 0x2d;
    if (isNegative) this.#at++;
    let number = 0;
    while (isDigit(page[this.#at])) number = 10 * number + ((page[this.#at++] as number) - 0x30);
    return isNegative ? -number : number;
  }
}

const isDigit = (byte = 0): boolean => byte >= 0x30 && byte <= 0x39;

/** Reads the old format of one record per node, keyed by "n" and its path. Such records sort before all pages. */
export function readLegacyRow(key: Bytes, json: Bytes): Node {
  type Single = { created: number; modified: number; expires?: number; value?: string };
  const { created, modified, expires: expiresMs = noExpiry, value: raw } = JSON.parse(text(json)) as Single;
  const { bytes, start, end } = escapeJson(utf8(raw ?? ''));
  const value = { bytes: bytes.slice(start, end), start: 0, end: end - start };
  return new Node(text(key.subarray(1)), raw === undefined, { created, modified, expiresMs, value });
}
