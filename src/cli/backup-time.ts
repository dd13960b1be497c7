/** Reads the value of `--time`. A time that could mean two moments is refused. */
import { type Parsed, parsed, quote, refused } from '../base/go-text.js';

const calendar = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(?:[.,]\d+)?)?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$/i;
/** As in the names of a backup's files. */
const compact = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(?=\d\d)/i;
/** Ten digits reach from 2001 to 2286. A shorter number is more likely a revision or a date. */
const unixSeconds = /^@?(\d{10}(?:\.\d+)?)$/;
const hourMs = 3_600_000;
const units: readonly (readonly [RegExp, number])[] = [
  [/^ms$/, 1],
  [/^(s|secs?|seconds?)$/i, 1000],
  [/^(m|[Mm]ins?|[Mm]inutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/i, hourMs],
  [/^(d|days?)$/i, 24 * hourMs],
  [/^(w|weeks?)$/i, 168 * hourMs],
];
/** The clocks of two machines may differ by this much. */
const futureMsMax = 60_000;

export const isRelativeTime = (value: string): boolean => /^-| ago$|^now$/i.test(value.trim());

/** Messages print UTC, which surprises whoever gave a time without a zone. Empty if there is nothing to explain. */
export function localTimeNote(value = ''): string {
  const [local, utc] = [calendarMs(value.trim()), calendarMs(`${value.trim()}Z`)];
  if (!local.ok || !utc.ok || !(Math.abs(local.value - utc.value) > 0)) return '';
  return `${quote(value)} is read as local time, which is ${new Date(local.value).toISOString()}\n`;
}

export function parseTimeMs(value: string, nowMs: number): Parsed<number> {
  if (/^\d{13}$/.test(value))
    return refused(`${value} looks like milliseconds: in Unix seconds, it is ${Number(value) / 1000}`);
  const [, seconds] = unixSeconds.exec(value) ?? [];
  const time = isRelativeTime(value)
    ? parsed(nowMs - agoMs(value))
    : seconds
      ? parsed(1000 * Number(seconds))
      : calendarMs(value);
  if (!time.ok) return time;
  if (!(time.value >= 0))
    return refused(`${quote(value)} is not a time such as 2026-03-01T14:30:00Z, 2026-03-01, "10m ago" or Unix seconds`);
  if (time.value > nowMs + futureMsMax) return refused(`${new Date(time.value).toISOString()} is in the future`);
  return parsed(Math.round(time.value));
}

/** NaN if it is no duration. */
function agoMs(value: string): number {
  if (/^now$/i.test(value)) return 0;
  const parts = value.replace(/^-| ago$/i, '').split(/(?<=[a-z]) *(?=\d)/i);
  return parts.reduce((ms, part) => {
    const [, count, unit = ''] = /^(\d+(?:\.\d+)?) *([a-z]+) *$/i.exec(part) ?? [];
    return ms + Number(count) * (units.find(([names]) => names.test(unit))?.[1] ?? Number.NaN);
  }, 0);
}

/** NaN if it is no date. */
function calendarMs(value: string): Parsed<number> {
  const [, day = '', minute, seconds = '', zone = ''] = calendar.exec(value.replace(compact, '$1-$2-$3T$4:$5:')) ?? [];
  const isOffset = /^[+-]/.test(zone);
  const offset = isOffset ? `${zone.slice(0, 3)}:${zone.slice(3).replace(':', '') || '00'}` : zone && 'Z';
  const written = `${day}T${minute ?? '00:00'}${seconds.replace(',', '.')}`;
  const timeMs = Date.parse(written + offset);
  // "2026-03-01-14:30" is no midnight in some zone, and JavaScript takes the 30th of February for a day in March.
  if (
    day === '' ||
    Number.isNaN(timeMs) ||
    (isOffset && !minute) ||
    !new Date(`${day}T00:00Z`).toISOString().startsWith(day)
  )
    return parsed(Number.NaN);
  if (zone !== '') return parsed(timeMs);
  const isWritten = (ms: number) => ms - 60_000 * new Date(ms).getTimezoneOffset() === Date.parse(`${written}Z`);
  const moments = [0, 0.5, 1, 2].filter((hours) => isWritten(timeMs + hours * hourMs));
  if (moments.length === 1 || timeMs < 0) return parsed(timeMs);
  return refused(`${quote(value)} falls into a change of daylight saving time: add a zone, such as Z or +01:00`);
}
