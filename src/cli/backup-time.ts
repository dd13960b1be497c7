/** Parses the value of `--time`. Ambiguous times are rejected. */
import { type Parsed, parsed, parseFailure, quote } from '../base/text/go-text.js';

const dateTimePattern = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(?:[.,]\d+)?)?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$/i;
/** The timestamp format used in backup file names. */
const compactPattern = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(?=\d\d)/i;
/** Ten-digit Unix times cover 2001 to 2286. A shorter number is more likely a revision or a date. */
const unixSecondsPattern = /^@?(\d{10}(?:\.\d+)?)$/;
const hourMs = 3_600_000;
const units: readonly (readonly [RegExp, number])[] = [
  [/^ms$/, 1],
  [/^(s|secs?|seconds?)$/i, 1000],
  [/^(m|[Mm]ins?|[Mm]inutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/i, hourMs],
  [/^(d|days?)$/i, 24 * hourMs],
  [/^(w|weeks?)$/i, 168 * hourMs],
];
/** How far in the future a time may be, to allow for clock skew. */
const futureMsMax = 60_000;

export const isRelativeTime = (value: string): boolean =>
  /^-| ago$|^now$/i.test(value.trim()) || parseAgoMs(value.trim()) >= 0;

/** Returns a note that a time without a zone was read as local time, or an empty string if that makes no difference. */
export function localTimeNote(value = ''): string {
  const [local, utc] = [parseDateTimeMs(value.trim()), parseDateTimeMs(`${value.trim()}Z`)];
  if (!local.ok || !utc.ok || !(Math.abs(local.value - utc.value) > 0)) return '';
  return `${quote(value)} is read as local time, which is ${new Date(local.value).toISOString()}\n`;
}

export function parseTimeMs(value: string, nowMs: number): Parsed<number> {
  if (/^\d{13}$/.test(value))
    return parseFailure(`${value} looks like milliseconds: in Unix seconds, it is ${Number(value) / 1000}`);
  const [, seconds] = unixSecondsPattern.exec(value) ?? [];
  const time = isRelativeTime(value)
    ? parsed(nowMs - parseAgoMs(value))
    : seconds
      ? parsed(1000 * Number(seconds))
      : parseDateTimeMs(value);
  if (!time.ok) return time;
  if (!(time.value >= 0))
    return parseFailure(
      `${quote(value)} is not a time such as 2026-03-01T14:30:00Z, 2026-03-01, "10m ago" or Unix seconds`,
    );
  if (time.value > nowMs + futureMsMax) return parseFailure(`${new Date(time.value).toISOString()} is in the future`);
  return parsed(Math.round(time.value));
}

/** Parses a relative time such as `10m ago` or `10m`. Returns NaN if it is invalid. */
function parseAgoMs(value: string): number {
  if (/^now$/i.test(value)) return 0;
  const parts = value.replace(/^-| ago$/i, '').split(/(?<=[a-z]) *(?=\d)/i);
  return parts.reduce((ms, part) => {
    const [, count, unit = ''] = /^(\d+(?:\.\d+)?) *([a-z]+) *$/i.exec(part) ?? [];
    return ms + Number(count) * (units.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
  }, 0);
}

/** Parses a date with an optional time and zone. The value is NaN if it is invalid. */
function parseDateTimeMs(value: string): Parsed<number> {
  const [, day = '', minute, seconds = '', zone = ''] =
    dateTimePattern.exec(value.replace(compactPattern, '$1-$2-$3T$4:$5:')) ?? [];
  const isOffset = /^[+-]/.test(zone);
  const offset = isOffset ? `${zone.slice(0, 3)}:${zone.slice(3).replace(':', '') || '00'}` : zone && 'Z';
  const dateTime = `${day}T${minute ?? '00:00'}${seconds.replace(',', '.')}`;
  const timeMs = Date.parse(dateTime + offset);
  // `Date.parse` would read the end of "2026-03-01-14:30" as a zone, and roll February 30 into March.
  if (
    day === '' ||
    Number.isNaN(timeMs) ||
    (isOffset && !minute) ||
    !new Date(`${day}T00:00Z`).toISOString().startsWith(day)
  )
    return parsed(Number.NaN);
  if (zone !== '') return parsed(timeMs);
  const isSameTime = (ms: number) => ms - 60_000 * new Date(ms).getTimezoneOffset() === Date.parse(`${dateTime}Z`);
  const matches = [0, 0.5, 1, 2].filter((hours) => isSameTime(timeMs + hours * hourMs));
  if (matches.length === 1 || timeMs < 0) return parsed(timeMs);
  return parseFailure(
    `${quote(value)} is ambiguous because of a daylight saving time change: add a zone, such as Z or +01:00`,
  );
}
