/**
 * Parses and prints text as Go's standard library does: durations (`1m30s`), integers with base prefixes, booleans and
 * quoted strings. etcd's flags, environment variables and error texts use these formats.
 */
import { type Bytes, text as decode, utf8, utf8Into } from '../bytes.js';
import { characterLength, codePointAt, isUtf8 } from './utf8.js';

export type Parsed<T> = { readonly ok: true; readonly value: T } | ParseFailure;
/** `suggestion` is the closest known name, if the text contains an unknown one. */
export type ParseFailure = { readonly ok: false; readonly why: string; readonly suggestion?: string | undefined };

export const parsed = <T>(value: T): Parsed<T> => ({ ok: true, value });
export const parseFailure = (why: string, suggestion?: string): ParseFailure => ({
  ok: false,
  why,
  ...(suggestion && { suggestion }),
});

const unitNs: Readonly<Record<string, number>> = {
  ns: 1,
  us: 1e3,
  '\u00b5s': 1e3, // U+00B5, micro sign
  '\u03bcs': 1e3, // U+03BC, Greek mu
  ms: 1e6,
  s: 1e9,
  m: 60e9,
  h: 3600e9,
};
const durationNsMax = 0x8000_0000_0000_0000;
const nsPerMs = 1e6;

/** Like `time.ParseDuration(text)`, in milliseconds. Returns undefined if Go rejects the text. */
export function parseDurationMs(text: string): number | undefined {
  const [, sign, rest] = /^([+-]?)(.*)$/s.exec(text) ?? [];
  if (rest === undefined || rest === '') return undefined;
  if (rest === '0') return 0;
  let totalNs = 0;
  let at = 0;
  for (const match of rest.matchAll(/(\d+\.?\d*|\.\d+)(ns|us|\u00b5s|\u03bcs|ms|s|m|h)/gy)) {
    const [token, amount, unit] = match;
    totalNs += Number(amount) * (unitNs[unit as string] as number);
    at += token.length;
  }
  if (at !== rest.length || totalNs >= durationNsMax) return undefined;
  return (sign === '-' ? -totalNs : totalNs) / nsPerMs;
}

/** Go's error for a text that is not a duration. */
export function durationErrorText(text: string): string {
  let [, rest = ''] = /^[+-]?(.*)$/s.exec(text) ?? [];
  while (rest !== '') {
    const [number = '', unit = ''] = /^(?:\d+\.?\d*|\.\d+)([^\d.]*)/.exec(rest) ?? [];
    if (number === '') break;
    if (unit === '') return `time: missing unit in duration ${quote(text)}`;
    if (parseDurationMs(`1${unit}`) === undefined)
      return `time: unknown unit ${quote(unit)} in duration ${quote(text)}`;
    rest = rest.slice(number.length);
  }
  return `time: invalid duration ${quote(text)}`;
}

/** Like Go's `Duration.String()`: `2h0m0s`, `1m30s`, `1.5s`, `100ms`, `0s`. */
export function printDuration(ms: number): string {
  if (ms === 0) return '0s';
  if (ms < 0) return `-${printDuration(-ms)}`;
  const ns = Math.round(ms * nsPerMs);
  if (ns < 1e3) return `${ns}ns`;
  if (ns < 1e6) return `${ns / 1e3}\u00b5s`;
  if (ns < 1e9) return `${ns / 1e6}ms`;
  const hours = Math.floor(ns / 3600e9);
  const minutes = Math.floor((ns - hours * 3600e9) / 60e9);
  const seconds = `${Number(((ns - hours * 3600e9 - minutes * 60e9) / 1e9).toFixed(9))}s`;
  if (hours > 0) return `${hours}h${minutes}m${seconds}`;
  return minutes > 0 ? `${minutes}m${seconds}` : seconds;
}

/** A duration as people write it in a flag: `2h` and `10m`, but `1m30s`. */
export const shortDuration = (ms: number): string => printDuration(ms).replace(/(?<=h)0m0s$|(?<=m)0s$/, '');

const intLiteral = /^(?:0[xX](?:_?[0-9a-fA-F])+|0[bB](?:_?[01])+|0[oO](?:_?[0-7])+|0(?:_?[0-7])*|[1-9](?:_?[0-9])*)$/;

/** Like `strconv.ParseInt(text, 0, 64)`: accepts `0x`, `0o`, `0b`, a leading 0 for octal, and `_` between digits. */
export function parseInteger(text: string, range: { readonly min: bigint; readonly max: bigint }): Parsed<number> {
  const negative = text.startsWith('-');
  const signed = negative || text.startsWith('+');
  if (signed && range.min === 0n) return parseFailure('parse error');
  const digits = signed ? text.slice(1) : text;
  if (!intLiteral.test(digits)) return parseFailure('parse error');
  const bareDigits = digits.replaceAll('_', '');
  const magnitude = BigInt(/^0[0-7]+$/.test(bareDigits) ? `0o${bareDigits.slice(1)}` : bareDigits.toLowerCase());
  const value = negative ? -magnitude : magnitude;
  if (value < range.min || value > range.max) return parseFailure('value out of range');
  return parsed(Number(value));
}

const booleans: Readonly<Record<string, boolean>> = {
  '1': true,
  t: true,
  T: true,
  true: true,
  TRUE: true,
  True: true,
  '0': false,
  f: false,
  F: false,
  false: false,
  FALSE: false,
  False: false,
};

/** Like `strconv.ParseBool`. */
export function parseBoolean(text: string): boolean | undefined {
  return Object.hasOwn(booleans, text) ? booleans[text] : undefined;
}

export const goEscapes: Readonly<Record<string, string>> = {
  '\u0007': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '"': '\\"',
  '\\': '\\\\',
};

/** The characters that Go's `strconv.IsPrint` rejects, and those that need a backslash. */
const charsToEscape = /[^\p{L}\p{M}\p{N}\p{P}\p{S} ]|["\\]/gu;

/** Like Go's `%q`. */
export function quote(text: string): string {
  return `"${text.replace(charsToEscape, escapeOf)}"`;
}

/** Escapes one character as Go does: `\n`, `\x1b`, `\u202e`. */
export const escapeOf = (char: string): string => goEscapes[char] ?? codeEscape(char.codePointAt(0) as number);

function codeEscape(code: number): string {
  if (code < 0x80) return byteEscape(code);
  return code > 0xffff ? `\\U${code.toString(16).padStart(8, '0')}` : unicodeEscape(code);
}

export const unicodeEscape = (code: number): string => `\\u${code.toString(16).padStart(4, '0')}`;

export const byteEscape = (byte: number): string => `\\x${byte.toString(16).padStart(2, '0')}`;

/** Like Go's `%q` for bytes, of which some may not be UTF-8: `"caf\xe9"`. */
export const quoteBytes = (bytes: Uint8Array): string => `"${escapeBytes(bytes, charsToEscape)}"`;

/** Decodes UTF-8, and escapes the characters that match `unwanted`. Every invalid byte is written as `\xe9`. */
export function escapeBytes(bytes: Uint8Array, unwanted: RegExp): string {
  return tryDecodeUtf8(bytes)?.replace(unwanted, escapeOf) ?? escapeBinary(bytes as Bytes, unwanted);
}

/** For each pattern, how each single byte is shown: up to four ASCII characters, the first in the lowest bits. */
const shownBytes = new Map<RegExp, Uint32Array>();

function shownBytesOf(unwanted: RegExp): Uint32Array {
  const pack = (_: unknown, byte: number) => {
    const shown = byte < 0x80 ? String.fromCharCode(byte).replace(unwanted, escapeOf) : byteEscape(byte);
    return utf8(shown).reduceRight((packed, char) => packed * 256 + char, 0);
  };
  const table = shownBytes.get(unwanted) ?? Uint32Array.from({ length: 256 }, pack);
  shownBytes.set(unwanted, table);
  return table;
}

/** Spares short texts an allocation. */
const scratch = new Uint8Array(16 << 10);

/** Writes bytes and decodes them once, because joining a string for each byte takes ten times as long. */
function escapeBinary(bytes: Bytes, unwanted: RegExp): string {
  const table = shownBytesOf(unwanted);
  const escaped = 4 * bytes.length > scratch.length ? new Uint8Array(4 * bytes.length) : scratch;
  let end = 0;
  for (let at = 0; at < bytes.length;) {
    const length = characterLength(bytes, at, bytes.length);
    if (length <= 1) {
      for (let chars = table[bytes[at++] as number] as number; chars !== 0; chars >>>= 8) escaped[end++] = chars;
      continue;
    }
    const char = String.fromCodePoint(codePointAt(bytes, at, length));
    if (char.search(unwanted) >= 0) end += utf8Into(escapeOf(char), escaped.subarray(end));
    else for (let i = 0; i < length; i++) escaped[end++] = bytes[at + i] as number;
    at += length;
  }
  return decode(escaped.subarray(0, end));
}

/** Returns undefined if the bytes are not UTF-8. A strict decoder would throw, which is slow. */
export function tryDecodeUtf8(bytes: Uint8Array): string | undefined {
  return isUtf8(bytes as Bytes, 0, bytes.length) ? decode(bytes as Bytes) : undefined;
}

const sizeUnits = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];

/** Like `Bytes` of go-humanize: `82854982` is `83 MB`. */
export function printBytes(bytes: number): string {
  let unit = 0;
  let value = bytes;
  while (value >= 1000 && unit < sizeUnits.length - 1) {
    value /= 1000;
    unit++;
  }
  const rounded = Math.floor(value * 10 + 0.5) / 10;
  return `${unit > 0 && rounded < 10 ? rounded.toFixed(1) : nearestInteger(rounded)} ${sizeUnits[unit]}`;
}

/** Go rounds half to even. */
const nearestInteger = (value: number): number => (value % 2 === 0.5 ? Math.floor(value) : Math.round(value));

/** Like Go's `path.Clean` for a rooted path: removes `.`, `..`, repeated slashes and a slash at the end. */
export function cleanPath(path: string): string {
  const parts: string[] = [];
  for (const part of path.split('/')) {
    if (part === '..') parts.pop();
    else if (part !== '' && part !== '.') parts.push(part);
  }
  return `/${parts.join('/')}`;
}
