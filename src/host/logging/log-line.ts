/** Formats log lines in zap's two encodings. The output never contains URL passwords or control characters. */

import type { Fields, FieldValue, Level } from '../../base/logger.js';
import { withoutCredentials } from '../../base/text/redact.js';
import { visibleJson, visibleText } from '../../base/text/visible-text.js';

export type Entry = {
  readonly level: Level;
  readonly ts: string;
  /** Empty for the root logger. */
  readonly logger: string;
  readonly caller: string;
  readonly msg: string;
  readonly fields: Fields | undefined;
  /** Empty for levels below error. */
  readonly stacktrace: string;
};

export function jsonLine(entry: Entry): string {
  const logger = entry.logger === '' ? '' : `"logger":${JSON.stringify(entry.logger)},`;
  const head = `{"level":"${entry.level}","ts":"${entry.ts}",${logger}"caller":${JSON.stringify(entry.caller)}`;
  const fieldsJson = fieldsText(entry.fields, compact);
  const tail = entry.stacktrace === '' ? '' : `,"stacktrace":${JSON.stringify(entry.stacktrace)}`;
  return `${head},"msg":${stringText(entry.msg)}${fieldsJson === '' ? '' : `,${fieldsJson}`}${tail}}\n`;
}

export function consoleLine(entry: Entry): string {
  const message = visibleText(withoutCredentials(entry.msg));
  const parts = [entry.ts, entry.level, entry.logger, entry.caller, message].filter((part) => part !== '');
  const fieldsJson = fieldsText(entry.fields, spaced);
  if (fieldsJson !== '') parts.push(`{${fieldsJson}}`);
  return `${parts.join('\t')}\n${entry.stacktrace === '' ? '' : `${entry.stacktrace}\n`}`;
}

interface Punctuation {
  readonly colon: string;
  readonly comma: string;
}
const compact: Punctuation = { colon: ':', comma: ',' };
const spaced: Punctuation = { colon: ': ', comma: ', ' };

/** Formats `fields` as a JSON object, without the braces. */
function fieldsText(fields: Fields | undefined, punctuation: Punctuation): string {
  let text = '';
  for (const key in fields) {
    const value = fields[key];
    if (value === undefined) continue;
    if (text !== '') text += punctuation.comma;
    text += `${JSON.stringify(key)}${punctuation.colon}${valueText(value, punctuation)}`;
  }
  return text;
}

/** Formats a value as JSON. 64-bit integers are plain numbers, as in zap. */
function valueText(value: FieldValue, punctuation: Punctuation): string {
  if (typeof value === 'string') return stringText(value);
  if (typeof value === 'bigint') return value.toString();
  if (value === null || typeof value !== 'object') return JSON.stringify(value) ?? 'null';
  if (isList(value)) return `[${value.map((item) => valueText(item, punctuation)).join(punctuation.comma)}]`;
  return `{${fieldsText(value, punctuation)}}`;
}

/** Matches the usual strings, which need no escaping: printable ASCII without quotes, backslashes or a URL's `@`. */
const needsNoEscaping = /^[ !#-?A-[\]-~]*$/;

const stringText = (text: string): string =>
  needsNoEscaping.test(text) ? `"${text}"` : visibleJson(JSON.stringify(withoutCredentials(text)));

function isList(value: readonly FieldValue[] | Fields): value is readonly FieldValue[] {
  return Array.isArray(value);
}

/** Formats a time like Go's `...Z0700`: `2026-11-21T12:00:00.123456Z`, or local time with an offset (`+0100`). */
export function timestamp(unixMs: number, offsetMinutes = -new Date(unixMs).getTimezoneOffset()): string {
  const flooredMs = Math.floor(unixMs);
  const micros = Math.floor((unixMs - flooredMs) * 1000);
  const local = new Date(flooredMs + offsetMinutes * 60_000).toISOString();
  const zone = offsetMinutes === 0 ? 'Z' : offsetText(offsetMinutes);
  return `${local.slice(0, -1)}${String(micros).padStart(3, '0')}${zone}`;
}

function offsetText(minutes: number): string {
  const size = Math.abs(minutes);
  const digits = [Math.floor(size / 60), size % 60].map((part) => String(part).padStart(2, '0'));
  return `${minutes < 0 ? '-' : '+'}${digits.join('')}`;
}
