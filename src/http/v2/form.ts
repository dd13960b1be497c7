/** The parameters of a request: those of the form in its body, then those of its query. Error texts are Go's. */
import { type Bytes, text, utf8 } from '../../base/bytes.js';
import { Slab } from '../../base/collections/slab.js';
import { quote } from '../../base/text/go-text.js';
import { isUtf8 } from '../../base/text/utf8.js';
import type { HttpHead } from '../message.js';

/** Decoded parameters. If one is repeated, its first value wins. Bytes that are not UTF-8 become U+FFFD. */
export class Form {
  /** The parameter `value`. It may be large, and goes into the log as bytes. */
  value: Bytes | undefined = undefined;
  #others: Map<string, string> | undefined = undefined;

  get(name: string): string | undefined {
    return this.#others?.get(name);
  }

  add(name: string, value: string): void {
    if (name === 'value') this.value ??= utf8(value);
    else if (this.get(name) === undefined) this.#others = (this.#others ?? new Map()).set(name, value);
  }
}

const badEscape = /%(?![0-9a-f]{2}).{0,2}/is;
const formContentType = /^\s*application\/x-www-form-urlencoded\s*(;|$)/i;
const valueName = utf8('value=');
const [space, percent, ampersand, plus, semicolon] = [0x20, 0x25, 0x26, 0x2b, 0x3b];
/** By byte: the value of a hexadecimal digit, or -1. */
const hexDigitValues = Int8Array.from({ length: 0x100 }, (_, byte) =>
  '0123456789abcdef'.indexOf(String.fromCharCode(byte).toLowerCase()),
);
/** By byte: 1 if it does not stand for itself. A comparison would often be mispredicted, because digits lie between these. */
const isSpecial = Uint8Array.from({ length: 0x100 }, (_, byte) => Number([percent, plus, semicolon].includes(byte)));
const slab = new Slab();

/** Parses the parameters, or returns an error text. The result does not reference `body`. */
export function readForm({ method, query, headers }: HttpHead, body: Bytes): Form | string {
  const form = new Form();
  const hasForm = (method === 'PUT' || method === 'POST') && formContentType.test(headers['content-type'] ?? '');
  return (hasForm ? addBody(form, body) : undefined) ?? addQuery(form, query) ?? form;
}

function addBody(form: Form, body: Bytes): string | undefined {
  for (let start = 0, end = 0; start < body.length; start = end + 1) {
    const found = body.indexOf(ampersand, start);
    end = found < 0 ? body.length : found;
    const value = isValue(body, start) ? unescaped(body, start + valueName.length, end) : undefined;
    form.value ??= value;
    const error = value === undefined ? addPair(form, text(body.subarray(start, end))) : undefined;
    if (error !== undefined) return error;
  }
  return undefined;
}

function isValue(body: Bytes, start: number): boolean {
  for (let i = 0; i < valueName.length; i++) if (body[start + i] !== valueName[i]) return false;
  return true;
}

function addQuery(form: Form, query: string): string | undefined {
  for (let start = 0, end = 0; start < query.length; start = end + 1) {
    const found = query.indexOf('&', start);
    end = found < 0 ? query.length : found;
    const error = addPair(form, query.slice(start, end));
    if (error !== undefined) return error;
  }
  return undefined;
}

function addPair(form: Form, pair: string): string | undefined {
  if (pair.includes(';')) return 'invalid semicolon separator in query';
  const equals = pair.indexOf('=');
  const name = equals < 0 ? pair : pair.slice(0, equals);
  const value = equals < 0 ? '' : pair.slice(equals + 1);
  const bad = pair.includes('%') ? (badEscape.exec(name) ?? badEscape.exec(value)) : null;
  if (bad !== null) return `invalid URL escape ${quote(bad[0])}`;
  form.add(unescapedText(name), unescapedText(value));
  return undefined;
}

function unescapedText(escaped: string): string {
  if (!escaped.includes('%') && !escaped.includes('+')) return escaped;
  const bytes = utf8(escaped);
  return text(unescaped(bytes, 0, bytes.length) ?? bytes);
}

/** Percent-decodes `escaped[start, end)`. Returns undefined if it has a semicolon or an invalid escape. */
function unescaped(escaped: Bytes, start: number, end: number): Bytes | undefined {
  const bytes = slab.allocate(end - start);
  let length = 0;
  let combinedBits = 0;
  for (let at = start; at < end; at++) {
    let byte = escaped[at] as number;
    if (isSpecial[byte] === 1) {
      if (byte === semicolon) return undefined;
      if (byte === plus) byte = space;
      else if (byte === percent) {
        byte = at + 2 < end ? (digitAt(escaped, ++at) << 4) | digitAt(escaped, ++at) : -1;
        if (byte < 0) return undefined;
      }
    }
    bytes[length++] = byte;
    combinedBits |= byte;
  }
  const used = length === bytes.length ? bytes : bytes.subarray(0, length);
  return combinedBits < 0x80 || isUtf8(used, 0, length) ? used : utf8(text(used));
}

const digitAt = (bytes: Bytes, at: number): number => hexDigitValues[bytes[at] as number] as number;
