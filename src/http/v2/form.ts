/** The parameters of a request: those of the form in its body, then those of its query. Texts are those of Go. */
import { type Bytes, text } from '../../base/bytes.js';
import { quote } from '../../base/go-text.js';
import type { HttpHead } from '../message.js';

export type Form = ReadonlyMap<string, string>;

const formType = 'application/x-www-form-urlencoded';
const badEscape = /%(?![0-9a-f]{2}).{0,2}/is;
const isFormType = /^\s*application\/x-www-form-urlencoded\s*(;|$)/i;

/** Returns the text of the error if something cannot be decoded. Of several values, the first counts. */
export function readForm({ method, query, headers }: HttpHead, body: Bytes): Form | string {
  const form = new Map<string, string>();
  const hasForm = (method === 'PUT' || method === 'POST') && isForm(headers['content-type'] ?? '');
  const fault = (hasForm && body.length > 0 ? addPairs(form, text(body)) : undefined) ?? addPairs(form, query);
  return fault ?? form;
}

const isForm = (type: string): boolean => type === formType || isFormType.test(type);

function addPairs(form: Map<string, string>, encoded: string): string | undefined {
  let fault: string | undefined;
  for (let start = 0; start < encoded.length; ) {
    const ampersand = encoded.indexOf('&', start);
    const end = ampersand < 0 ? encoded.length : ampersand;
    if (end > start) fault ??= addPair(form, encoded.slice(start, end));
    start = end + 1;
  }
  return fault;
}

function addPair(form: Map<string, string>, pair: string): string | undefined {
  if (pair.includes(';')) return 'invalid semicolon separator in query';
  const equals = pair.indexOf('=');
  let name = equals < 0 ? pair : pair.slice(0, equals);
  let value = equals < 0 ? '' : pair.slice(equals + 1);
  if (pair.includes('%') || pair.includes('+')) {
    const bad = badEscape.exec(name) ?? badEscape.exec(value);
    if (bad !== null) return `invalid URL escape ${quote(bad[0])}`;
    name = decoded(name);
    value = decoded(value);
  }
  if (!form.has(name)) form.set(name, value);
  return undefined;
}

/** Unlike `decodeURIComponent`, this accepts bytes that are not UTF-8. They become U+FFFD. */
function decoded(encoded: string): string {
  const spaced = encoded.replaceAll('+', ' ');
  if (!spaced.includes('%')) return spaced;
  try {
    return decodeURIComponent(spaced);
  } catch {
    return text(bytesOf(spaced));
  }
}

function bytesOf(encoded: string): Bytes {
  const bytes: number[] = [];
  for (const part of encoded.matchAll(/%([0-9a-f]{2})|[^%]+/gi)) {
    if (part[1] !== undefined) bytes.push(Number.parseInt(part[1], 16));
    else bytes.push(...new TextEncoder().encode(part[0]));
  }
  return new Uint8Array(bytes);
}
